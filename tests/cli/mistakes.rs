//! Typical first mistakes on the command line: standard error names each one and its fix, and the
//! exit code distinguishes a usage error from a failure. None of them does harm.

use std::fs;
use std::net::TcpListener;
use std::process::Command;

use otterkeeper_tests::process::{Cluster, binary, feed, otterkeeper, temp_folder};

/// Exit code and standard error.
fn says(args: &[&str]) -> (i32, String) {
    let output = otterkeeper(args);
    let complaint = String::from_utf8(output.stderr).expect("text");
    (output.status.code().expect("an exit code"), complaint)
}

fn check(args: &[&str], code: i32, part: &str) {
    let (was, complaint) = says(args);
    assert_eq!(was, code, "{args:?}: {complaint}");
    assert!(complaint.contains(part), "{args:?}: {complaint}");
}

#[test]
fn at_a_cluster() {
    let cluster = Cluster::start(1);
    let member = cluster.member(0);
    let check = |line: &str, code: i32, part: &str| {
        let mut args = vec!["--server", &*member.http];
        args.extend(line.split_whitespace());
        check(&args, code, part);
    };
    check("create /a x", 0, "");
    // The error may concern the parent.
    check("create /b/c x", 1, "/b does not exist");
    // Only a sequence number may follow a last slash.
    check(
        "create /a/ x",
        1,
        "\"/a/\" is not a valid path: it ends with /",
    );
    check("delete /b/c", 1, "/b/c does not exist");
    check("setAcl /a world:anyone:r", 0, "");
    check("create /a/b", 1, "permission denied for /a");
    check("delete /", 1, "/ is a system znode");
    check(
        "delete /zookeeper/quota",
        1,
        "/zookeeper/quota is a system znode",
    );

    check(
        "whoami --auth bob:secret",
        1,
        "use --auth digest:USER:PASSWORD",
    );
    self::check(&["acl", "digest", "bob"], 2, "expected USER:PASSWORD");
    let mut ls = Command::new(binary());
    ls.args(["ls", "/"]).env("OTTERKEEPER_SERVER", "garbage");
    let complaint = String::from_utf8(ls.output().expect("it starts").stderr).expect("text");
    let part = "from the environment variable OTTERKEEPER_SERVER";
    assert!(complaint.contains(part), "{complaint}");

    // Empty variables count as unset.
    let mut ls = Command::new(binary());
    ls.args(["ls", "/", "--server", &member.http]);
    ls.env("OTTERKEEPER_AUTH", "");
    assert!(ls.output().expect("it starts").status.success());

    // A password in an ACL locks every client out, as in ZooKeeper.
    let acl = "create /p x digest:ann:secret:cdrwa";
    check(acl, 0, "`otterkeeper acl digest USER:PASSWORD`");
    check("delete /p", 0, "");

    // Znodes without read permission do not hide the others.
    check("create /z x", 0, "");
    check("create /c x", 0, "");
    check("setAcl /c world:anyone:c", 0, "");
    // Its parent's list shows that it has no children, so nothing is missing.
    check("ls -R /", 0, "");
    check("create /c/d x world:anyone:r", 0, "");
    let output = otterkeeper(&["ls", "-R", "/", "--server", &member.http]);
    let printed = String::from_utf8(output.stdout).expect("text");
    let complaint = String::from_utf8(output.stderr).expect("text");
    assert!(printed.contains("/c\n/z\n/zookeeper\n"), "{printed}");
    assert_eq!(output.status.code(), Some(1), "{complaint}");
    assert!(
        complaint.contains("permission denied for /c"),
        "{complaint}"
    );

    // The cluster's address.
    let http = format!("http://{}", member.http);
    for (server, code, part) in [
        (&*member.zk, 3, "is this its ZooKeeper client port?"),
        (&http, 2, "expected HOST:PORT, such as 127.0.0.1:8080"),
        ("a:1 b:1", 2, "expected HOST:PORT, such as 127.0.0.1:8080"),
    ] {
        self::check(&["ls", "--server", server], code, part);
    }
}

/// A member that waits for the others refuses clients, and says why.
#[test]
fn at_a_server_that_refuses() {
    let mut cluster = Cluster::prepare(2, &[]);
    cluster.member_mut(0).zk = "off".into();
    cluster.run(0);
    cluster.wait_until_up(0);
    let (code, complaint) = says(&["ls", "--server", &cluster.member(0).http]);
    assert_eq!(code, 3, "{complaint}");
    assert!(
        complaint.contains("the cluster has not been formed yet") && !complaint.contains("dev"),
        "{complaint}"
    );
}

#[test]
fn in_a_shell() {
    let cluster = Cluster::start(1);
    let shell = |lines: &[u8]| feed(&cluster.member(0).http, &["shell"], lines);
    // A line that is not valid UTF-8 does not affect the other lines.
    let (code, output, complaint) = shell(b"create /a x\ncreate /\xff\xfe y\nget /a\n");
    assert_eq!((code, &*output), (Some(1), "Created /a\nx\n"));
    assert!(complaint.contains("not valid UTF-8"), "{complaint}");

    let (code, output, complaint) = shell(b"close\nget /a\nconnect\nget /a\n");
    assert_eq!((code, &*output), (Some(1), "x\n"));
    assert!(
        complaint.contains("`connect` to open a new one"),
        "{complaint}"
    );

    // Data that ZooKeeper's clients could not read is refused at once.
    let long = |bytes| [b"set /a ", &vec![b'x'; bytes][..], b"\nget /a\n"].concat();
    for bytes in [1_050_000, 3_000_000] {
        let (code, output, complaint) = shell(&long(bytes));
        assert_eq!((code, &*output), (Some(1), "x\n"), "{bytes}");
        assert!(complaint.contains("--request-bytes"), "{complaint}");
    }
    let (code, output, _) = shell(&long(1_048_000));
    assert_eq!((code, output.len()), (Some(0), 1_048_001));
}

#[test]
fn of_a_server() {
    let folder = temp_folder();
    let directory = folder.path();
    let of_zookeeper = directory.join("zookeeper");
    fs::create_dir_all(of_zookeeper.join("version-2")).expect("a directory");
    let file = directory.join("file");
    fs::write(&file, "id = 'x'").expect("a file");
    let (directory_name, file_name) = (directory.to_str(), file.to_str());
    let data = directory_name.expect("its name is text").to_owned() + "/data";
    let of_zookeeper = of_zookeeper.to_str().expect("its name is text");
    let file_name = file_name.expect("its name is text");
    let taken = TcpListener::bind("127.0.0.1:0").expect("loopback has free ports");
    let taken = taken.local_addr().expect("it is bound").to_string();

    let check = |args: &[&str], code: i32, part: &str| {
        let free = ["serve", "--listen", "127.0.0.1:0", "--zk-listen", "off"];
        check(&[&free, args].concat(), code, part);
    };
    check(&[], 2, "--id is missing");
    check(&["--id", "1"], 2, "--data is missing");
    check(&["--config", "/none"], 2, "/none cannot be read");
    check(&["--config", file_name], 2, "`id` must be a number");
    let two = ["--peer", "1=ws://a:1", "--peer", "2=ws://a:1"];
    let two = [&["--id", "1", "--data", &data], &two[..]].concat();
    check(&two, 2, "a:1 for both members 1 and 2");

    // A directory without a member's data, or with another member's, stays as it is.
    check(
        &["--id", "1", "--data", file_name],
        1,
        "it is a file, not a directory",
    );
    check(
        &["--id", "1", "--data", of_zookeeper],
        1,
        "it is not empty (version-2): specify an empty directory",
    );
    let left = fs::read_dir(of_zookeeper).expect("it is there").count();
    assert_eq!(left, 1, "nothing was put there");
    let damaged = directory.join("damaged");
    fs::create_dir_all(&damaged).expect("a directory");
    fs::write(damaged.join("identity"), "{").expect("a file");
    let damaged = damaged.to_str().expect("its name is text");
    let part = "its identity file is damaged";
    check(&["--id", "1", "--data", damaged], 1, part);
    let port = ["serve", "--id", "1", "--data", &data, "--listen", &taken];
    self::check(&port, 1, "cannot listen on");
}
