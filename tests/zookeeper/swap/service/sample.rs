//! The sample settings of every release, on a machine with ZooKeeper.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use otterkeeper_tests::process::{readdress, wait_for_success};
use otterkeeper_tests::workspace::root;

use super::{SAMPLE, SETTINGS, Site, refuses, shipped, write};

/// The samples of the releases that are not listed are identical to one of these.
fn samples() -> Vec<String> {
    let read =
        |release| fs::read_to_string(root().join(format!("tests/released/{release}/sample.toml")));
    let mut samples = Vec::from(
        ["0.1.1", "0.1.2", "0.1.4", "0.1.6", "0.2.0"].map(|release| read(release).unwrap()),
    );
    samples.push(shipped("otterkeeper.toml"));
    samples
}

/// Installs settings, with the folders and ports of this machine.
fn install(site: &Site, path: &str, text: &str) {
    let [data, etc] = ["var/lib", "etc"].map(|folder| site.path(1, folder).display().to_string());
    let replacements = [
        ("127.0.0.1:8080".into(), site.quorum(1)),
        ("127.0.0.1:2181".into(), site.clients(1)),
        ("/var/lib".into(), data),
        ("/etc".into(), etc),
    ];
    write(&site.path(1, path), &readdress(text, &replacements));
}

#[test]
fn the_check_replaces_the_sample_of_any_release() {
    for sample in samples() {
        let site = Site::packaged();
        write(&site.path(1, SETTINGS), &sample);
        site.saves(1, &[]);
    }
}

#[test]
fn no_sample_founds_a_cluster_beside_zookeeper() {
    let site = Site::packaged();
    let sample = shipped("otterkeeper.toml");
    install(&site, SAMPLE, &sample);
    write(&site.path(1, "etc/otterkeeper/admin-token"), "otter");
    let signs =
        ["etc/init.d/zookeeper", "opt/zookeeper/conf/zoo.cfg"].map(|sign| site.path(1, sign));
    for (text, sign) in samples().iter().zip(signs.iter().cycle()) {
        install(
            &site,
            SETTINGS,
            &format!("{text}# A comment changes nothing.\n"),
        );
        write(sign, "");
        let mut service = site.start_service(1);
        assert_eq!(service.ends().code(), Some(2));
        refuses(service, "the package's sample settings");
        fs::remove_file(sign).unwrap();
    }

    let service = site.start_service(1);
    wait_for_success(&[
        "cluster",
        "init",
        "--admin-token=otter",
        "--server",
        &site.quorum(1),
    ]);
    wait_for_success(&["create", "/new", "--server", &site.quorum(1)]);
    drop(service);
    write(&signs[0], "");
    let service = site.start_service(1);
    wait_for_success(&["get", "/new", "--server", &site.quorum(1)]);
    drop(service);

    fs::remove_dir_all(site.path(1, super::DATA)).unwrap();
    install(
        &site,
        SETTINGS,
        &format!("{sample}peer = ['1=ws://127.0.0.1:8080']\n"),
    );
    let _service = site.start_service(1);
    wait_for_success(&[
        "cluster",
        "init",
        "--admin-token=otter",
        "--server",
        &site.quorum(1),
    ]);
    wait_for_success(&["create", "/new", "--server", &site.quorum(1)]);
}

#[test]
fn a_secret_that_everyone_can_read_draws_a_warning() {
    // The user's own temporary folder may be private.
    let folder = tempfile::tempdir_in("/tmp").unwrap();
    let (site, token) = (Site::packaged(), folder.path().join("token"));
    write(&token, "otter");
    let flag = format!("--admin-token=@{}", token.display());
    for (of_folder, of_file, warns) in [
        (0o755, 0o644, true),
        (0o755, 0o640, false),
        (0o750, 0o644, false),
    ] {
        fs::set_permissions(&folder, fs::Permissions::from_mode(of_folder)).unwrap();
        fs::set_permissions(&token, fs::Permissions::from_mode(of_file)).unwrap();
        let _server = site.start_with(1, &[&flag, "--listen", &site.quorum(1)]);
        site.create(1, "/b");
        let status = site.status(1);
        assert_eq!(status.contains(token.to_str().unwrap()), warns, "{status}");
    }
}
