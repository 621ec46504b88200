//! `xmpp import` turns the output of a former server into a manifest, or into a script of `xmpp`
//! commands.
//!
//! The result contains secrets. The messages on standard error do not.

pub mod bridge_list;

use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use clap::{Args, ValueEnum};
use xmpp_files::bounded::{self, ReadError};
use xmpp_files::text::decode;
use xmpp_node_api::config::validate_name;

use self::bridge_list::{Bridge, Deployment, Input, MAX_BYTES, Options, write};
use crate::{Answer, Failure};

#[derive(Debug, Args)]
pub(super) struct ImportCommand {
    /// Text files with the command output that you copied from the previous server, or `-` for
    /// standard input [default: standard input].
    #[arg(value_name = "FILE")]
    inputs: Vec<PathBuf>,
    /// Kind of output to generate.
    #[arg(long, value_enum, value_name = "KIND", default_value = "manifest")]
    to: Kind,
    /// Name of the XmppCluster.
    #[arg(long, value_name = "NAME", default_value = "xmpp", value_parser = cluster_name)]
    name: String,
    /// The XMPP domain, if the input files do not contain it.
    #[arg(long, value_name = "DOMAIN")]
    domain: Option<String>,
    /// New name for a bridge. Can be repeated.
    #[arg(long = "rename", value_name = "OLD=NEW", value_parser = renaming)]
    renamed: Vec<(String, String)>,
    /// New file for the result, readable only by its owner [default: standard output].
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Kind {
    /// An XmppCluster and a Secret for each bridge, for `kubectl apply`.
    Manifest,
    /// A script of `xmpp callbridge add` commands, for nodes without Kubernetes.
    Commands,
}

impl ImportCommand {
    pub(super) fn execute(self) -> Result<Answer, Failure> {
        let inputs = self.read()?;
        let options = Options {
            domain: self.domain,
            renamed: self.renamed.into_iter().collect(),
        };
        let mut found = bridge_list::read(&inputs, &options).map_err(|faults| {
            Failure::Usage(format!("nothing was imported\n  {}", faults.join("\n  ")))
        })?;
        if self.to == Kind::Manifest {
            let two = |bridge: &&Bridge| bridge.old_secret.is_some() && bridge.secret.is_some();
            let notes = found.bridges.iter().filter(two).map(|bridge| {
                format!(
                    "bridge {}: the manifest contains only the new secret, not the old one; make sure that the bridge uses the new secret",
                    bridge.name
                )
            });
            let notes: Vec<_> = notes.collect();
            found.notes.extend(notes);
        }
        tell(&found);
        let text = match self.to {
            Kind::Manifest => write::manifest(&found, &self.name),
            Kind::Commands => write::commands(&found),
        };
        // Notes make the exit code 1, so that scripts do not ignore them.
        let found = !found.notes.is_empty();
        let answer = |text| Answer {
            found,
            ..Answer::new(text)
        };
        let Some(file) = self.file else {
            return Ok(answer(text.to_string()));
        };
        let written = std::fs::File::options()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(&file)
            .and_then(|mut opened| opened.write_all(text.as_bytes()));
        written.map_err(|error| {
            Failure::Usage(format!("{}: cannot be written: {error}", file.display()))
        })?;
        Ok(answer(String::new()))
    }

    fn read(&self) -> Result<Vec<Input>, Failure> {
        let standard = [PathBuf::from("-")];
        let files = match self.inputs.as_slice() {
            [] => &standard[..],
            files => files,
        };
        let mut left = MAX_BYTES;
        files.iter().map(|file| read(file, &mut left)).collect()
    }
}

fn read(file: &Path, left: &mut u64) -> Result<Input, Failure> {
    let name = crate::prompt::name_of(file);
    let invalid = |what: String| Failure::Usage(format!("{name}: {what}"));
    let bytes = bounded::read_argument(file, *left).map_err(|error| match error {
        ReadError::TooLarge(_) => {
            invalid(format!("the total input is larger than {MAX_BYTES} bytes"))
        }
        ReadError::Io(_) => invalid(error.to_string()),
    })?;
    *left -= bytes.len() as u64;
    let text = decode(&bytes).map_err(|error| invalid(error.to_string()))?;
    Ok(Input { name, text })
}

/// Prints on standard error what was understood and what was skipped.
fn tell(found: &Deployment) {
    let names: Vec<_> = found
        .bridges
        .iter()
        .map(|bridge| bridge.name.as_str())
        .collect();
    let secrets = found
        .bridges
        .iter()
        .filter(|bridge| bridge.secret.is_some())
        .count();
    let mut lines = vec![format!(
        "Found: domain {}, {} bridges ({}), {secrets} secrets, {} servers",
        found.domain,
        names.len(),
        names.join(", "),
        found.peers.len()
    )];
    lines.extend(
        found
            .skipped
            .iter()
            .map(|skipped| format!("Skipped: {skipped}")),
    );
    lines.extend(found.notes.iter().map(|note| format!("Note: {note}")));
    // A closed standard error is no failure.
    let _ = writeln!(std::io::stderr().lock(), "{}", lines.join("\n"));
}

fn cluster_name(text: &str) -> Result<String, String> {
    match validate_name(text) {
        None if text.len() <= 40 && !text.contains('.') => Ok(text.to_owned()),
        _ => Err(
            "must be 1 to 40 characters of a-z, 0-9 and '-', beginning and ending with a letter or digit"
                .to_owned(),
        ),
    }
}

fn renaming(text: &str) -> Result<(String, String), String> {
    let names = text.rsplit_once('=').ok_or("must be OLD=NEW")?;
    Ok((names.0.to_owned(), names.1.to_owned()))
}
