//! `xmpp rescue` saves the stanzas that wait in a node's directory. It asks no node, and changes
//! nothing there.

use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};

use clap::Args;
use serde_json::json;
use xmpp_base::rescued::{self, Cause, Summary, Unreadable};

use crate::home::program::{self, Lines};
use crate::home::{Home, local};
use crate::{Answer, Failure, Output, terminal};

/// Arguments of `xmpp rescue`.
#[derive(Debug, Args)]
pub(super) struct RescueCommand {
    /// File to create, with one JSON line per stanza, or `-` for standard output.
    file: PathBuf,
}

impl RescueCommand {
    pub(super) fn execute(self, home: &Home, output: Output) -> Result<Answer, Failure> {
        let dir = home.state()?;
        let (reply, lines) = program::ask::<Summary>(rescued::READ, &dir)?;
        let rescued = reply.map_err(|Unreadable { cause, text }| {
            let fix = match cause {
                Cause::NoNode => "specify the node's directory with --node",
                Cause::PermissionDenied => "run the command as root, or as the user of the node",
                Cause::Other => "keep a copy of the whole directory instead",
            };
            Failure::refused(format!("the stanzas cannot be read: {text}"), fix)
        })?;
        let path = self.file.as_path();
        let stanzas = rescued.stanzas;
        let piped = path == Path::new("-");
        let written = match piped {
            true => print(lines),
            false => rescued::save(path, |file| lines.write(file)),
        };
        written.map_err(|error| match error.kind() {
            ErrorKind::AlreadyExists => Failure::Usage(format!(
                "{} exists, and is never overwritten: specify another file",
                path.display()
            )),
            _ => local(path, &error),
        })?;
        if let Some(why) = &rescued.incomplete {
            // What the node itself advises for such a log would come before the copy.
            let cause = why.split("; ").next().unwrap_or(why);
            return Err(Failure::refused(
                format!(
                    "saved only the {stanzas} stanza(s) that were queued at log entry {}: {cause}",
                    rescued.index
                ),
                format!("keep a copy of {} too", dir.display()),
            ));
        }
        if piped {
            return Ok(Answer::new(String::new()));
        }
        let file = path.display().to_string();
        let value = json!({ "file": file, "stanzas": stanzas, "index": rescued.index, "skipped": rescued.skipped, "left_in_store": rescued.left_in_store });
        Answer::of(output, &value, || {
            let skipped: String = rescued
                .skipped
                .iter()
                .map(|it| format!("Skipped: {it}\n"))
                .collect();
            let left = match rescued.left_in_store {
                0 => String::new(),
                count => format!(
                    "Not saved: {count} offline message(s) in PostgreSQL, or in a store that cannot be read\n"
                ),
            };
            format!("{skipped}{left}Success: saved {stanzas} queued stanza(s) to {file}\n")
        })
    }
}

/// Standard output may be a terminal, and the stanzas have the texts of users.
fn print(lines: Lines) -> io::Result<()> {
    let mut bytes = Vec::new();
    lines.write(&mut bytes)?;
    let text = terminal::escaped(&String::from_utf8_lossy(&bytes));
    io::stdout().lock().write_all(text.as_bytes())
}
