//! `edit`: changes the data of a znode in an editor.

use std::fs;
use std::io::{self, Write};
use std::path::PathBuf;
use std::process::ExitStatus;

use otterkeeper_node::request::{Condition, Error, Op, ReadKind, Response};
use otterkeeper_node::service::path;
use tokio::process::Command;

use crate::cli::args::values::znode;
use crate::cli::console::failure::Failure;
use crate::cli::console::print::errln;
use crate::cli::console::signals::leave_interrupts_to_children;
use crate::cli::console::terminal::print_error;
use crate::cli::remote::Session;

/// Edit a znode's data in a text editor.
///
/// The result is saved only if no other client has changed the znode in the meantime. Uses $VISUAL
/// or $EDITOR, and falls back to vi.
#[derive(clap::Args)]
pub(crate) struct Args {
    #[arg(value_parser = znode)]
    path: String,
}

/// A temporary file with the data. It is deleted on drop, unless it is kept.
struct Draft {
    file: PathBuf,
    is_kept: bool,
}

pub(crate) async fn run(args: Args, session: &mut Session<'_>) -> Result<(), Failure> {
    let path = args.path;
    let Response::Data { data, stat } = session.latest(ReadKind::Data, &path).await?.0 else {
        return Ok(());
    };
    let data = data.unwrap_or_default();
    let Ok(text) = core::str::from_utf8(&data) else {
        let why = format!(
            "the data of {path} is not UTF-8 text; edit it with `get --raw {0} > FILE` and `set --file FILE {0}`",
            session.word(&path)
        );
        return Err(Failure::Usage(why));
    };
    let mut draft = Draft::new(&path, text)?;
    let edited = draft.edit().await?;
    // Editors add a final newline even if the data had none.
    let edited = if text.ends_with('\n') {
        &*edited
    } else {
        edited.strip_suffix('\n').unwrap_or(&edited)
    };
    if edited == text {
        errln!("{path} was not changed");
        return Ok(());
    }
    let set = Op::set_data(path.clone(), Some(edited.to_owned().into()), stat.version);
    match session.change_if(set, Condition::Mzxid(stat.mzxid)).await {
        Ok(_) => session.print(format_args!("Set {path}")),
        Err(failure) => {
            draft.is_kept = true;
            let file = draft.file.display();
            if let Failure::Refused {
                error: error @ Error::BadVersion,
                ..
            } = failure
            {
                let why = format!(
                    "another client changed {path} while you were editing, so the znode was not updated; your edits are in {file}"
                );
                return Err(session.refuse(error, &why));
            }
            errln!("your edits are in {file}");
            Err(failure)
        }
    }
}

impl Draft {
    fn new(path: &str, text: &str) -> Result<Self, Failure> {
        // The file extension tells an editor what kind of text it is.
        let name = path::name(path);
        let end = &name[name.ceil_char_boundary(name.len().saturating_sub(100))..];
        let (mut opened, file) = tempfile::Builder::new()
            .prefix("otterkeeper-")
            .suffix(&format!("-{end}"))
            .tempfile()
            .and_then(|file| Ok(file.keep()?))
            .map_err(|error| unusable(&std::env::temp_dir(), &error))?;
        let written = opened.write_all(text.as_bytes());
        written.map_err(|error| unusable(&file, &error))?;
        Ok(Self {
            file,
            is_kept: false,
        })
    }

    /// Runs the editor, and returns the text after that.
    async fn edit(&self) -> Result<String, Failure> {
        let editor = ["VISUAL", "EDITOR"].into_iter().find_map(|name| {
            let editor = std::env::var(name).ok();
            editor.filter(|editor| !editor.trim().is_empty())
        });
        let editor = editor.unwrap_or_else(|| "vi".to_owned());
        // The variable may hold options too, so a shell parses it.
        let mut command = Command::new("sh");
        command
            .arg("-c")
            .arg(format!("{editor} \"$@\""))
            .arg(&editor)
            .arg(&self.file);
        let _interrupts = leave_interrupts_to_children();
        let ended = command.status().await;
        if !ended.as_ref().is_ok_and(ExitStatus::success) {
            print_error(&format!(
                "the editor {editor:?} failed, so the znode was not updated"
            ));
            return Err(Failure::Reported(1));
        }
        fs::read_to_string(&self.file).map_err(|error| unusable(&self.file, &error))
    }
}

impl Drop for Draft {
    fn drop(&mut self) {
        if !self.is_kept {
            // If this fails, only a temporary file is left behind.
            let _ = fs::remove_file(&self.file);
        }
    }
}

fn unusable(file: &std::path::Path, error: &io::Error) -> Failure {
    Failure::Usage(format!(
        "cannot use the temporary file {}: {error}",
        file.display()
    ))
}
