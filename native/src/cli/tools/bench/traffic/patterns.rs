//! What one client does in each round of a traffic pattern.

use core::sync::atomic::Ordering;

use anyhow::{Context, ensure};

use super::Run;
use crate::cli::tools::bench::link::Link;
use crate::cli::tools::bench::server::Server;
use crate::cli::tools::bench::setup;
use crate::cli::tools::bench::wire::{self, EPHEMERAL, SEQUENTIAL, Template};

/// The operations of each multi of [`Pattern::Multi`], and the parts that a table keeps.
const BATCH: u64 = 100;

#[derive(Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(in crate::cli::tools::bench) enum Pattern {
    /// List --keys children.
    List,
    /// Watch that list, and list it again whenever it changes.
    Discovery,
    /// Overwrite a value, and read it three times.
    State,
    /// Create 100 znodes in one multi, and delete them in another.
    Multi,
    /// Insert into a replicated table: take a number, commit a part, drop an old one, list the log.
    Insert,
    /// Connect, create an ephemeral znode, and close the session.
    Sessions,
    /// Read with a watch, write, and wait for the event.
    Watch,
    /// Sync, then read.
    Sync,
}

pub(super) struct Client<'a> {
    run: &'a Run<'a>,
    server: &'a Server,
    link: Link,
    number: u32,
    /// The znode that only this client uses.
    own: String,
}

impl<'a> Client<'a> {
    pub(super) fn open(run: &'a Run<'a>, server: &'a Server, number: u32) -> anyhow::Result<Self> {
        let mut client = Self {
            run,
            server,
            link: setup::open(server)?,
            number,
            own: format!("{}/{number}", run.root),
        };
        ask(&mut client.link, &run.args.create(&run.value), &client.own)?;
        Ok(client)
    }

    pub(super) fn run(mut self, pattern: Pattern) -> anyhow::Result<()> {
        let (run, server) = (self.run, self.server);
        let (read, write) = (Template::get_data(), run.args.write(&run.value));
        match pattern {
            Pattern::List => {
                let list = Template::get_children();
                self.repeat(|link, _| ask(link, &list, &run.list))
            }
            Pattern::Discovery if self.number == 0 => self.change_list(),
            Pattern::Discovery => {
                let list = Template::get_children().watching();
                self.repeat(|link, _| {
                    ask(link, &list, &run.list)?;
                    Ok(link.await_event()?)
                })
            }
            Pattern::State => self.repeat(|link, own| {
                let requests = [&write, &read, &read, &read];
                requests
                    .iter()
                    .try_for_each(|request| ask(link, request, own))
            }),
            Pattern::Multi => {
                let paths = Vec::from_iter((0..BATCH).map(|at| format!("{}/n{at}", self.own)));
                let multis = [run.args.create(&run.value), Template::delete()]
                    .map(|op| Template::multi(paths.iter().map(|path| (&op, &**path))));
                self.repeat(|link, _| multis.iter().try_for_each(|multi| ask(link, multi, "")))
            }
            Pattern::Insert => self.insert(&write),
            Pattern::Sessions => {
                let register = run.args.create(b"").with_flags(EPHEMERAL | SEQUENTIAL);
                self.repeat(|_, own| {
                    let mut visitor = setup::open(server)?;
                    ask(&mut visitor, &register, &format!("{own}/visitor-"))?;
                    ask(&mut visitor, &Template::close(), "")
                })
            }
            Pattern::Watch => {
                let read = read.watching();
                self.repeat(|link, own| {
                    ask(link, &read, own)?;
                    ask(link, &write, own)?;
                    Ok(link.await_event()?)
                })
            }
            Pattern::Sync => self.repeat(|link, own| {
                ask(link, &Template::sync(), own)?;
                ask(link, &read, own)
            }),
        }?;
        self.link.close();
        Ok(())
    }

    fn repeat(
        &mut self,
        mut round: impl FnMut(&mut Link, &str) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        while !self.run.is_over.load(Ordering::Relaxed) {
            round(&mut self.link, &self.own)?;
            self.run.rounds.fetch_add(1, Ordering::Relaxed);
        }
        Ok(())
    }

    /// Joins and leaves the list until no other client waits for an event.
    fn change_list(&mut self) -> anyhow::Result<()> {
        let join = self.run.args.create(b"").with_flags(EPHEMERAL);
        let path = format!("{}/guest-{}", self.run.list, std::process::id());
        let run = self.run;
        while !run.is_over.load(Ordering::Relaxed) || run.active.load(Ordering::Relaxed) > 1 {
            ask(&mut self.link, &join, &path)?;
            ask(&mut self.link, &Template::delete(), &path)?;
        }
        Ok(())
    }

    fn insert(&mut self, write: &Template) -> anyhow::Result<()> {
        let (args, value) = (self.run.args, &self.run.value);
        let (empty, part, delete) = (args.create(b""), args.create(value), Template::delete());
        let lock = args.create(b"").with_flags(EPHEMERAL | SEQUENTIAL);
        let append = args.create(value).with_flags(SEQUENTIAL);
        for folder in ["numbers", "blocks", "parts", "log"] {
            ask(&mut self.link, &empty, &format!("{}/{folder}", self.own))?;
        }
        let mut next = 0_u64;
        self.repeat(|link, own| {
            let paths = |number: u64| {
                let hash = u128::from(number).wrapping_mul(u128::MAX / 61);
                [
                    format!("{own}/blocks/all_{hash:039}_{number}"),
                    format!("{own}/parts/all_{number}_{number}_0"),
                    format!("{own}/log/log-{number:010}"),
                ]
            };
            ask(link, &lock, &format!("{own}/numbers/block-"))?;
            let taken = wire::created(link.reply()).context("a create returned no path")?;
            let ([block, name, _], log) = (paths(next), format!("{own}/log/log-"));
            let commit = Template::multi([
                (&empty, &*block),
                (&part, &name),
                (&append, &log),
                (&delete, taken),
                (write, own),
            ]);
            ask(link, &commit, "")?;
            if let Some(old) = next.checked_sub(BATCH).map(paths) {
                let drop = Template::multi(old.iter().map(|path| (&delete, &**path)));
                ask(link, &drop, "")?;
            }
            next += 1;
            ask(link, &Template::get_children(), &format!("{own}/log"))
        })
    }
}

fn ask(link: &mut Link, request: &Template, path: &str) -> anyhow::Result<()> {
    link.call(request, path.as_bytes(), 0)?;
    let code = request.error_in(link.reply())?;
    let what = if path.is_empty() { "a request" } else { path };
    ensure!(code == 0, "the server refused {what}: error {code}");
    Ok(())
}
