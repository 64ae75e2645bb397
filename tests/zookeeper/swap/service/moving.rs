//! A member moves to the service with all its settings, and its data is never mistaken for missing.

use std::fs;
use std::path::Path;

use otterkeeper_tests::process::{Process, binary, serve, serve_zoo_cfg, skip_unless_linux};

use super::{DATA, SETTINGS, Site, refuses, says, write};

fn save_member(site: &Site, data: &Path, flags: &[&str]) -> (bool, String) {
    site.save_with(1, serve(binary()).arg("--data").arg(data).args(flags))
}

#[test]
fn the_check_takes_the_flags_and_variables_from_the_running_member() {
    if skip_unless_linux("the flags of another process") {
        return;
    }
    let site = Site::packaged();
    let jaas = "Server { a.DigestLoginModule required user_ann=\"secret\"; };";
    write(&site.path(1, "jaas.conf"), jaas);
    let java = "-Djava.security.auth.login.config=jaas.conf \
                -Dzookeeper.sessionRequireClientSASLAuth=true";
    let mut command = serve_zoo_cfg("zoo.cfg".as_ref());
    command
        .current_dir(site.path(1, ""))
        .args(["--data=own", "--listen", &site.quorum(1), "--backup-keep=3"])
        .args(["--member-secret", "otter"])
        .env("SERVER_JVMFLAGS", java)
        .env("OTTERKEEPER_BACKUP_KEEP", "4")
        .env("OTTERKEEPER_RECONFIG", "true")
        .env("OTTERKEEPER_ADMIN_TOKEN", "beaver");
    let member = Process::logged("the member", &mut command);
    says(
        &member,
        "the Java flags of the running ZooKeeper are unknown",
    );
    says(&member, "now belongs to a cluster");

    let data = site.path(1, "own");
    let other_file = format!("--config={}", site.path(1, SETTINGS).display());
    for ((passes, output), cause) in [
        (site.save(1, &[]), "to save its settings, pass --data"),
        (
            save_member(&site, &data, &[&other_file]),
            "was not started with",
        ),
        (
            save_member(&site, &data, &[]),
            "hides the value of --member-secret:",
        ),
    ] {
        assert!(!passes && output.contains(cause), "{output}");
    }
    assert_eq!(site.own_files().len(), 1);
    let (passes, output) = save_member(&site, &data, &["--member-secret=otter"]);
    assert!(passes && output.contains("the running member"), "{output}");

    let settings = site.path(1, SETTINGS);
    let saved = fs::read_to_string(&settings).unwrap();
    for line in [
        "enforce-auth = [\"sasl\"]",
        "backup-keep = 3",
        "reconfig = true",
    ] {
        assert!(saved.contains(line), "{saved}");
    }
    let secrets = ["sasl-user", "member-secret", "admin-token"]
        .map(|name| fs::read_to_string(settings.with_added_extension(name)).unwrap());
    assert_eq!(secrets, ["ann:secret", "otter", "beaver"]);
}

#[test]
fn data_that_cannot_be_read_is_not_called_empty() {
    let site = Site::packaged();
    site.saves(1, &[]);
    let server = site.start_service(1);
    site.create(1, "/b");
    drop(server);
    write(&site.path(1, DATA).join("identity"), "damaged");
    let log = refuses(site.start_service(1), "its identity file is damaged");
    assert!(!log.contains("is empty"), "{log}");

    // Otherwise the check would permit another import of ZooKeeper's old files.
    let site = Site::packaged();
    write(&site.own_dir(1).join("identity"), "damaged");
    let (passes, output) = site.save(1, &[]);
    assert!(!passes && output.contains("is damaged"), "{output}");
}
