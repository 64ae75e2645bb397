//! The command that `watch` and `settings watch` run after each change, as a job that holds no lock
//! or claim.

use core::future::pending;
use std::ffi::OsString;

use bytes::Bytes;
use tokio::sync::Mutex;

use super::job::{self, Ending, JobOptions, cannot_run};
use crate::cli::console::failure::Failure;
use crate::cli::console::signals::Signals;
use crate::cli::console::terminal::print_error;

pub(crate) struct Hook {
    /// Empty if there is no command.
    words: Vec<OsString>,
    /// Locked while the command runs.
    signals: Mutex<Signals>,
}

impl Hook {
    pub(crate) fn new(words: Vec<OsString>) -> Self {
        let signals = Mutex::new(listen(&words));
        Self { words, signals }
    }

    pub(crate) const fn has_command(&self) -> bool {
        !self.words.is_empty()
    }

    /// Runs a watch until a signal has ended it, and the command if that runs.
    pub(crate) async fn until_signal(
        &self,
        watch: impl Future<Output = Result<(), Failure>>,
    ) -> Result<(), Failure> {
        let mut signals = listen(&self.words);
        let ended = async {
            let outcome = signals.ended().await;
            drop(self.signals.lock().await);
            outcome
        };
        tokio::select! {
            biased;
            outcome = ended => outcome,
            outcome = watch => outcome,
        }
    }

    /// Runs the command, and waits until it has ended. A command that fails does not end the watch.
    pub(crate) async fn run(
        &self,
        variables: &[(&str, &str)],
        input: Bytes,
    ) -> Result<(), Failure> {
        let mut signals = self.signals.lock().await;
        let mut command = job::command(&self.words);
        command.envs(variables.iter().copied());
        let job = JobOptions::FOR_HOOK.run(command, Some(input), None, pending(), &mut signals);
        let ending = job.await.map_err(|error| cannot_run(&self.words, &error))?;
        if signals.has_arrived() {
            drop(signals);
            return pending().await;
        }
        if let Ending::Exited(status) = ending
            && !status.success()
        {
            print_error(&format!("{}: {status}", self.words[0].to_string_lossy()));
        }
        Ok(())
    }
}

fn listen(words: &[OsString]) -> Signals {
    if words.is_empty() {
        Signals::listen()
    } else {
        Signals::listen_to_all()
    }
}
