//! Reads lines from a terminal or a pipe on a thread of its own, because reading blocks. The shell
//! looks up the completions of paths.

use core::time::Duration;
use std::env;
use std::fs;
use std::io::{self, BufRead, IsTerminal};
use std::path::PathBuf;
use std::sync::mpsc as channel;
use std::thread;

use otterkeeper_node::base::words::{last_word, quoted};
use rustyline::completion::Completer;
use rustyline::error::ReadlineError;
use rustyline::highlight::Highlighter;
use rustyline::hint::Hinter;
use rustyline::history::FileHistory;
use rustyline::validate::Validator;
use rustyline::{CompletionType, Config, Context, Editor, ExternalPrinter, Helper};
use tokio::sync::mpsc;

use crate::cli::console::print::{errln, outln};

/// Time limit for a completion.
const COMPLETION_LIMIT: Duration = Duration::from_secs(1);
/// Number of lines that the history file keeps.
const KEPT: usize = 1_000;
const PROMPT: &str = "otterkeeper> ";

/// Input for the shell.
pub(super) enum Typed {
    /// A line. The thread reads the next one after `go_on`.
    Line(String),
    /// A line that is not valid UTF-8.
    InvalidUtf8,
    /// A request to complete this word.
    Complete {
        word: String,
        answer: channel::Sender<Vec<String>>,
    },
}

type Printer = Box<dyn FnMut(String) + Send>;

/// The shell's handle to the thread.
pub(super) struct Terminal {
    typed: mpsc::UnboundedReceiver<Typed>,
    go: channel::Sender<()>,
    /// Receives the function that prints above the prompt, if there is a prompt.
    printers: channel::Receiver<Printer>,
    printer: Option<Printer>,
}

impl Terminal {
    /// Starts the thread.
    pub(super) fn open(commands: Vec<String>) -> Self {
        let (sender, typed) = mpsc::unbounded_channel();
        let (go, going) = channel::channel();
        let (to, printers) = channel::channel();
        thread::spawn(move || {
            if io::stdin().is_terminal() {
                edit(commands, &sender, &going, &to);
            } else {
                // An error of the input counts as its end.
                for line in io::stdin().lock().split(b'\n').map_while(Result::ok) {
                    let typed = String::from_utf8(line).map_or(Typed::InvalidUtf8, Typed::Line);
                    if sender.send(typed).is_err() || going.recv().is_err() {
                        break;
                    }
                }
            }
        });
        Self {
            typed,
            go,
            printers,
            printer: None,
        }
    }

    /// The next input, or `None` at the end.
    pub(super) async fn typed(&mut self) -> Option<Typed> {
        self.typed.recv().await
    }

    /// Lets the thread read the next line.
    pub(super) fn go_on(&self) {
        // The thread may have ended.
        let _ = self.go.send(());
    }

    /// Prints a line without disturbing the line that is being typed.
    pub(super) fn print(&mut self, text: String) {
        if let Ok(printer) = self.printers.try_recv() {
            self.printer = Some(printer);
        }
        match &mut self.printer {
            Some(print) => print(format!("{text}\n")),
            None => outln!("{text}"),
        }
    }
}

fn edit(
    commands: Vec<String>,
    to: &mpsc::UnboundedSender<Typed>,
    going: &channel::Receiver<()>,
    printers: &channel::Sender<Printer>,
) {
    let config = Config::builder()
        .completion_type(CompletionType::List)
        .max_history_size(KEPT);
    let editor = config
        .map(|config| config.auto_add_history(false).build())
        .and_then(Editor::<Words, FileHistory>::with_config);
    let mut editor = match editor {
        Ok(editor) => editor,
        Err(error) => return errln!("cannot use this terminal: {error}"),
    };
    editor.set_helper(Some(Words {
        commands,
        to: to.clone(),
    }));
    if let Ok(mut printer) = editor.create_external_printer() {
        let print: Printer = Box::new(move |text| drop(printer.print(text)));
        let _ = printers.send(print);
    }
    let history = history();
    if let Some(file) = &history {
        // There is no history file at the first start.
        let _ = editor.load_history(file);
    }
    loop {
        match editor.readline(PROMPT) {
            Ok(line) => {
                // Credentials must not be written to the history file.
                if !line.trim_start().starts_with("addauth") {
                    let _ = editor.add_history_entry(line.as_str());
                }
                if let Some(file) = &history {
                    let _ = editor.save_history(file);
                }
                if to.send(Typed::Line(line)).is_err() || going.recv().is_err() {
                    return;
                }
            }
            Err(ReadlineError::Interrupted) => {}
            Err(_) => return,
        }
    }
}

/// Path of the history file. `None` without a home directory.
fn history() -> Option<PathBuf> {
    let state = env::var_os("XDG_STATE_HOME").map(PathBuf::from);
    let state = state.or_else(|| Some(PathBuf::from(env::var_os("HOME")?).join(".local/state")))?;
    let folder = state.join("otterkeeper");
    fs::create_dir_all(&folder).ok()?;
    Some(folder.join("history"))
}

/// Completes commands and paths.
struct Words {
    commands: Vec<String>,
    to: mpsc::UnboundedSender<Typed>,
}

impl Completer for Words {
    type Candidate = String;

    fn complete(
        &self,
        line: &str,
        pos: usize,
        _: &Context<'_>,
    ) -> rustyline::Result<(usize, Vec<String>)> {
        let typed = line.get(..pos).unwrap_or(line);
        let (start, word) = last_word(typed);
        if typed[..start].trim_ascii().is_empty() {
            let of_commands = self
                .commands
                .iter()
                .filter(|command| command.starts_with(&word));
            return Ok((
                start,
                of_commands.map(|command| format!("{command} ")).collect(),
            ));
        }
        if !word.starts_with('/') {
            return Ok((start, Vec::new()));
        }
        let (answer, answered) = channel::channel();
        let asked = self.to.send(Typed::Complete { word, answer });
        let paths = asked
            .ok()
            .and_then(|()| answered.recv_timeout(COMPLETION_LIMIT).ok());
        let paths = paths.unwrap_or_default();
        Ok((start, paths.iter().map(|path| quoted(path)).collect()))
    }
}

impl Hinter for Words {
    type Hint = String;
}

impl Highlighter for Words {}

impl Validator for Words {}

impl Helper for Words {}
