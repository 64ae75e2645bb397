//! All is lost but one data directory or a backup. Both make a new cluster.

use core::cell::Cell;
use core::time::Duration;
use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread::sleep;

use otterkeeper_client::{Client, ConnectOptions, CreateMode};
use otterkeeper_tests::credentials::Credentials;
use otterkeeper_tests::process::{
    Cluster, WAIT_TIMEOUT, otterkeeper, wait_for_success, wait_until, word,
};
use tokio::task::spawn_blocking;
use tokio::time::timeout;

const SESSION_TIMEOUT: Duration = Duration::from_secs(40);

#[test]
fn one_directory_makes_a_new_cluster() {
    let mut cluster = Cluster::start_with(3, &["--read-only-mode"]);
    let address = |cluster: &Cluster, member: usize| cluster.member(member).http.clone();
    does(&[
        "create",
        "--server",
        &address(&cluster, 0),
        "/precious",
        "data",
    ]);
    let third = address(&cluster, 2);
    does(&["sync", "--server", &third]);
    // The write may have been committed without this member's disk. An orderly stop makes sure that
    // the disk has it.
    cluster.stop(0);
    cluster.kill(1);
    cluster.wipe(1, true);

    // Without a leader the last member shows what it has.
    let mode = || word(&cluster.member(2).zk, "isro");
    wait_until("the last member is read-only", mode, |mode| mode == "ro");
    let (exported, output) = does(&["export", "--server", &third, "/"]);
    assert!(exported.contains("precious"), "{exported}");
    assert!(output.contains("may be stale"), "{output}");

    let data = cluster.data(0).display().to_string();
    let recover = ["recover", "--no-wait", "--id", "1", "--data", &data];
    fails(&recover, "member 3 is reachable at");
    let used = cluster.data(2).display().to_string();
    fails(
        &["recover", "--id", "3", "--data", &used],
        "another process is using it",
    );
    cluster.kill(2);
    let (done, _) = does(&recover);
    assert!(done.contains("a new single-member cluster"), "{done}");
    // A single member can be recovered too, as a copy of its directory must be.
    does(&recover);

    cluster.run(0);
    cluster.wait_until_up(0);
    let first = address(&cluster, 0);
    cluster.run(1);
    let second = address(&cluster, 1);
    let url = format!("ws://{second}");
    cluster.wait_until_up(1);
    does(&["cluster", "add", "--server", &first, "2", &url]);
    cluster.wait(1);
    assert_eq!(does(&["get", "--server", &second, "/precious"]).0, "data\n");

    // A member of the old cluster does not get into the new one.
    cluster.run(2);
    cluster.wait_until_up(2);
    // Time for several attempts to connect, none of which must succeed.
    sleep(Duration::from_secs(2));
    assert_ne!(word(&cluster.member(2).zk, "isro"), "rw");
    does(&["set", "--server", &first, "/precious", "more"]);
}

/// Of four followers, two are in reserve and postpone their writes.
#[tokio::test]
async fn a_member_that_stops_in_order_keeps_what_it_has_shown() {
    const MEMBERS: usize = 5;
    const WRITES: usize = 100;
    let mut cluster = Cluster::start_with(MEMBERS, &["--reserve-wait-ms=50"]);
    for number in 0..MEMBERS {
        let address = cluster.member(number).http.clone();
        let client =
            Client::connect(ConnectOptions::new([&address]).session_timeout(SESSION_TIMEOUT));
        let client = client.await.expect("it serves");
        for count in 1..=WRITES {
            let set = client.set("/", format!("{number}: {count}"), None).await;
            set.expect("it serves");
        }
        client.close().await;
        cluster.stop(number);
        let (id, data) = ((number + 1).to_string(), cluster.data(number));
        let data = data.display().to_string();
        let put_back = cluster.copy(number);
        does(&[
            "recover",
            "--no-wait",
            "--force",
            "--id",
            &id,
            "--data",
            &data,
        ]);
        run_alone(&mut cluster, number);
        let (kept, _) = does(&["get", "--server", &address, "/"]);
        assert_eq!(kept, format!("{number}: {WRITES}\n"));
        cluster.kill(number);
        put_back();
        cluster.run(number);
        cluster.wait(number);
    }
}

/// A client of the lost cluster learns that its session has expired, and its ephemeral znode stays
/// for now.
#[tokio::test]
async fn a_backup_makes_a_new_cluster() {
    let mut cluster = Cluster::start(3);
    let addresses: Vec<String> = (0..3).map(|at| cluster.member(at).http.clone()).collect();
    let folder = cluster.folder();
    let file = folder.join("monday.backup").display().to_string();
    let client = Client::connect(ConnectOptions::new(&addresses).session_timeout(SESSION_TIMEOUT));
    let client = client.await.expect("it serves");
    let made = client.create("/count", "0", CreateMode::Persistent).await;
    made.expect("it serves");
    let own = client.create("/own", "", CreateMode::Ephemeral).await;
    own.expect("it serves");
    // Two znodes that change together are equal in a backup of one moment.
    let write = async |number: u32| {
        let both = client.transaction().set("/count", number.to_string(), None);
        let both = both.create(&format!("/number-{number}"), "", CreateMode::Persistent);
        both.commit().await.expect("it serves");
    };
    for number in 1..=200 {
        write(number).await;
    }
    let is_saved = Cell::new(false);
    let writer = async {
        for number in (201..).take_while(|_| !is_saved.get()) {
            write(number).await;
        }
    };
    let backup = async {
        let args = ["backup", &file, "--server", &addresses[1]].map(str::to_owned);
        let run = move || does(&args.each_ref().map(String::as_str));
        let output = spawn_blocking(run).await;
        is_saved.set(true);
        output.expect("it ends")
    };
    let ((), (output, _)) = tokio::join!(writer, backup);
    assert!(output.contains("znodes and 1 sessions"), "{output}");
    assert_eq!(does(&["backup", "verify", &file]).0, output);
    fails(&["backup", &file, "--server", &addresses[1]], "exists");

    let half = folder.join("half").display().to_string();
    let bytes = fs::read(&file).expect("it is there");
    fs::write(&half, &bytes[..bytes.len() / 2]).expect("there is room");
    fails(&["backup", "verify", &half], "damaged or incomplete");

    let session = client.session();
    (0..3).for_each(|number| cluster.kill(number));
    (0..3).for_each(|number| cluster.wipe(number, number != 0));
    let data = cluster.data(0).display().to_string();
    let restore = ["restore", "--no-wait", "--id", "1", "--data", &data];
    fails(&[&restore[..], &[&half]].concat(), "damaged or incomplete");
    does(&[&restore[..], &[&file]].concat());
    fails(
        &[&restore[..], &[&file]].concat(),
        "specify an empty directory",
    );
    grow_from_first(&mut cluster, &addresses);

    let expiry = timeout(WAIT_TIMEOUT, client.get("/own")).await;
    let is_refused = expiry.expect("the client reaches a member").is_err();
    assert!(is_refused || client.session() != session, "it went on");
    let client = Client::connect(ConnectOptions::new(&addresses)).await;
    let client = client.expect("it serves");
    assert!(session < client.session());
    let (_, stat) = client.get("/own").await.expect("it stays for 40 s");
    assert_eq!(stat.ephemeral_owner, session);
    let (count, _) = client.get("/count").await.expect("it serves");
    let names = client.get_children("/").await.expect("it serves");
    let numbers = names.iter().filter(|name| name.starts_with("number-"));
    assert_eq!(count, numbers.count().to_string());
    // The new cluster knows where its members are.
    let config = || does(&["cluster", "config", "--server", &addresses[2]]).0;
    let has_all = |config: &String| addresses.iter().all(|address| config.contains(address));
    wait_until("the configuration has all addresses", config, has_all);
}

/// Starts a new cluster of one without a peer list, so that it waits for no majority.
fn run_alone(cluster: &mut Cluster, number: usize) {
    let joins = core::mem::replace(&mut cluster.member_mut(number).joins, true);
    cluster.run(number);
    cluster.member_mut(number).joins = joins;
    cluster.wait(number);
}

/// Every file below a folder, with its contents.
pub(super) fn files(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let entries = fs::read_dir(folder).expect("it is a folder");
    let paths = entries.map(|entry| entry.expect("it can be read").path());
    let read = |path: PathBuf| match fs::read(&path) {
        Ok(bytes) => [(path, bytes)].into(),
        Err(_) => files(&path),
    };
    paths.flat_map(read).collect()
}

#[test]
fn a_check_compares_directories_and_changes_nothing() {
    let mut cluster = Cluster::start(3);
    cluster.kill(0);
    wait_for_success(&["create", "/later", "--server", &cluster.member(1).http]);
    cluster.stop(1);
    let [first, second, third] =
        [0, 1, 2].map(|at| format!("--data={}", cluster.data(at).display()));
    let before = [0, 1].map(|number| files(&cluster.data(number)));
    let (output, _) = does(&["recover", "--check", &first, &second, &third]);
    assert!(output.contains("another process is using it"), "{output}");
    assert!(
        output.contains(&format!("Recover {}:", cluster.data(1).display())),
        "{output}"
    );
    assert!(before == [0, 1].map(|number| files(&cluster.data(number))));
}

#[test]
fn a_check_of_the_settings_reads_the_members_files() {
    let mut cluster = Cluster::start(1);
    let data = cluster.data(0);
    let check = |id| {
        let output = otterkeeper(&[
            "serve",
            "--check",
            "--id",
            id,
            "--data",
            &data.display().to_string(),
        ]);
        (
            output.status.success(),
            String::from_utf8_lossy(&output.stderr).into_owned(),
        )
    };
    assert!(check("1").0);
    assert!(check("2").1.contains("it belongs to member 1"));
    cluster.stop(0);
    assert!(check("1").0);
    fs::remove_dir_all(data.join("log")).expect("it has a log");
    assert!(check("1").1.contains("the log is damaged"));
}

/// A member that wants TLS or a token refuses to say who it is.
#[test]
fn a_protected_member_counts_as_alive() {
    let credentials = Credentials::make("recover");
    let mut flags = credentials.flags();
    flags.push("--admin-only=status".into());
    let mut cluster = Cluster::prepare(3, &[]);
    cluster.set_flags(flags);
    cluster.run_all();
    credentials.wait(&cluster, 0);
    cluster.stop(0);
    let data = format!("--data={}", cluster.data(0).display());
    let authority = format!("--tls-ca={}", credentials.path("authority.pem"));
    fails(&["recover", &data], "member 2 is reachable at");
    fails(&["recover", &data, &authority], "member 2 is reachable at");
}

#[test]
fn root_writes_as_the_owner_of_the_directory() {
    let mut cluster = Cluster::start(2);
    let file = cluster.folder().join("backup").display().to_string();
    does(&["backup", &file, "--server", &cluster.member(0).http]);
    (0..2).for_each(|number| cluster.stop(number));
    // Only root can give a folder away. Others keep their own, which must hold as well.
    let _ = Command::new("chown")
        .args(["-R", "65534"])
        .arg(cluster.folder())
        .output();
    let owner = |path: &Path| fs::metadata(path).expect("it exists").uid();
    let [recovered, restored] = [cluster.data(0), cluster.folder().join("new/data")];
    does(&[
        "recover",
        "--no-wait",
        &format!("--data={}", recovered.display()),
    ]);
    does(&[
        "restore",
        "--no-wait",
        &file,
        "--id=1",
        &format!("--data={}", restored.display()),
    ]);
    for path in files(&recovered).keys().chain(files(&restored).keys()) {
        assert_eq!(owner(path), owner(cluster.folder()), "{}", path.display());
    }
}

/// Starts all three servers, and adds the other two to the cluster of the first.
fn grow_from_first(cluster: &mut Cluster, addresses: &[String]) {
    cluster.run_all();
    for number in [2, 3] {
        let url = format!("ws://{}", addresses[number - 1]);
        cluster.wait_until_up(number - 1);
        let number = number.to_string();
        let add = ["cluster", "add", "--server", &addresses[0], &number, &url];
        wait_for_success(&add);
    }
    cluster.wait_all();
}

/// Fencing tokens are zxids, and session ids are too.
#[test]
fn tokens_grow_through_a_recovery_and_two_restores_of_one_backup() {
    let mut cluster = Cluster::start(3);
    let token = |cluster: &Cluster, number: usize| {
        let server = &cluster.member(number).http;
        let show = ["--", "sh", "-c", "echo $OTTERKEEPER_TOKEN"];
        let (token, _) = does(&[&["lock", "/l", "--server", server], &show[..]].concat());
        token.trim().parse::<u64>().expect("a token")
    };
    let file = cluster.folder().join("backup").display().to_string();
    does(&["backup", &file, "--server", &cluster.member(0).http]);
    cluster.stop(0);
    let mut tokens: Vec<u64> = (0..5).map(|_| token(&cluster, 1)).collect();
    (1..3).for_each(|number| cluster.kill(number));
    let data = cluster.data(0).display().to_string();
    for command in [&["recover"][..], &["restore", &file], &["restore", &file]] {
        does(&[command, &["--no-wait", "--id", "1", "--data", &data]].concat());
        run_alone(&mut cluster, 0);
        tokens.extend((0..2).map(|_| token(&cluster, 0)));
        cluster.kill(0);
        cluster.wipe(0, false);
    }
    assert!(tokens.is_sorted_by(|one, next| one < next), "{tokens:?}");
}

/// Runs the command line, and returns what it prints on standard output and standard error.
fn does(args: &[&str]) -> (String, String) {
    let output = otterkeeper(args);
    let [out, err] = [&output.stdout, &output.stderr].map(|text| String::from_utf8_lossy(text));
    assert!(output.status.success(), "{args:?}: {out}{err}");
    (out.into_owned(), err.into_owned())
}

fn fails(args: &[&str], why: &str) {
    let output = otterkeeper(args);
    let printed = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(1), "{args:?}: {printed}");
    assert!(printed.contains(why), "{args:?}: {printed}");
}
