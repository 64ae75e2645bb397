//! What a take-over can prove, what it admits that it cannot, and what it notices afterwards.

use otterkeeper_tests::process::{http, metric, otterkeeper, wait_for_success, wait_until};

use super::{Port, Site, says, waits_because, waits_for};

fn site() -> (Site, Port) {
    let port = Port::of(1);
    let site = Site::new(&format!(";{}", port.address));
    site.leader.history().create("/first");
    (site, port)
}

#[test]
fn a_connection_that_survives_the_fence_blocks_it() {
    let (site, port) = site();
    let mirror = site.mirror(&["--take-over"]);
    waits_for(&mirror, &port);
    let why = format!(
        "{} takes no new connections, but an existing one",
        port.address
    );
    let connections = port.leak();
    waits_because(&mirror, &why);
    site.leader.history().create("/through-the-fence");
    drop(connections);
    says(&mirror, "Taking over");
    wait_for_success(&["get", "/through-the-fence", "--server", &site.http]);
    assert!(!mirror.log().contains("could hold no"), "{}", mirror.log());
}

#[test]
fn without_a_connection_it_says_so_and_a_later_write_raises_the_alarm() {
    let (site, port) = site();
    waits_for(&site.mirror(&["--take-over"]), &port);
    drop(port);
    let mirror = site.mirror(&[]);
    says(&mirror, "transactions behind");
    let mut command = site.take_over("60s");
    assert!(command.ends().success());
    says(&command, "could hold no connection");
    assert_eq!(metric(&site.http, "second_history"), Some(0));

    site.leader.history().end_session();
    site.leader.history().create("/late");
    site.leader.history().end_session();
    let alarm = "transaction 0x100000003 after the take-over at 0x100000001";
    says(&mirror, alarm);
    wait_for_success(&["create", "/still-serving", "--server", &site.http]);
    assert_eq!(metric(&site.http, "second_history"), Some(1));
    let doctor = otterkeeper(&["doctor", "--server", &site.http]);
    assert!(
        String::from_utf8_lossy(&doctor.stdout).contains(alarm),
        "{doctor:?}"
    );
}

#[test]
fn a_lost_zookeeper_needs_an_explicit_command() {
    for restarts in [false, true] {
        let (site, port) = site();
        let mut mirror = site.mirror(&[]);
        says(&mirror, "transactions behind");
        site.leader.history().is_lost = true;
        if restarts {
            drop(mirror);
            mirror = site.mirror(&[]);
        }
        says(&mirror, "cannot follow any server");
        let force = |timeout| {
            otterkeeper(&[
                "cluster",
                "take-over",
                "--zookeeper-lost",
                timeout,
                "--server",
                &site.http,
            ])
        };
        assert!(!force("--timeout=3s").status.success(), "a port is open");
        drop(port);
        assert_eq!(site.take_over("3s").ends().code(), Some(1));

        let forced = force("--timeout=60s");
        let output = String::from_utf8_lossy(&forced.stderr);
        assert!(
            forced.status.success() && output.contains("after zxid 0x100000001 is missing"),
            "{output}"
        );
        wait_for_success(&["set", "/first", "written", "--server", &site.http]);
        wait_until(
            "it is ready",
            || http(&site.http, "GET", "/readyz"),
            |reply| matches!(reply, Some((200, _))),
        );
    }
}
