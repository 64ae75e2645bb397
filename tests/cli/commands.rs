//! The commands of the command line and the shell against a real server: zkCli's, and our own.

use std::fs;
use std::io::Write;
use std::process::{Command, Stdio};

use otterkeeper_tests::process::{Cluster, binary, feed, otterkeeper, temp_folder};
use serde_json::Value;

/// The command line at one server.
pub(super) struct Line {
    cluster: Cluster,
}

impl Line {
    pub(super) fn new() -> Self {
        Self {
            cluster: Cluster::start(1),
        }
    }

    pub(super) fn server(&self) -> &str {
        &self.cluster.member(0).http
    }

    pub(super) fn zk(&self) -> &str {
        &self.cluster.member(0).zk
    }

    /// Exit code, standard output and standard error.
    pub(super) fn says(&self, args: &[&str]) -> (i32, String, String) {
        let output = otterkeeper(&[args, &["--server", self.server()]].concat());
        let text = |bytes| String::from_utf8(bytes).expect("text");
        let code = output.status.code().expect("an exit code");
        (code, text(output.stdout), text(output.stderr))
    }

    /// The standard output of a command that must succeed.
    pub(super) fn run(&self, args: &[&str]) -> String {
        let (code, output, complaint) = self.says(args);
        assert_eq!(code, 0, "{args:?}: {complaint}");
        output
    }

    /// The standard output of a command that needs no server.
    pub(super) fn run_plainly(&self, args: &[&str]) -> String {
        let output = otterkeeper(args);
        assert!(output.status.success(), "{args:?}");
        String::from_utf8(output.stdout).expect("text")
    }

    /// The one line on standard error of a command that must fail.
    pub(super) fn fails(&self, args: &[&str], code: i32) -> String {
        let (was, _, complaint) = self.says(args);
        assert_eq!(was, code, "{args:?}: {complaint}");
        assert_eq!(complaint.lines().count(), 1, "{args:?}: {complaint}");
        complaint
    }

    /// The output of a shell for these lines.
    fn shell(&self, lines: &str) -> (Option<i32>, String, String) {
        feed(self.server(), &["shell"], lines.as_bytes())
    }

    /// The output of a command that reads these bytes from standard input.
    pub(super) fn feed(&self, args: &[&str], bytes: &[u8]) -> (Option<i32>, String, String) {
        feed(self.server(), args, bytes)
    }
}

#[test]
fn zkclis_commands() {
    let line = Line::new();
    let run = |args: &[&str]| line.run(args);
    run(&["create", "/a", "one"]);
    run(&["create", "-c", "/box"]);
    run(&["create", "-s", "/a/n-", "x", "world:anyone:ra"]);
    run(&["create", "-t", "60000", "/a/ttl"]);
    run(&["set", "-b", "/a", "b3R0ZXI="]);
    assert_eq!(run(&["get", "/a"]), "otter\n");
    assert_eq!(run(&["get", "-b", "/a"]), "b3R0ZXI=\n");
    assert!(run(&["get", "-x", "/a"]).contains("6f 74 74 65 72"));
    assert!(run(&["set", "-s", "-v", "1", "/a", "two"]).contains("dataVersion = 2"));
    assert_eq!(run(&["getAcl", "/a/n-0000000000"]), "world:anyone:ra\n");
    assert_eq!(run(&["getAllChildrenNumber", "/a"]), "2\n");
    assert_eq!(run(&["ls", "-R", "/a"]), "/a\n/a/n-0000000000\n/a/ttl\n");
    run(&["sync", "/"]);
    assert!(run(&["config"]).contains("version="), "ZooKeeper's text");
    assert!(run(&["whoami"]).contains("ip: 127.0.0.1"));
    let disabled = line.fails(&["reconfig", "-remove", "3"], 1);
    assert!(disabled.contains("--reconfig"), "{disabled}");
    line.fails(&["reconfig"], 2);

    // Operations on a whole subtree; it is deleted in small transactions.
    run(&["setAcl", "-R", "/a", "world:anyone:cdrwa"]);
    assert_eq!(run(&["getAcl", "/a/ttl"]), "world:anyone:cdrwa\n");
    run(&["create", "/a/n-0000000000/deep"]);
    run(&["deleteall", "-b", "2", "/a"]);
    line.fails(&["get", "/a"], 1);
    line.fails(&["deleteall", "/"], 2);
    line.fails(&["deleteall", "/a"], 1);
}

#[test]
fn quotas() {
    let line = Line::new();
    let run = |args: &[&str]| line.run(args);
    run(&["create", "/q", "1234"]);
    line.fails(&["setquota", "-n", "3", "/none"], 1);
    line.fails(&["setquota", "/q"], 2);
    run(&["setquota", "-n", "5", "-N", "2", "/q"]);
    let quota = run(&["listquota", "/q"]);
    assert!(
        quota.contains("count=5,bytes=-1=;byteHardLimit=-1;countHardLimit=2"),
        "{quota}"
    );
    assert!(quota.contains("count=1,bytes=4"), "{quota}");
    run(&["create", "/q/a"]);
    let refused = line.fails(&["create", "/q/b"], 1);
    assert!(refused.contains("hard quota"), "{refused}");
    run(&["setquota", "-N", "3", "/q"]);
    run(&["create", "/q/b"]);
    run(&["delquota", "-N", "/q"]);
    run(&["create", "/q/c"]);
    assert!(run(&["listquota", "/q"]).contains("count=5,bytes=-1\n"));
    run(&["delquota", "/q"]);
    assert!(run(&["listquota", "/q"]).contains("does not exist"));
    line.fails(&["delquota", "/q"], 1);

    // A znode counts towards only one quota, so quotas cannot be nested.
    run(&["create", "/q/a/deep"]);
    run(&["setquota", "-N", "5", "/q/a"]);
    for (path, place) in [("/q/a/deep", "above"), ("/q", "below")] {
        let refused = line.fails(&["setquota", "-n", "9", path], 2);
        assert!(
            refused.contains(&format!("/q/a {place} {path} has a quota")),
            "{refused}"
        );
    }
    run(&["setquota", "-N", "6", "/q/a"]);
    // Other clients can still create nested quotas.
    for path in ["/q", "/q/a/deep"] {
        let limits = format!("/zookeeper/quota{path}/zookeeper_limits");
        let parent = format!("/zookeeper/quota{path}");
        line.says(&["create", &parent]);
        run(&["create", &limits, "count=3,bytes=-1"]);
        run(&["create", &format!("/zookeeper/quota{path}/zookeeper_stats")]);
    }
    let listed = run(&["listquota", "/q/a"]);
    assert!(listed.contains("/q, /q/a/deep; delete"), "{listed}");
}

#[test]
fn data_is_stored_as_it_is_typed() {
    let line = Line::new();
    line.run(&["create", "/x"]);
    for data in [
        r#"[{"host":"cache.example","port":6379}]"#,
        r"C:\data\new",
        "it's",
    ] {
        let (code, output, complaint) = line.shell(&format!("set /x {data}\nget /x\n"));
        assert_eq!(
            (code, &*output),
            (Some(0), &*format!("{data}\n")),
            "{complaint}"
        );
        line.run(&["set", "/x", "other"]);
        line.run(&["multi", &format!("set /x {data}")]);
        assert_eq!(line.run(&["get", "/x"]), format!("{data}\n"));
    }
}

/// Data from files and from standard input, and flags that spare a script its special cases.
#[test]
fn scripts_need_no_special_cases() {
    let line = Line::new();
    let run = |args: &[&str]| line.run(args);
    let missing = line.fails(&["create", "/a/b/c"], 1);
    assert!(missing.contains("add -p"), "{missing}");
    assert_eq!(run(&["create", "-q", "-p", "/a/b/c", "1"]), "/a/b/c\n");
    assert_eq!(run(&["put", "/a/b/c", "2"]), "Set /a/b/c\n");
    assert_eq!(run(&["put", "-p", "/a/d/e", "3"]), "Created /a/d/e\n");
    assert_eq!(run(&["create", "--or-set", "/a/b/c", "4"]), "Set /a/b/c\n");
    assert_eq!(run(&["get", "--latest", "/a/b/c"]), "4\n");
    line.fails(&["multi", "create -p /x/y"], 2);

    let folder = temp_folder();
    let file = folder.path().join("data");
    fs::write(&file, b"\x00otter\n").expect("a file");
    let path = file.to_str().expect("its name is text");
    run(&["set", "--file", path, "/a"]);
    assert_eq!(run(&["get", "--raw", "/a"]), "\0otter\n");
    run(&[
        "create",
        "--file",
        path,
        "--acl",
        "world:anyone:r",
        "/a/file",
    ]);
    assert_eq!(run(&["getAcl", "/a/file"]), "world:anyone:r\n");
    run(&["queue", "put", "--file", path, "jobs"]);
    fs::remove_file(&file).expect("it is there");
    line.fails(&["set", "--file", path, "/a"], 2);
    line.fails(&["set", "/a"], 2);
    // The shell reads its commands from standard input, so it cannot read data from there too.
    let (code, _, complaint) = line.shell("set --file - /a\nget --raw /a\n");
    assert_eq!(code, Some(1));
    assert!(complaint.contains("in use for commands"), "{complaint}");
    let mut set = Command::new(binary());
    set.args(["set", "--server", line.server(), "--file", "-", "/a"]);
    let mut set = set.stdin(Stdio::piped()).spawn().expect("it starts");
    let mut input = set.stdin.take().expect("it is piped");
    input.write_all(b"piped").expect("it reads");
    drop(input);
    assert!(set.wait().expect("it is a child").success());
    assert_eq!(run(&["get", "/a"]), "piped\n");

    assert_eq!(run(&["deleteall", "--dry-run", "/a/b"]), "/a/b/c\n/a/b\n");
    run(&["delete", "-r", "/a/b"]);
    line.fails(&["delete", "/a/b"], 1);
    run(&["delete", "--ignore-missing", "/a/b"]);
    run(&["delete", "-r", "--ignore-missing", "/a/b"]);
}

/// Each failure and each entry is one line of JSON.
#[test]
fn json_has_a_line_for_everything() {
    let line = Line::new();
    let json = |args: &[&str]| -> Value {
        let (_, output, complaint) = line.says(&[args, &["--json"]].concat());
        serde_json::from_str(&output).unwrap_or_else(|_| panic!("{args:?}: {output} {complaint}"))
    };
    let name = json(&["queue", "put", "jobs", "precious"])["name"].clone();
    assert_eq!(json(&["queue", "list", "jobs"])["data"]["text"], "precious");
    assert_eq!(json(&["queue", "peek", "jobs"])["name"], name);
    let taken = json(&["queue", "take", "jobs"]);
    assert_eq!(
        (&taken["name"], &taken["data"]["text"]),
        (&name, &"precious".into())
    );
    assert_eq!(
        json(&["queue", "take", "--wait", "0.1", "jobs"])["error"],
        "NO_NODE"
    );

    let failed = json(&["multi", "create /m", "delete /nothing"]);
    assert_eq!(failed["error"], "NO_NODE");
    json(&["create", "/q"]);
    json(&["setquota", "-n", "5", "/q"]);
    json(&["setquota", "-n", "6", "/q"]);
    assert_eq!(json(&["listquota", "/q"])["soft"]["count"], 6);
    json(&["delquota", "/q"]);
    assert_eq!(json(&["delquota", "/q"])["message"], "/q has no quota");
}

#[test]
fn a_subtree_with_long_names_is_deleted() {
    let line = Line::new();
    line.run(&["create", "/long"]);
    let name = "x".repeat(1_200);
    for some in 0..11 {
        let lines = (0..100).map(|number| format!("create /long/{name}{some}-{number}\n"));
        let (code, _, complaint) = line.shell(&lines.collect::<String>());
        assert_eq!(code, Some(0), "{complaint}");
    }
    line.run(&["deleteall", "/long"]);
    line.fails(&["get", "/long"], 1);
}

#[test]
fn several_changes_or_none() {
    let line = Line::new();
    let run = |args: &[&str]| line.run(args);
    let made = run(&[
        "multi",
        "create /m 'a b'",
        "create -s /m/n-",
        "check -v 0 /m",
    ]);
    assert_eq!(made, "Created /m\nCreated /m/n-0000000000\nChecked\n");
    assert_eq!(run(&["get", "/m"]), "a b\n");
    let why = line.fails(&["multi", "set /m x", "delete /nothing"], 1);
    assert!(
        why.contains("change 2") && why.contains("/nothing does not exist"),
        "{why}"
    );
    assert_eq!(run(&["get", "/m"]), "a b\n", "nothing was changed");
    let why = line.fails(&["multi", "get /m"], 2);
    assert!(why.contains("get"), "{why}");

    let folder = temp_folder();
    let file = folder.path().join("multi");
    fs::write(&file, "# both\nset /m y\n\ndelete /m/n-0000000000\n").unwrap();
    let path = file.to_str().unwrap();
    let output = run(&["multi", "-f", path]);
    assert_eq!(output, "dataVersion = 1, aclVersion = 0\nDeleted\n");
}

#[test]
fn what_happened_is_explained() {
    let line = Line::new();
    line.run(&["create", "--auth", "digest:ann:secret", "/e", "x"]);
    let output = line.run(&["explain", "/e"]);
    assert!(output.contains("/e is persistent"), "{output}");
    assert!(
        output.contains("last change: created") && output.ends_with("digest:ann\n"),
        "{output}"
    );
    line.run(&["setAcl", "/e", "world:anyone:cdrwa"]);
    assert!(line.run(&["explain", "/e"]).contains("ACL set"));
    line.run(&["set", "/e", "y"]);
    assert!(line.run(&["explain", "/e"]).contains("data set"));
    line.run(&["delete", "/e"]);
    let output = line.run(&["explain", "/e"]);
    assert!(
        output.contains("/e does not exist") && output.contains("deleted"),
        "{output}"
    );

    // The session that created the znode has been closed.
    let json = line.run(&["explain", "--json", "/e"]);
    let answer: Value = serde_json::from_str(&json).unwrap();
    let session = answer["ok"]["last"]["session"].as_str().unwrap();
    let output = line.run(&["explain", "--session", session]);
    assert!(output.contains("was closed by its client"), "{output}");
    let output = line.run(&["explain", "--session", "0x7777"]);
    assert!(output.contains("has no older records"), "{output}");
    line.fails(&["explain"], 2);
}

#[test]
fn a_shell_keeps_its_session() {
    let line = Line::new();
    let (code, output, _) = line.shell(
        "version\n\
         # what follows is one session\n\
         create -e /mine 'two words'\n\
         getEphemerals\n\
         addauth digest ann:secret\n\
         whoami\n\
         addWatch /watched\n\
         create /watched x\n\
         removewatches /watched\n\
         set /watched y\n\
         history\n\
         redo 2\n\
         get /mine\n\
         close\n\
         connect\n\
         stat /watched\n\
         quit\n\
         create /never\n",
    );
    assert_eq!(code, Some(0), "{output}");
    assert!(output.contains("Created /mine\n/mine\n"), "{output}");
    assert!(output.contains("digest: ann\n"), "{output}");
    assert!(output.contains("NodeCreated /watched"), "{output}");
    assert!(!output.contains("NodeDataChanged"), "{output}");
    assert!(
        output.contains("0 - version\n1 - create -e /mine 'two words'\n"),
        "{output}"
    );
    assert!(output.contains("two words\n"), "{output}");
    assert!(output.contains("dataVersion = 1"), "{output}");
    // The session has ended, and the lines after `quit` were not executed.
    line.fails(&["get", "/mine"], 1);
    line.fails(&["get", "/never"], 1);

    let (code, output, complaints) = line.shell("gte /a\nget /none\nls /\n");
    assert_eq!(code, Some(1));
    assert_eq!(complaints.lines().count(), 2, "{complaints}");
    assert!(complaints.contains("did you mean 'get'?"), "{complaints}");
    assert!(output.contains("zookeeper"), "the shell goes on: {output}");
}

#[test]
fn a_shell_without_a_session_changes_nothing() {
    let line = Line::new();
    line.run(&["create", "/app"]);
    for ending in ["close", "connect 127.0.0.1:1", "connect no:port"] {
        let script = format!("{ending}\ndeleteall /app\nsettings set mail a=b\nredo 2\n");
        let (code, _, complaints) = line.shell(&script);
        assert_eq!(code, Some(1), "{complaints}");
        let refusals = complaints
            .matches("otterkeeper: the session is closed")
            .count();
        assert_eq!(refusals, 3, "{ending}: {complaints}");
        assert_eq!(line.run(&["ls", "/"]), "app\nzookeeper\n");
    }
}

#[test]
fn a_shells_recipes_have_all_its_logins() {
    let line = Line::new();
    let bob = ["--auth", "digest:bob:b"];
    line.run(&[&["create", "/mail", "", "auth::cdrwa"][..], &bob].concat());
    let script = "addauth digest ann:a\naddauth digest bob:b\nsettings set /mail a=b\nredo 2\n";
    let (code, _, complaints) = line.shell(script);
    assert_eq!(code, Some(0), "{complaints}");
    let stat = line.run(&[&["stat", "/mail"][..], &bob].concat());
    assert!(stat.contains("dataVersion = 2"), "{stat}");
    let (_, variables, _) = line.shell("addauth digest ann:hush\nlock a -- env\n");
    assert!(variables.contains("OTTERKEEPER_LOCK=") && !variables.contains("hush"));
}

#[test]
fn a_watch_tells_of_a_subtree_and_from_a_zxid_on() {
    let line = Line::new();
    line.run(&["create", "/w"]);
    let json = line.run(&["stat", "--json", "/w"]);
    let answer: Value = serde_json::from_str(&json).unwrap();
    let made = answer["ok"]["stat"]["czxid"].as_str().unwrap().to_owned();
    line.run(&["create", "/w/a"]);
    line.run(&["set", "/w/a", "x"]);
    line.run(&["delete", "/w/a"]);
    let output = line.run(&["watch", "-r", "--since", &made, "-n", "3", "/w"]);
    let output: Vec<&str> = output
        .lines()
        .filter_map(|line| line.split(" (").next())
        .collect();
    assert_eq!(
        output,
        [
            "NodeCreated /w/a",
            "NodeDataChanged /w/a",
            "NodeDeleted /w/a"
        ]
    );
    let output = line.run(&["watch", "--since", &made, "-n", "1", "/w"]);
    assert!(output.starts_with("NodeChildrenChanged /w "), "{output}");
}
