//! A program as it could be written against commit 5701bd2. It names every public item of both packages, runs a few of
//! them, and is never changed: that it compiles and runs is the promise that is kept.
//!
//! Without arguments it runs what needs no server; with `HOST:PORT` it is a client of the server there; `make FOLDER`
//! writes the recorded runs that lie beside it.

#![allow(deprecated)]

mod api;
mod cluster;
mod make;
mod node;
mod recipes;
mod requests;
mod server;

use std::env;

fn main() {
    let args: Vec<String> = env::args().skip(1).collect();
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    match args[..] {
        [] => {
            node::run();
            recipes::run();
            cluster::run();
        }
        ["make", folder] => make::run(folder),
        [server] => server::run(server),
        _ => panic!("nothing, HOST:PORT, or make FOLDER"),
    }
    println!("all is as it was");
}
