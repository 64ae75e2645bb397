//! Otterkeeper is started in place of ZooKeeper, with its `zoo.cfg` and nothing else.

mod check;
pub(super) mod service;
mod site;

use std::fs;

use super::migration::stand_in::Port;
use otterkeeper_tests::process::{Process, otterkeeper, wait_until, word};

use self::site::{Site, zxid};

/// Waits until the process has logged this text.
#[track_caller]
fn says(server: &Process, text: &str) {
    let what = format!("the log has {text:?}");
    wait_until(&what, || server.log(), |log| log.contains(text));
}

/// Checks that the process exits with an error, and returns its log.
#[track_caller]
fn refuses(mut server: Process, text: &str) -> String {
    assert!(!server.ends().success());
    let log = server.log();
    assert!(log.contains(text), "{log}");
    log
}

fn importers(servers: &[Process]) -> Vec<usize> {
    let has_imported = |id: &usize| servers[id - 1].log().contains("imported ZooKeeper's data");
    (1..=servers.len()).filter(has_imported).collect()
}

/// An ensemble of three in which every server has `/a`, and server 1 also has `/b`.
fn ensemble() -> Site {
    let site = Site::new(3, 0);
    site.log(1, zxid(1, 1), &["/a", "/b"]);
    site.log(2, zxid(1, 1), &["/a"]);
    site.log(3, zxid(1, 1), &["/a"]);
    site
}

#[test]
fn a_single_server_imports_once_and_leaves_the_files_alone() {
    let site = Site::new(1, 0);
    site.log(1, 1, &["/a", "/b"]);
    let files = site.files(1);
    let server = site.start(1);
    assert_eq!(site.znodes(1), ["a", "b"]);
    site.create(1, "/c");
    drop(server);
    let _server = site.start(1);
    assert_eq!(site.znodes(1), ["a", "b", "c"]);
    assert_eq!(site.files(1), files);
}

#[test]
fn a_single_server_with_damaged_files_does_not_start() {
    let site = Site::new(1, 0);
    site.log(1, 1, &["/a", "/b"]);
    site.damage(1, 1);
    refuses(site.start(1), "damage at byte");
    site.log(1, 5, &["/e"]);
    fs::remove_file(site.log_dir(1).join("log.1")).expect("it is there");
    refuses(site.start(1), "transactions are missing");
}

#[test]
fn the_newest_directory_is_imported_wherever_it_is() {
    for newest in 1..=3 {
        let site = Site::new(3, 0);
        for id in 1..=3 {
            let behind = (id + 3 - newest) % 3;
            site.log(id, zxid(1, 1), &["/a", "/b", "/c"][..3 - behind]);
        }
        let servers = site.start_all();
        for id in 1..=3 {
            assert_eq!(site.znodes(id), ["a", "b", "c"]);
        }
        assert_eq!(importers(&servers), [newest]);
        site.has_members(1, 3, 0);
    }
}

#[test]
fn a_later_epoch_beats_an_uncommitted_tail() {
    let site = ensemble();
    site.epoch(2, 2);
    site.epoch(3, 2);
    let servers = site.start_all();
    assert_eq!(site.znodes(1), ["a"]);
    assert_eq!(importers(&servers), [3]);
}

#[test]
fn nothing_is_served_until_the_missing_voter_runs() {
    let site = ensemble();
    let mut servers = vec![site.start(1), site.start(2)];
    let missing = format!("waiting for member 3 at {}", site.quorum(3));
    for id in [1, 2] {
        says(&servers[id - 1], &missing);
        assert!(site.status(id).contains(&missing));
        assert!(word(&site.clients(id), "srvr").contains("not currently serving"));
    }
    // A restart while it waits changes nothing.
    drop(servers.remove(0));
    servers.insert(0, site.start(1));
    says(&servers[0], &missing);
    assert!(importers(&servers).is_empty());
    servers.push(site.start(3));
    assert_eq!(site.znodes(3), ["a", "b"]);
    super::migration::assert_default_budget_holds(|| site.status(3));
}

#[test]
fn files_that_change_during_the_wait_are_not_imported() {
    let site = ensemble();
    let first = site.start(1);
    says(&first, "waiting for member 2");
    site.log(1, zxid(1, 3), &["/c"]);
    let _others = [site.start(2), site.start(3)];
    refuses(first, "changed after this server read them");
    let _first = site.start(1);
    assert_eq!(site.znodes(1), ["a", "b", "c"]);
}

#[test]
fn a_voter_with_another_secret_is_not_compared() {
    let site = ensemble();
    let start = |id, secret| site.start_with(id, &["--member-secret", secret]);
    let mut servers = vec![start(1, "otter"), start(2, "otter"), start(3, "beaver")];
    let missing = format!("{} (it has a different --member-secret)", site.quorum(3));
    says(&servers[0], &missing);
    assert!(importers(&servers).is_empty());
    servers.pop();
    servers.push(start(3, "otter"));
    assert_eq!(site.znodes(3), ["a", "b"]);
}

#[test]
fn damage_blocks_the_import_until_that_voter_is_emptied() {
    let site = ensemble();
    site.damage(2, zxid(1, 1));
    let mut servers = site.start_all();
    for server in &servers {
        says(
            server,
            "cannot determine ZooKeeper's last transaction on member 2",
        );
    }
    assert!(importers(&servers).is_empty());
    drop(servers.remove(1));
    site.remove_files(2);
    servers.push(site.start(2));
    assert_eq!(site.znodes(2), ["a", "b"]);
}

#[test]
fn a_majority_without_data_needs_an_import_by_hand() {
    let site = Site::new(3, 0);
    site.log(3, zxid(1, 1), &["/a"]);
    let mut servers = site.start_all();
    says(
        &servers[2],
        "member 1 has no data, and member 2 has no data",
    );
    servers.pop();
    let [cfg, logs] = [site.cfg(3), site.log_dir(3)].map(|path| path.display().to_string());
    let import = [
        "import-zookeeper",
        "--allow-incomplete",
        "--zoo-cfg",
        &cfg,
        &logs,
    ];
    assert!(otterkeeper(&import).status.success());
    servers.push(site.start(3));
    let add = || otterkeeper(&["cluster", "add", "--server", &site.quorum(3)]);
    let serves = |id| word(&site.clients(id), "srvr").contains("Mode:");
    wait_until(
        "both are added",
        || (add(), serves(1) && serves(2)),
        |outcome| outcome.1,
    );
    assert_eq!(site.znodes(1), ["a"]);
}

#[test]
fn an_observer_is_not_awaited_and_stays_an_observer() {
    let site = Site::new(3, 1);
    (1..=4).for_each(|id| site.log(id, zxid(1, 1), &["/a"]));
    let mut servers: Vec<_> = (1..=3).map(|id| site.start(id)).collect();
    site.has_members(1, 3, 0);
    // Any leader adds it, not only the member that imported.
    assert_eq!(importers(&servers), [3]);
    servers.pop();
    site.create(1, "/b");
    servers.push(site.start(4));
    assert_eq!(site.znodes(4), ["a", "b"]);
    site.has_members(1, 3, 1);
}

#[test]
fn a_crash_of_all_servers_right_after_the_import_loses_nothing() {
    let site = ensemble();
    let servers = site.start_all();
    says(&servers[0], "imported ZooKeeper's data");
    drop(servers);
    let servers = site.start_all();
    site.has_members(2, 3, 0);
    assert_eq!(site.znodes(3), ["a", "b"]);
    assert!(importers(&servers).is_empty());
}

#[test]
fn an_interrupted_import_begins_again() {
    let site = Site::new(1, 0);
    site.log(1, 1, &["/a"]);
    let server = site.start(1);
    assert_eq!(site.znodes(1), ["a"]);
    drop(server);
    // What a crash leaves before the snapshot is written.
    fs::write(site.own_dir(1).join("unfinished"), "[1]").expect("there is room");
    fs::remove_dir_all(site.own_dir(1).join("snapshots")).expect("it is there");
    let servers = [site.start(1)];
    assert_eq!(site.znodes(1), ["a"]);
    assert_eq!(importers(&servers), [1]);
}

#[test]
fn no_member_starts_after_zookeeper_has_run_again() {
    let site = ensemble();
    let servers = site.start_all();
    (1..=3).for_each(|id| assert_eq!(site.znodes(id), ["a", "b"]));
    (1..=3).for_each(|id| site.has_members(id, 3, 0));
    drop(servers);
    site.log(1, zxid(2, 1), &["/later"]);
    site.log(2, zxid(1, 1), &["/a", "/b"]);
    site.epoch(3, 2);
    for id in 1..=3 {
        let log = refuses(site.start(id), "so ZooKeeper has run again");
        assert!(log.contains("To keep Otterkeeper's data") && log.contains("To keep ZooKeeper's"));
    }

    // One remedy keeps Otterkeeper's data.
    (2..=3).for_each(|id| site.remove_files(id));
    let servers = [site.start(2), site.start(3)];
    assert_eq!(site.znodes(2), ["a", "b"]);
    drop(servers);

    // The other one imports again.
    site.log(2, zxid(1, 1), &["/a"]);
    (1..=3).for_each(|id| fs::remove_dir_all(site.own_dir(id)).expect("it is there"));
    let _servers = site.start_all();
    assert_eq!(site.znodes(3), ["a", "b", "later"]);
}

#[test]
fn a_cluster_that_began_without_a_swap_notices_zookeeper_too() {
    let site = Site::new(1, 0);
    let server = site.start(1);
    site.create(1, "/own");
    drop(server);
    site.log(1, zxid(1, 1), &["/a"]);
    refuses(site.start(1), "so ZooKeeper has run again");
    site.remove_files(1);
    let _server = site.start(1);
    assert_eq!(site.znodes(1), ["own"]);
}

#[test]
fn a_server_whose_zookeeper_went_on_does_not_join() {
    let site = Site::new(3, 1);
    (1..=3).for_each(|id| site.log(id, zxid(1, 1), &["/a"]));
    site.log(4, zxid(1, 1), &["/a", "/b"]);
    let mut servers = site.start_all();
    let observer = servers.pop().expect("it was started");
    refuses(observer, "has run on member 4 after its data was imported");
    site.has_members(1, 3, 0);
}

#[test]
fn the_check_compares_the_files_with_the_running_server() {
    let site = Site::new(1, 0);
    site.log(1, 1, &["/a", "/b"]);
    let cfg = format!("--zoo-cfg={}", site.cfg(1).display());
    for (zxid, count, passes) in [(2, 7, true), (3, 7, false), (1, 7, false), (2, 70, false)] {
        let _zookeeper = Port::answering(
            site.clients(1),
            format!("Zxid: {zxid:#x}\nNode count: {count}\n"),
        );
        let check = otterkeeper(&["serve", "--check", &cfg]);
        assert_eq!(check.status.success(), passes, "{check:?}");
        let output = String::from_utf8_lossy(if passes { &check.stdout } else { &check.stderr });
        assert!(
            output.contains("znodes as of zxid 0x2") && output.contains("the running ZooKeeper"),
            "{output}"
        );
    }
    let import = otterkeeper(&["import-zookeeper", "--check", &cfg]);
    assert!(
        String::from_utf8_lossy(&import.stdout).contains("as of zxid 0x2,"),
        "{import:?}"
    );
    assert!(!site.own_dir(1).exists());
}

#[test]
fn saved_settings_are_pinned_and_their_data_is_judged_again() {
    let site = Site::new(1, 0);
    site.log(1, 1, &["/a", "/b"]);
    let file = site.cfg(1).with_extension("toml").display().to_string();
    let cfg = format!("--zoo-cfg={}", site.cfg(1).display());
    let serve = |flags: &[&str], passes: bool, part: &str| {
        let output = otterkeeper(&[&["serve"], flags].concat());
        let printed = String::from_utf8_lossy(if passes {
            &output.stdout
        } else {
            &output.stderr
        });
        assert!(
            output.status.success() == passes && printed.contains(part),
            "{output:?}"
        );
        assert!(
            !printed.contains("agrees") && !printed.contains("hush"),
            "{printed}"
        );
    };
    serve(
        &[&cfg, "--check", "--request-bytes=21"],
        true,
        "unless --request-bytes is at least",
    );
    let save = [
        &cfg,
        "--check",
        "--sasl-user=ann:hush",
        "--request-bytes=4096",
        "--save",
        &file,
    ];
    serve(&save, true, "not verified");
    serve(&save, false, "which already exists");
    let saved = fs::read_to_string(&file).unwrap();
    assert!(saved.contains("# not verified") && !saved.contains("hush"));
    for (end, _) in saved.trim_end().match_indices('\n') {
        fs::write(&file, &saved[..end]).unwrap();
        serve(&["--config", &file, "--check"], false, "--data");
    }
    fs::write(&file, saved).unwrap();

    serve(
        &[
            "--config",
            &file,
            "--check",
            "--id=1",
            "--request-bytes=4KiB",
        ],
        true,
        "will import",
    );
    serve(
        &["--config", &file, "--sasl-user=bob:hush"],
        false,
        "OTTERKEEPER_SASL_USER",
    );
    serve(&["--config", &file, &cfg], false, "unset --zoo-cfg");
    site.log(1, 1, &["/a"]);
    serve(&["--config", &file], false, "the check saw zxid 0x2");
    site.remove_files(1);
    serve(&["--config", &file], false, "the check saw zxid 0x2");
}
