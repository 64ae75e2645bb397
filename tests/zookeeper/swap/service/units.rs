//! ZooKeeper's unit, with a stand-in for `systemctl`.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};

use otterkeeper_tests::process::wait_until;

use super::{SETTINGS, Site, UNIT, says, write};

const ZOOKEEPER: &str = "etc/systemd/system/zookeeper.service";
const BLOCK: &str = "etc/systemd/system/zookeeper.service.d/otterkeeper.conf";
const JAVA: &str = "[Service]\nExecStart=/opt/bin/zkServer.sh start\n";

/// A machine with systemd, on which `systemctl show` prints this text.
fn machine(shown: &str) -> Site {
    let site = Site::packaged();
    fs::create_dir_all(site.path(1, "run/systemd/system")).unwrap();
    write(&site.path(1, ZOOKEEPER), JAVA);
    let script = format!("#!/bin/sh\n[ \"$2\" != show ] || echo '{shown}'\n");
    let systemctl = site.path(1, "bin/systemctl");
    write(&systemctl, &script);
    fs::set_permissions(systemctl, fs::Permissions::from_mode(0o755)).unwrap();
    site
}

#[test]
fn a_unit_that_needs_zookeepers_fails_the_check() {
    let others = "Id=multi-user.target\nWants=zookeeper.service\n\n\
                  Id=other.service\nRequires=not-zookeeper.service";
    for key in ["Requires", "Requisite", "BindsTo", "PartOf", "Wants"] {
        let site = machine(&format!(
            "Id=kafka.service\n{key}=a.mount zookeeper.service\n\n{others}"
        ));
        let (passes, output) = site.save(1, &[]);
        let finding = format!("depend on zookeeper.service: kafka.service ({key}=). With");
        assert!(output.contains(&finding), "{output}");
        assert_eq!([passes, site.path(1, BLOCK).exists()], [key == "Wants"; 2]);
        if !passes {
            assert!(site.saves(1, &["--accept-dependents"]).contains(&finding));
        }
    }
}

#[test]
fn a_unit_that_runs_otterkeeper_is_not_blocked() {
    let ways: [fn(&Site); 3] = [
        |site| {
            let lines = "[Service]\nExecStart=\nExecStart=/usr/bin/otterkeeper serve\n";
            write(&site.path(1, BLOCK).with_file_name("override.conf"), lines);
        },
        |site| {
            write(
                &site.path(1, "opt/bin/zkServer.sh"),
                &super::shipped("zkServer.sh"),
            )
        },
        |site| {
            fs::remove_file(site.path(1, ZOOKEEPER)).unwrap();
            symlink(site.path(1, UNIT), site.path(1, ZOOKEEPER)).unwrap();
        },
    ];
    for run_otterkeeper in ways {
        let site = machine("");
        run_otterkeeper(&site);
        site.saves(1, &[]);
        assert!(!site.path(1, BLOCK).exists());
    }
}

#[test]
fn a_swapped_member_warns_until_zookeeper_is_blocked() {
    let site = machine("");
    for (name, command) in [
        ("zookeeper-exporter", "/usr/bin/exporter"),
        ("zk-ours", "/usr/share/otterkeeper/bin/zkServer.sh start"),
    ] {
        let unit = site
            .path(1, ZOOKEEPER)
            .with_file_name(format!("{name}.service"));
        write(&unit, &format!("[Service]\nExecStart={command}\n"));
    }
    let marker = site
        .path(1, SETTINGS)
        .with_added_extension("replaces-zookeeper");
    write(&marker, "of an earlier swap");
    site.saves(1, &[]);
    let service = site.start_service(1);
    says(&service, " zookeeper.service can still start ZooKeeper");
    let status = site.status(1);
    assert!(status.contains("\"zookeeper.service can still"), "{status}");
    // The drop-in of our unit has systemd do this.
    write(&marker, "");
    wait_until(
        "the warning ends",
        || site.status(1),
        |status| !status.contains("zookeeper_can_start"),
    );
}
