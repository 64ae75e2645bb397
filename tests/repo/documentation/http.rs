//! Runs the manual's scripts for HTTP, as they are written.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::Command;

use otterkeeper_tests::process::{
    Cluster, Process, Signal, binary, readdress, signal, temp_folder, wait_until,
};
use otterkeeper_tests::workspace::root;

use super::markdown::{Block, Page};
use crate::server::lifecycle::run;

fn blocks(section: &str) -> Vec<Block> {
    let page = Page::read(&root().join("docs/http.md")).expect("the page exists");
    page.section(section).blocks()
}

/// Starts the loop that follows `/app/mail`.
fn follow(servers: [&str; 3], folder: &Path) -> Process {
    let names = (1..).map(|id| format!("keeper{id}:8080"));
    let servers = Vec::from_iter(names.zip(servers.map(String::from)));
    let script = readdress(&blocks("follow-a-setting")[0].text, &servers);
    let mut shell = Command::new("sh");
    Process::logged("the loop", shell.args(["-c", &script]).current_dir(folder))
}

/// The next request, with the ETag that it knows.
fn next_request(gateway: &TcpListener) -> (TcpStream, String) {
    let accepted = wait_until("a request comes", || gateway.accept().ok(), Option::is_some);
    let (stream, _) = accepted.unwrap();
    stream.set_nonblocking(false).unwrap();
    let lines = BufReader::new(&stream).lines().map(Result::unwrap);
    let head = Vec::from_iter(lines.take_while(|line| !line.is_empty()));
    let etag = head
        .iter()
        .find_map(|line| line.strip_prefix("If-None-Match: "));
    (stream, etag.unwrap().into())
}

#[test]
fn the_loop_keeps_its_file_through_a_cut_response_and_a_gateways_errors() {
    let (gateway, folder) = (TcpListener::bind("127.0.0.1:0").unwrap(), temp_folder());
    gateway.set_nonblocking(true).unwrap();
    let address = gateway.local_addr().unwrap().to_string();
    let _loop = follow([&address; 3], folder.path());
    let (mut stream, _) = next_request(&gateway);
    for (head, body, etag, file) in [
        ("200 OK\r\nETag: \"m1\"", "whole", "\"m1\"", Some("whole")),
        ("200 OK\r\nETag: \"m2\"", "cu", "\"m1\"", Some("whole")),
        ("404 Not Found", "where", "\"m1\"", Some("whole")),
        (
            "404 Not Found\r\nETag: \"page\"",
            "where",
            "\"m1\"",
            Some("whole"),
        ),
        ("200 OK", "login", "\"m1\"", Some("whole")),
        (
            "200 OK\r\nETag: W/\"m3\"",
            "newer",
            "W/\"m3\"",
            Some("newer"),
        ),
        ("404 Not Found\r\nETag: \"none\"", "gone.", "\"none\"", None),
    ] {
        write!(stream, "HTTP/1.1 {head}\r\nContent-Length: 5\r\n\r\n{body}").unwrap();
        drop(stream);
        let known;
        (stream, known) = next_request(&gateway);
        let kept = fs::read_to_string(folder.path().join("mail.conf")).ok();
        assert_eq!((&*known, kept.as_deref()), (etag, file), "{head}");
    }
}

#[test]
fn the_loop_follows_a_znode_and_leaves_a_frozen_member() {
    let (cluster, folder) = (Cluster::start(3), temp_folder());
    let servers = [0, 1, 2].map(|number| &*cluster.member(number).http);
    let _loop = follow(servers, folder.path());
    let expect = |command, value: Option<&str>| {
        run(&cluster, 1, command);
        let file = || fs::read_to_string(folder.path().join("mail.conf")).ok();
        wait_until(command, file, |file| file.as_deref() == value);
    };
    run(&cluster, 1, "create /app");
    expect("create /app/mail one", Some("one"));
    signal(cluster.process(0), Signal::STOP);
    expect("set /app/mail two", Some("two"));
    expect("delete /app/mail", None);
}

#[test]
fn a_registration_appears_in_the_list_of_its_service() {
    let cluster = Cluster::start(1);
    let server = &cluster.member(0).http;
    let [commands, output] = &blocks("register-a-service")[..] else {
        panic!("the section has commands and their output");
    };
    let script = readdress(&commands.text, &[("127.0.0.1:8080".into(), server.clone())]);
    let script = format!("otterkeeper() {{ \"$0\" \"$@\" --server {server}; }}\n{script}");
    let mut shell = Command::new("sh");
    let done = shell.args(["-ec", &script]).arg(binary()).output().unwrap();
    assert_eq!(
        String::from_utf8_lossy(&done.stdout).trim(),
        output.text.trim()
    );
}
