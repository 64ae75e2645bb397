//! An import that may lack acknowledged writes fails, unless the operator accepts that.

use std::fs;
use std::path::Path;

use otterkeeper_tests::process::{otterkeeper, temp_folder};
use tempfile::TempDir;

const ALL: [&str; 4] = ["snapshot.0", "snapshot.20", "log.1", "log.21"];

/// Directories `0`, `1` and so on, each with some of the kept files of one server.
fn directories(files: &[&[&str]]) -> TempDir {
    let kept = Path::new(env!("CARGO_MANIFEST_DIR")).join("zookeeper/migration/files/3.9.5");
    let folder = temp_folder();
    for (at, names) in files.iter().enumerate() {
        let inner = folder.path().join(format!("{at}/version-2"));
        fs::create_dir_all(&inner).expect("there is room");
        for name in *names {
            fs::copy(kept.join(name), inner.join(name)).expect("there is room");
        }
    }
    folder
}

fn edit(folder: &TempDir, file: &str, edit: impl FnOnce(&mut Vec<u8>)) {
    let mut bytes = fs::read(folder.path().join(file)).expect("it is there");
    edit(&mut bytes);
    fs::write(folder.path().join(file), bytes).expect("there is room");
}

/// Imports the directories. Returns the zxid of the imported state, or the error.
fn import(folder: &TempDir, flags: &[&str]) -> Result<String, String> {
    let path = |name: &str| folder.path().join(name).display().to_string();
    let (data, all) = (path("new"), ["0", "1"].map(path));
    let mut command = vec!["import-zookeeper", "--id=1", "--data", &data];
    command.extend(flags);
    command.extend(
        all.iter()
            .map(String::as_str)
            .filter(|at| Path::new(at).exists()),
    );
    let done = otterkeeper(&command);
    assert_eq!(Path::new(&data).exists(), done.status.success(), "{done:?}");
    if !done.status.success() {
        return Err(String::from_utf8_lossy(&done.stderr).into_owned());
    }
    let output = String::from_utf8_lossy(&done.stdout);
    let (_, rest) = output.split_once("as of zxid ").expect("it names the zxid");
    Ok(rest.split(',').next().unwrap_or_default().to_owned())
}

#[track_caller]
fn assert_needs_the_flag(folder: &TempDir, why: &str) {
    let error = import(folder, &[]).expect_err("writes may be missing");
    assert!(error.contains(why), "{error}");
    assert!(error.contains("--allow-incomplete"), "{error}");
    import(folder, &["--allow-incomplete"]).expect("the flag accepts it");
}

#[test]
fn logs_in_both_directories_are_joined() {
    let whole = import(&directories(&[&ALL]), &[]);
    assert!(whole.is_ok(), "{whole:?}");
    let split = directories(&[&["snapshot.0", "log.1"], &["log.21"]]);
    assert_eq!(import(&split, &[]), whole);

    // The operator copied the log, and the server continued with the copy.
    let copied = directories(&[&ALL, &["log.21"]]);
    edit(&copied, "0/version-2/log.21", |log| log.truncate(1_000));
    assert_eq!(import(&copied, &[]), whole);

    // Another server's log is not joined, here a shorter one.
    let two = directories(&[&ALL, &["log.1", "log.21"]]);
    fs::write(two.path().join("1/myid"), "2").expect("there is room");
    edit(&two, "1/version-2/log.21", |log| log.truncate(1_000));
    assert_eq!(import(&two, &[]), whole);
}

#[test]
fn an_election_without_writes_leaves_no_doubt() {
    let quiet = directories(&[&ALL]);
    let file = |name| quiet.path().join("0/version-2").join(name);
    fs::rename(file("snapshot.20"), file("snapshot.400000000")).expect("it is there");
    assert_eq!(import(&quiet, &[]), Ok("0x400000000".to_owned()));
}

#[test]
fn a_forgotten_log_directory_fails_the_import() {
    assert_needs_the_flag(&directories(&[&["snapshot.20"]]), "dataLogDir");
    assert_needs_the_flag(&directories(&[&ALL, &["snapshot.20"]]), "dataLogDir");
    let old_log = directories(&[&["snapshot.20", "log.1"]]);
    edit(&old_log, "0/version-2/log.1", |log| log.truncate(1_000));
    assert_needs_the_flag(&old_log, "dataLogDir");
}

#[test]
fn damage_that_may_hide_newer_writes_fails_the_import() {
    let older = ["snapshot.0", "log.1"];
    let gap = directories(&[&older, &["snapshot.0", "log.21"]]);
    assert_needs_the_flag(&gap, "can be read only up to 0x20");
    let damaged = directories(&[&older, &ALL]);
    edit(&damaged, "1/version-2/log.21", |log| log[1_000] ^= 1);
    assert_needs_the_flag(&damaged, "damage at byte");
}
