//! Backups and related commands: through pipes, with private permissions, and on a schedule.

use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use otterkeeper_tests::process::{
    Cluster, binary, http, metric, otterkeeper, skip_unless_linux, temp_folder, wait_until,
};

/// Runs a script in the cluster's folder, with the command line as `$ok`.
fn shell(cluster: &Cluster, script: &str) -> Output {
    let mut bash = Command::new("bash");
    bash.args(["-euo", "pipefail", "-c", &script.replace("$ok", "\"$ok\"")])
        .current_dir(cluster.folder())
        .env("ok", binary())
        .env("OTTERKEEPER_SERVER", cluster.servers());
    bash.output().expect("there is a shell")
}

#[track_caller]
fn succeeds(cluster: &Cluster, script: &str) -> String {
    let output = shell(cluster, script);
    assert!(output.status.success(), "{script}: {output:?}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

fn is_private(file: &Path) -> bool {
    fs::metadata(file).unwrap().permissions().mode() & 0o777 == 0o600
}

#[test]
fn whole_files_go_through_pipes_and_stay_private() {
    if skip_unless_linux("/dev/full") {
        return;
    }
    let mut cluster = Cluster::start(1);
    let run = |script| succeeds(&cluster, script);
    run("echo 'create /app kelp' | $ok multi --file -");
    run("$ok backup - | gzip >backup.gz");
    assert!(run("zcat backup.gz | $ok backup verify -").contains(" znodes and "));
    run("zcat backup.gz | $ok restore - --id 1 --data restored");
    run("$ok export -o - /app | $ok import --to /copy -");
    run("$ok flight save - >piped.flight");
    assert!(!cluster.folder().join("-").exists());

    run(
        "umask 0; $ok backup a; $ok export -o b /; $ok flight save --with-data c; $ok export --zookeeper d",
    );
    let in_folder = |name| cluster.folder().join(name);
    let snapshot = files(&in_folder("d/version-2")).remove(0);
    for file in [in_folder("a"), in_folder("b"), in_folder("c"), snapshot] {
        assert!(is_private(&file), "{file:?}");
    }
    let start = |name| fs::read(in_folder(name)).unwrap()[..8].to_vec();
    assert_eq!(start("piped.flight"), start("c"));

    for (script, cause) in [
        ("$ok backup - >/dev/full", "cannot write to standard output"),
        (
            "$ok flight save - >/dev/full",
            "cannot write to standard output",
        ),
        ("exec 3> >(:); wait $!; $ok backup - >&3", "Broken pipe"),
        ("exec 3> >(:); wait $!; $ok export / >&3", "Broken pipe"),
        (
            "head -c 100 a | $ok backup verify -",
            "standard input is not an intact backup",
        ),
        (
            "head -c 100 a | $ok restore - --id 1 --data half",
            "not an intact backup",
        ),
        ("$ok backup a", "exists"),
    ] {
        let output = shell(&cluster, script);
        let printed = String::from_utf8_lossy(&output.stderr);
        assert!(
            !output.status.success() && printed.contains(cause),
            "{script}: {printed}"
        );
    }
    assert!(!in_folder("half").exists());

    cluster.stop(0);
    cluster.member_mut(0).data = cluster.folder().join("restored");
    cluster.run(0);
    cluster.wait(0);
    assert_eq!(succeeds(&cluster, "$ok get /app").trim(), "kelp");
}

#[test]
fn a_terminal_is_no_pipe() {
    let cluster = Cluster::prepare(1, &[]);
    for words in ["backup -", "flight save -", "backup verify -", "replay -"] {
        let terminal = || File::options().read(true).write(true).open("/dev/ptmx");
        let mut command = Command::new(binary());
        command
            .args(words.split(' '))
            .env("OTTERKEEPER_SERVER", cluster.servers())
            .stdin(terminal().unwrap())
            .stdout(terminal().unwrap());
        let output = command.output().unwrap();
        let printed = String::from_utf8_lossy(&output.stderr);
        assert!(
            !output.status.success() && printed.contains("is a terminal"),
            "{words}: {printed}"
        );
    }
}

/// The files in a folder, sorted by name.
fn files(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten();
    let mut files: Vec<_> = entries.map(|entry| entry.unwrap().path()).collect();
    files.sort();
    files
}

#[test]
fn scheduled_backups_are_kept_and_their_age_survives_a_restart() {
    let scratch = temp_folder();
    let folder = scratch.path().join("backups");
    let flags = |interval: &str| {
        let place = format!("--backup-dir={}", folder.display());
        vec![
            place,
            format!("--backup-interval={interval}"),
            "--backup-keep=2".into(),
        ]
    };
    // A file is in the way at first.
    fs::write(&folder, "").unwrap();
    let mut cluster = Cluster::prepare(1, &[]);
    cluster.set_flags(flags("1s"));
    cluster.run(0);
    cluster.wait(0);
    let server = cluster.member(0).http.clone();
    succeeds(&cluster, "$ok create /app kelp");
    wait_until(
        "the failure is logged",
        || cluster.log(0),
        |log| log.contains("scheduled backup failed"),
    );
    let metrics = http(&server, "GET", "/metrics").unwrap().1;
    assert!(metrics.contains("otterkeeper_backup_age_seconds +Inf"));
    assert!(metric(&server, "backup_failures_total") > Some(0));

    fs::remove_file(&folder).unwrap();
    let saved = |cluster: &Cluster| cluster.log(0).matches("saved the backup").count();
    wait_until("one is saved", || saved(&cluster), |count| 0 < *count);
    let foreign = folder.join("monday.backup");
    fs::write(&foreign, "").unwrap();
    wait_until("four are saved", || saved(&cluster), |count| 4 <= *count);
    cluster.stop(0);
    let before = files(&folder);
    assert_eq!(before[0], foreign);
    let own = before[1..]
        .iter()
        .filter(|file| file.extension().unwrap() == "backup");
    let own: Vec<_> = own.collect();
    // The stop may come between saving a backup and deleting the oldest.
    assert!((2..=3).contains(&own.len()), "{own:?}");
    for file in own {
        let verified = otterkeeper(&["backup", "verify", file.to_str().unwrap()]);
        assert!(
            verified.status.success() && is_private(file),
            "{verified:?}"
        );
    }

    cluster.set_flags(flags("1h"));
    cluster.run(0);
    let age = || metric(&server, "backup_age_seconds");
    wait_until("the age is known and grows", age, |age| Some(3) <= *age);
    assert_eq!(files(&folder), before);
}

#[test]
fn a_member_without_a_leader_makes_no_backups() {
    let scratch = temp_folder();
    let place = format!("--backup-dir={}", scratch.path().display());
    let mut cluster = Cluster::start_with(2, &[&place, "--backup-interval=1s"]);
    let server = cluster.member(0).http.clone();
    let age = || metric(&server, "backup_age_seconds");
    wait_until("there is a backup", age, Option::is_some);
    cluster.kill(1);
    wait_until("the last backup grows old", age, |age| Some(4) <= *age);
}
