//! Commands whose input is slow, or whose output cannot be written.

use std::fs::File;
use std::io::Write;
use std::process::{Command, Stdio};

use otterkeeper_tests::process::{Process, binary, metric, skip_unless_linux, wait_until};

use super::commands::Line;

/// A session that is open while the input is read would expire if that takes long.
#[test]
fn input_is_read_before_a_session_is_opened() {
    let line = Line::new();
    // No pipe holds this much, so the command is reading by the time it has been written.
    let data = "x".repeat(300_000);
    line.feed(&["create", "/old", "--file=-"], data.as_bytes());
    let export = line.run(&["export", "/old"]);
    let multi = format!("create /multi {data}");
    for (words, input, stored) in [
        (
            "queue put jobs --file -",
            &data,
            "/queues/jobs/entries/entry-100-0000000000",
        ),
        ("create --file - /new", &data, "/new"),
        ("set --file - /queues", &data, "/queues"),
        ("put --file - /put", &data, "/put"),
        (
            "settings set mail --file body=-",
            &data,
            "/config/mail/body",
        ),
        ("multi", &multi, "/multi"),
        ("import --to /copy -", &export, "/copy"),
        ("diff /old -", &export, "/old"),
    ] {
        let sessions = || metric(line.server(), "sessions");
        wait_until("earlier sessions have ended", sessions, |count| {
            *count == Some(0)
        });
        let mut command = Command::new(binary());
        command
            .args(words.split(' '))
            .args(["--server", line.server()]);
        let mut process = Process::spawn(command.stdin(Stdio::piped()).stdout(Stdio::null()));
        let mut pipe = process.stdin.take().expect("it is piped");
        pipe.write_all(input.as_bytes()).expect("it reads");
        assert_eq!(sessions(), Some(0), "{words}");
        drop(pipe);
        assert!(process.ends().success(), "{words}");
        assert!(line.run(&["get", stored]).trim_end() == data, "{words}");
    }
}

#[test]
fn a_piped_script_may_have_a_byte_order_mark_but_no_input_for_multi() {
    let line = Line::new();
    let script = "\u{feff}create /a\r\nmulti\r\ncreate /b\r\n";
    let (code, output, errors) = line.feed(&["shell"], script.as_bytes());
    assert_eq!((code, &*output), (Some(1), "Created /a\nCreated /b\n"));
    assert!(errors.contains("in use for commands"), "{errors}");
}

#[test]
fn a_full_disk_fails_a_command_only_if_its_result_is_lost() {
    if skip_unless_linux("/dev/full") {
        return;
    }
    let full = || File::create("/dev/full").expect("it exists");
    let digest = Command::new(binary())
        .args(["acl", "digest", "a:b"])
        .stdout(full())
        .output();
    let digest = digest.expect("it starts");
    let errors = String::from_utf8_lossy(&digest.stderr);
    assert_eq!(digest.status.code(), Some(1), "{errors}");
    assert!(
        errors.contains("cannot write to standard output"),
        "{errors}"
    );

    let line = Line::new();
    let mut register = Command::new(binary());
    register.args([
        "service",
        "register",
        "--server",
        line.server(),
        "a",
        "h:1",
        "--",
        "true",
    ]);
    assert!(
        register
            .stderr(full())
            .status()
            .expect("it starts")
            .success()
    );
}
