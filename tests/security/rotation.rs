//! Secrets change without a restart, and never in a way that would break the next reconnect.

use std::fs;

use otterkeeper_tests::credentials::LOGIN;
use otterkeeper_tests::process::{Cluster, Request, Signal, signal, wait_until};

use super::logins::login;

/// Sends SIGHUP, and waits for these words among the new lines of the log.
#[track_caller]
fn reload(cluster: &Cluster, number: usize, words: &str) {
    let old = cluster.log(number).len();
    signal(cluster.process(number), Signal::HUP);
    let new_lines = || cluster.log(number).split_off(old);
    wait_until(words, new_lines, |lines| lines.contains(words));
}

#[test]
fn the_member_secret_changes_in_three_reloads_and_not_in_one() {
    let mut cluster = Cluster::start_secure(3, "");
    let [own, other] = ["secret", "other"].map(|name| cluster.credentials().path(name));
    let old = fs::read_to_string(&own).unwrap();
    fs::write(&own, "the new secret").unwrap();
    reload(&cluster, 1, "first give all members both");
    for command in ["doctor", "cluster may-stop 2"] {
        let attempt = || cluster.try_command(0, command);
        wait_until(command, attempt, |(has_succeeded, output)| {
            !has_succeeded && output.contains("no setting was reloaded")
        });
    }

    (1..=3)
        .for_each(|id| cluster.add_settings(id, &format!("accept-member-secret = ['@{other}']")));
    let new = "the new secret";
    for (used, accepted) in [(&*old, new), (new, &*old), (new, new)] {
        fs::write(&own, used).unwrap();
        fs::write(&other, accepted).unwrap();
        (0..3).for_each(|number| reload(&cluster, number, "new secrets"));
    }
    cluster.command(0, "cluster may-stop 3");
    cluster.stop(2);
    cluster.run_with(2, |server| server.args(["--member-secret", new]));
    cluster.wait_for_peers(2, 2);
}

#[test]
#[ignore = "needs Python: cargo xtask test"]
fn the_token_and_the_sasl_users_are_reloaded() {
    let cluster = Cluster::start_secure(1, "");
    let settings = cluster.folder().join("1.toml");
    let (user, old) = LOGIN;
    let log_in = |password| {
        login(
            &cluster.zk_hosts(),
            &["digest-md5", user, password, "utf-8"],
        )
    };
    assert_eq!(log_in(old), "sasl:beaver");

    let text = fs::read_to_string(&settings).unwrap();
    fs::write(
        &settings,
        text.replace(&format!("{user}:{old}"), &format!("{user}:lodge")),
    )
    .unwrap();
    fs::write(cluster.credentials().path("token"), "the new token").unwrap();
    reload(&cluster, 0, "new secrets");
    for (token, code) in [("known to administrators", 401), ("the new token", 200)] {
        let request = Request::new(&cluster.servers(), "GET /api/v1/top");
        let reply = request
            .headers([format!("Authorization: Bearer {token}")])
            .send();
        assert_eq!(reply.unwrap().code, code, "{token}");
    }
    assert_eq!([old, "lodge"].map(log_in), ["error -115", "sasl:beaver"]);
}
