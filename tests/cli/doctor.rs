//! What `doctor` and the `cluster` commands say of protected servers.

use core::sync::atomic::{AtomicBool, Ordering};
use std::process::Command;

use otterkeeper_rig::relay::Relay;
use otterkeeper_tests::credentials::Credentials;
use otterkeeper_tests::process::{Cluster, Process, binary, http, otterkeeper, wait_until};

/// The exit code of the command line, and everything it prints.
fn run(args: &[&[&str]]) -> (Option<i32>, String) {
    let output = otterkeeper(&args.concat());
    let printed = [output.stdout, output.stderr].concat();
    (
        output.status.code(),
        String::from_utf8(printed).expect("it is text"),
    )
}

#[test]
fn a_server_that_refuses_is_not_called_absent() {
    let (credentials, strangers) = (Credentials::make("refuses"), Credentials::make("strangers"));
    let mut cluster = Cluster::prepare(1, &[]);
    cluster.set_flags([credentials.flags(), vec!["--admin-only=status".into()]].concat());
    cluster.run(0);
    credentials.wait(&cluster, 0);
    let server = ["--server", &cluster.member(0).http];
    let (trusted, untrusted) = (
        credentials.path("authority.pem"),
        strangers.path("authority.pem"),
    );
    for (access, cause) in [
        (&[][..], "port requires TLS"),
        (&["--tls-ca", &untrusted], "certificate"),
        (&["--tls-ca", &trusted], "--admin-token"),
    ] {
        for command in [
            "doctor",
            "cluster status",
            "cluster transfer",
            "cluster raise-level",
            "cluster remove 1",
        ] {
            let words: Vec<&str> = command.split(' ').collect();
            let (code, output) = run(&[&words, &server, access]);
            let is_wrong = ["start one", "no leader"]
                .iter()
                .any(|words| output.contains(words));
            assert!(
                code == Some(3) && output.contains(cause) && !is_wrong,
                "{command}: {output}"
            );
        }
    }
}

#[test]
fn a_member_that_has_replied_is_not_asked_at_its_other_address() {
    static IS_OPEN: AtomicBool = AtomicBool::new(true);
    let mut cluster = Cluster::prepare(3, &[]);
    let relays = [0, 1, 2].map(|number| {
        let route = |_: &_| IS_OPEN.load(Ordering::Relaxed).then(Default::default);
        Relay::routed("127.0.0.1:0", &cluster.member(number).http, route).unwrap()
    });
    cluster.set_addresses(&relays.each_ref().map(|relay| relay.address.clone()));
    cluster.run_all();
    cluster.wait_all();
    let doctor = || run(&[&["doctor", "--server", &cluster.servers()]]);
    let is_healthy = |(code, report): &(_, String)| {
        *code == Some(0) && report.contains("can tolerate losing 1 more")
    };
    wait_until("all members are linked", doctor, is_healthy);
    // The members keep their connections.
    IS_OPEN.store(false, Ordering::Relaxed);
    wait_until("the given addresses suffice", doctor, is_healthy);
}

#[test]
fn doctor_names_who_still_connects_without_tls() {
    let credentials = Credentials::make("plain");
    let both = [
        credentials.flags(),
        vec!["--allow-plain=clients,members".into()],
    ]
    .concat();
    let mut cluster = Cluster::prepare(3, &[]);
    cluster.run(2);
    cluster.set_flags(both);
    (0..2).for_each(|number| cluster.run(number));
    cluster.wait_all();
    let first = &*cluster.member(0).http.clone();
    let token = format!("--admin-token=@{}", credentials.path("token"));
    let doctor = |token: &[&str]| run(&[&["doctor", "--server", first], token]).1;
    let watch = |access: &[&str]| {
        let mut watch = Command::new(binary());
        Process::logged(
            "a client",
            watch.args(["watch", "/", "--server", first]).args(access),
        )
    };
    let plain = watch(&[]);
    let _encrypted = watch(&["--tls-ca", &credentials.path("authority.pem")]);
    let status = || http(first, "GET", "/api/v1/status").expect("it answers").1;
    wait_until("both clients watch", status, |status| {
        status.contains(r#""watches":2"#)
    });

    let output = wait_until(
        "member 3 is named",
        || doctor(&[&token]),
        |output| output.contains("or the secret: member 3\n"),
    );
    assert!(
        output.contains("clients are still connected without TLS: 127.0.0.1:"),
        "{output}"
    );
    assert_eq!(output.matches(" at member ").count(), 1, "{output}");
    assert_eq!(
        output.matches(": --allow-plain lets").count(),
        4,
        "{output}"
    );
    assert_eq!(cluster.log(0).matches("--allow-plain lets").count(), 2);

    let output = doctor(&[]);
    assert!(
        output.contains("--admin-token") && !output.contains("are still connected"),
        "{output}"
    );

    drop(plain);
    cluster.stop(2);
    cluster.run(2);
    wait_until(
        "nothing is left",
        || doctor(&[&token]),
        |output| output.contains("no session or member depends on --allow-plain"),
    );
}
