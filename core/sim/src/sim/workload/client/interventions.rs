//! What interventions do to a simulated client: send a request, give a command to a recipe, write
//! to a store, pause or end the process, and break the connection. A paused process keeps here what
//! it was about to do.

use alloc::collections::VecDeque;
use alloc::format;
use alloc::string::String;

use super::{Client, ClientContext};
use crate::client::Input;
use crate::recipe::{RecipeCommand, RecipeOutput};
use crate::request::Request;
use crate::sim::PacketBody;
use crate::sim::event::ClientEvent;
use crate::sim::verify::oracle::Verdict;

/// What a paused process does as soon as it resumes.
#[derive(Clone)]
pub(super) enum Intent {
    Command(RecipeCommand),
    Store {
        path: String,
        value: String,
        fenced: bool,
    },
}

impl Client {
    /// Sends a request, or keeps it until the session is attached.
    pub(crate) fn call(&mut self, context: &mut ClientContext<'_>, request: Request) -> Verdict {
        if matches!(request, Request::Connect(_)) || self.is_gone() {
            return Ok(());
        }
        context.oracle.intervened(&request);
        if self.core.is_attached() && self.paused.is_none() {
            return self.ask(context, request);
        }
        self.waiting.push_back(request);
        Ok(())
    }

    /// Gives a command to a recipe.
    pub(crate) fn command(
        &mut self,
        context: &mut ClientContext<'_>,
        command: &RecipeCommand,
    ) -> Verdict {
        if self.is_gone() {
            return Ok(());
        }
        if self.paused.is_some() {
            self.intends.push(Intent::Command(command.clone()));
            return Ok(());
        }
        let unique = (u128::from(self.rng.next_u64()) << 64) | u128::from(self.rng.next_u64());
        let name = format!("client {}", self.id.0);
        let mut wanted = RecipeOutput::default();
        self.recipes.send(command, unique, &name, &mut wanted);
        let mut inputs = VecDeque::new();
        self.carry_out(context, wanted, &mut inputs);
        self.inputs(context, inputs)
    }

    /// Writes to the store that the lock at this path protects, if the client believes that it
    /// holds the lock.
    pub(crate) fn store(
        &mut self,
        context: &mut ClientContext<'_>,
        path: &str,
        value: &str,
        fenced: bool,
    ) {
        if self.paused.is_some() {
            self.intends.push(Intent::Store {
                path: path.into(),
                value: value.into(),
                fenced,
            });
            return;
        }
        let mut tokens = self.recipes.tokens().filter(|(lock, _)| *lock == path);
        let Some((_, token)) = tokens.next() else {
            return;
        };
        let store = context.stores.entry(path.into()).or_default();
        let shown = fenced.then_some(token);
        let refused = store.write(self.id, value.into(), shown).err();
        context.events.push(ClientEvent::Stored {
            path: path.into(),
            value: value.into(),
            token,
            refused,
        });
    }

    /// Pauses the process; its connections stay. The opposite of `resume`.
    pub(crate) fn pause(&mut self) {
        self.paused.get_or_insert_default();
        self.was_frozen = true;
    }

    /// Resumes a paused process: first it does what it was about to do, then it handles what has
    /// arrived. The opposite of `pause`.
    pub(crate) fn resume(&mut self, context: &mut ClientContext<'_>) -> Verdict {
        let inbox = self.paused.take();
        for intent in core::mem::take(&mut self.intends) {
            match intent {
                Intent::Command(command) => self.command(context, &command)?,
                Intent::Store {
                    path,
                    value,
                    fenced,
                } => self.store(context, &path, &value, fenced),
            }
        }
        // The process does not know yet how long it has slept.
        self.run_loops(context)?;
        for body in inbox.into_iter().flatten() {
            self.arrive(context, body)?;
        }
        if self.core.is_attached() {
            self.ask_waiting(context)?;
        }
        Ok(())
    }

    /// Ends the process without closing its session.
    pub(crate) fn kill(&mut self, context: &mut ClientContext<'_>) -> Verdict {
        self.paused = None;
        self.intends.clear();
        self.input(context, Input::Stop)
    }

    /// Breaks the connection.
    pub(crate) fn disconnect(&mut self, context: &mut ClientContext<'_>) -> Verdict {
        match (&mut self.paused, self.conn) {
            (None, _) => self.input(context, Input::Move),
            (Some(inbox), Some((conn, ..))) => {
                inbox.push_back(PacketBody::End { conn, reason: None });
                self.close_connection(context);
                Ok(())
            }
            (Some(_), None) => Ok(()),
        }
    }
}
