//! `export` and `import`: what a file keeps, and which files are refused.

use std::collections::BTreeSet;
use std::fs;
use std::io::Write;
use std::process::{Command, Stdio};
use std::thread;

use otterkeeper_tests::process::{Process, binary, http, temp_folder, wait_until};
use serde_json::Value;

use super::commands::Line;

#[test]
fn a_subtree_goes_from_one_cluster_to_another() {
    let from = Line::new();
    from.run(&["create", "/app", "config"]);
    from.run(&["create", "-c", "/app/box"]);
    from.run(&["create", "-t", "3600000", "/app/ttl"]);
    from.run(&["create", "/app/bytes"]);
    from.run(&["set", "-b", "/app/bytes", "/wA="]);
    from.run(&["setAcl", "/app/bytes", "world:anyone:ra"]);
    for _ in 0..3 {
        from.run(&["create", "-s", "/app/box/n-", "entry"]);
    }
    from.run(&["delete", "/app/box/n-0000000002"]);
    from.run(&["setAcl", "/app/ttl", "world:anyone:cdrwa"]);
    for text in ["one", "two", "three"] {
        from.run(&["set", "/app/box/n-0000000000", text]);
    }

    let folder = temp_folder();
    let file = folder.path().join("export");
    let path = file.to_str().unwrap();
    from.run(&["export", "-o", path, "/app"]);
    let lines = fs::read_to_string(&file).unwrap();
    let first: Value = serde_json::from_str(lines.lines().next().unwrap()).unwrap();
    assert_eq!(first["root"], "/app");
    // The last line marks the file as complete.
    assert_eq!(lines.lines().count(), 8);
    from.fails(&["export", "-o", path, "/app"], 2);
    assert!(
        from.fails(&["import", path], 1)
            .contains("/app already exists")
    );

    let to = Line::new();
    to.run(&["create", "/app", "old"]);
    assert!(to.fails(&["import", path], 1).contains("--overwrite"));
    assert_eq!(to.run(&["get", "/app"]), "old\n", "nothing was imported");
    let report = to.run(&["import", "--overwrite", path]);
    assert!(
        report.contains("5 znodes created, 1 overwritten"),
        "{report}"
    );
    assert!(report.contains("not restored: zxids and times"), "{report}");
    for znode in ["/app/box", "/app/ttl", "/app/box/n-0000000000"] {
        // Versions and sequence counters are kept. Zxids and times need not be.
        let kept = |line: &Line| {
            let stat = line.run(&["stat", znode]);
            let of = |line: &&str| line.contains("ersion") || line.starts_with("num");
            stat.lines()
                .filter(of)
                .map(str::to_owned)
                .collect::<Vec<_>>()
        };
        assert_eq!(kept(&to), kept(&from), "{znode}");
    }
    let list = ["ls", "-R", "/app"];
    assert_eq!(to.run(&list), from.run(&list));
    for znode in ["/app", "/app/bytes", "/app/box/n-0000000001"] {
        for command in [["get", "-b"], ["getAcl", "--session-timeout=10000"]] {
            let args = [command[0], command[1], znode];
            assert_eq!(to.run(&args), from.run(&args), "{args:?}");
        }
    }
    // The kinds of znodes and their children's sequence counters are kept.
    let kinds = [("/app/box", "a container"), ("/app/ttl", "3600000 ms")];
    for (znode, kind) in kinds {
        let output = to.run(&["explain", znode]);
        assert!(output.contains(kind), "{output}");
    }
    let made = to.run(&["create", "-s", "/app/box/n-", "next"]);
    assert_eq!(made, "Created /app/box/n-0000000003\n");

    // An import to another path, where nothing is in the way.
    let report = to.run(&["import", "--json", "--to", "/copy", path]);
    let report: Value = serde_json::from_str(&report).unwrap();
    assert_eq!(report["made"], 6, "{report}");
    assert_eq!(to.run(&["get", "/copy"]), "config\n");
    to.run(&["import", "--reset-versions", "--to", "/new", path]);
    let stat = |root| to.run(&["stat", &format!("{root}/box/n-0000000000")]);
    let has_version_0 = |root| stat(root).contains("dataVersion = 0");
    assert_eq!(["/copy", "/new"].map(has_version_0), [false, true]);
}

/// An export is a consistent snapshot, although a client keeps changing two znodes together.
#[test]
fn an_export_is_of_one_moment() {
    let line = Line::new();
    line.run(&[
        "multi",
        "create /a",
        "create /a/x 0",
        "create /b",
        "create /b/y 0",
    ]);
    let filler: String = (0..2_000).map(|n| format!("create /b/f{n} x\n")).collect();
    line.feed(&["multi"], filler.as_bytes());
    let mut shell = Command::new(binary());
    shell.args(["shell", "--server", line.server()]);
    let shell = shell.stdin(Stdio::piped()).stdout(Stdio::null());
    let mut shell = Process::spawn(shell);
    let mut input = shell.stdin.take().expect("it is piped");
    // The changes continue until the shell is killed.
    let change = move |n: u64| writeln!(input, "multi 'set /a/x {n}' 'set /b/y {n}'");
    thread::spawn(|| (1..).try_for_each(change));
    let mut seen = BTreeSet::new();
    let export = || {
        let lines = line.run(&["export"]);
        let text = |path: &str| {
            let lines = lines
                .lines()
                .map(|line| serde_json::from_str(line).expect("JSON"));
            let mut found = lines.filter(|line: &Value| line["path"] == path);
            found.next().expect("it is there")["text"].clone()
        };
        assert_eq!(text("a/x"), text("b/y"));
        seen.insert(text("a/x").to_string());
        seen.len()
    };
    wait_until("exports have shown ten moments", export, |moments| {
        *moments == 10
    });
}

/// Only a whole file is imported, however it was saved.
#[test]
fn files_are_imported_whole() {
    let line = Line::new();
    line.run(&[
        "multi",
        "create /app",
        "create /app/a \u{C218}\u{B2EC}",
        "create /app/b 2",
    ]);
    line.run(&["setquota", "-n", "7", "-B", "1000", "/app"]);
    let whole = line.run(&["export", "/app"]);
    let import = |to: &str, bytes: &[u8]| line.feed(&["import", "--to", to, "-"], bytes);
    let (code, output, _) = import("/whole", whole.as_bytes());
    assert!(
        code == Some(0) && output.contains("quotas set: 1"),
        "{output}"
    );
    let quota = line.run(&["listquota", "/whole"]);
    assert!(quota.contains("hard limit 1000"), "{quota}");
    assert!(quota.contains("soft limit 7"), "{quota}");

    let refused = |bytes: &[u8], why: &str| {
        let (code, _, complaint) = import("/never", bytes);
        assert!(code == Some(2) && complaint.contains(why), "{complaint}");
        line.fails(&["get", "/never"], 1);
    };
    let half: String = whole.split_inclusive('\n').take(3).collect();
    refused(half.as_bytes(), "incomplete");
    refused(
        whole.replace("\u{C218}\u{B2EC}", "otter").as_bytes(),
        "was modified",
    );
    refused(b"", "is empty");
    refused(b"{}", "not an export file");
    let (code, ..) = line.feed(
        &["import", "--unverified", "--to", "/half", "-"],
        half.as_bytes(),
    );
    assert_eq!(code, Some(0));
    assert_eq!(line.run(&["ls", "/half"]), "a\n");

    // As Windows and its editors save it.
    let windows = format!("\u{FEFF}{}\r\n\r\n", whole.replace('\n', "\r\n"));
    assert_eq!(import("/windows", windows.as_bytes()).0, Some(0));
    assert_eq!(line.run(&["get", "/windows/a"]), "\u{C218}\u{B2EC}\n");
    let utf_16 = windows.encode_utf16().flat_map(u16::to_le_bytes);
    refused(&utf_16.collect::<Vec<u8>>(), "UTF-16");

    let (_, output, _) = line.feed(
        &["import", "--dry-run", "--overwrite", "--to", "/half", "-"],
        whole.as_bytes(),
    );
    assert_eq!(output, "1 znodes would be created, and 2 overwritten\n");
    assert_eq!(line.run(&["ls", "/half"]), "a\n");
}

/// `curl` exports too, with the rights of its user.
#[test]
fn an_export_needs_the_right_to_read() {
    let line = Line::new();
    let ann = ["--auth", "digest:ann:secret"];
    line.run(&["create", "/app"]);
    line.run(
        &[
            &ann[..],
            &["create", "--acl", "auth::cdrwa", "/app/own", "x"],
        ]
        .concat(),
    );
    line.fails(&["export", "/app"], 1);
    line.fails(&["export", "/none"], 1);
    let exported = line.run(&[&ann[..], &["export", "/app"]].concat());
    assert!(exported.contains("\"own\""), "{exported}");
    let (code, exported, _) = line.feed(&["shell"], b"addauth digest ann:secret\nexport /app\n");
    assert!(
        code == Some(0) && exported.contains("\"own\""),
        "{exported}"
    );
    for (query, expected, part) in [
        ("?path=/app", 403, "NO_AUTH"),
        ("?path=/none", 404, "NO_NODE"),
        ("?path=app", 400, "BAD_ARGUMENTS"),
        ("?pfad=/app", 400, "pfad"),
        ("?path=/zookeeper/quota", 200, "otterkeeper_export"),
    ] {
        let path = format!("/api/v1/export{query}");
        let (status, body) = http(line.server(), "POST", &path).expect("it answers");
        assert!(
            status == expected && body.contains(part),
            "{query}: {status} {body}"
        );
    }
}

#[test]
fn an_import_changes_nothing_that_someone_has_set() {
    let (from, to) = (Line::new(), Line::new());
    let import = |file: &str, flags: &[&str]| {
        let words = [&["import", "--auth=digest:ops:a", "-"], flags].concat();
        let (code, _, complaint) = to.feed(&words, file.as_bytes());
        (code.unwrap(), complaint)
    };
    let root = || [to.run(&["get", "/"]), to.run(&["acl", "get", "/"])];
    from.run(&["create", "/app"]);
    from.run(&["set", "/", ""]);
    let plain = from.run(&["export"]);
    from.run(&["set", "/", "test"]);
    let with_root = from.run(&["export"]);
    to.run(&["set", "/", "production"]);
    to.run(&[
        "setAcl",
        "/",
        "world:anyone:r,auth::cdrwa",
        "--auth=digest:ops:a",
    ]);
    let before = root();

    let (code, complaint) = import(&with_root, &[]);
    assert!(
        code == 1 && complaint.contains("/ has other data"),
        "{complaint}"
    );
    assert_eq!(import(&plain, &[]), (0, String::new()));
    assert_eq!(root(), before);
    assert_eq!(import(&with_root, &["--overwrite"]).0, 0);
    assert_eq!(root(), ["test\n", "world:anyone:cdrwa\n"]);

    from.run(&["quota", "set", "-n5", "/app"]);
    to.run(&["quota", "set", "-n9", "--allow-missing", "/copy"]);
    let (code, complaint) = import(&from.run(&["export", "/app"]), &["--to=/copy"]);
    assert!(
        code == 1 && complaint.contains("another quota"),
        "{complaint}"
    );

    let untouched = Line::new();
    assert_eq!(
        untouched.feed(&["import", "-"], with_root.as_bytes()).0,
        Some(0)
    );
    assert!(untouched.run(&["get", "-s", "/"]).starts_with("test\n"));
}

#[test]
fn a_copy_fails_if_it_would_lose_a_hash_a_counter_or_a_ttl() {
    let line = Line::new();
    let ann = "--auth=digest:ann:a";
    let refused = |file: &str, flags: &[&str], why: &str| {
        let words = [&["import", "-"], flags].concat();
        let (code, _, complaint) = line.feed(&words, file.as_bytes());
        assert!(code == Some(1) && complaint.contains(why), "{complaint}");
        let mut words = [&words[..], &["--allow-incomplete", ann]].concat();
        words.extend((!flags.contains(&"--overwrite")).then_some("--overwrite"));
        line.feed(&words, file.as_bytes()).0
    };
    line.run(&["create", "/own", "x", "world:anyone:r,auth::cdrwa", ann]);
    let masked = line.run(&["export", "/own"]);
    assert_eq!(refused(&masked, &["--to=/a"], "password hashes"), Some(1));
    line.fails(&["stat", "/a"], 1);

    line.run(&["create", "-s", "/own/n-", ann]);
    line.run(&["delete", "/own/n-0000000000", ann]);
    let counted = line.run(&["export", "/own", ann]);
    assert_eq!(refused(&counted, &["--to=/b"], "names may repeat"), Some(0));

    line.run(&["create", "-t1h", "/ttl"]);
    line.run(&["create", "/d"]);
    let ttl = line.run(&["export", "/ttl"]);
    assert_eq!(refused(&ttl, &["--to=/d", "--overwrite"], "TTL"), Some(0));
    assert_eq!(
        line.feed(&["import", "--overwrite", "-"], ttl.as_bytes()).0,
        Some(0)
    );

    let (line, folder) = (Line::new(), temp_folder());
    line.run(&["create", "-t1h", "/ttl"]);
    let export = ["export", "--zookeeper", folder.path().to_str().unwrap()];
    assert!(line.fails(&export, 1).contains("extendedTypesEnabled"));
    line.run(&[&export[..], &["--allow-ttl"]].concat());
}
