//! The files by which a halted node and the command line agree on skipping a step of the log.
//! `xmpp_replication::poison` explains when a node halts.

use std::path::Path;
use std::{fmt, fs, io};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::security::identity::{self, HALTED, SKIPPED};

/// A step of an entry. It is displayed as `<index>.<step>`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepId {
    /// The index of the entry.
    pub index: u64,
    /// The number of the step, from 1.
    pub step: u32,
    /// The time stamp of the entry, which distinguishes it from that of another log.
    pub stamp: u64,
}

impl fmt::Display for StepId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.index, self.step)
    }
}

/// A step that has failed. It contains no text of a stanza.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fault {
    /// The step.
    pub id: StepId,
    /// The name of its command.
    pub command: String,
    /// The bare JID or bridge that caused it; empty if a node or an administrator did.
    pub sender: String,
    /// What happened, such as `panicked at <file>:<line>`.
    pub cause: String,
    /// The build in which it happened.
    pub build: String,
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "step {} of the log (", self.id)?;
        match &*self.command {
            "Stanzas" => f.write_str("a stanza")?,
            command => write!(f, "the command {command}")?,
        }
        if !self.sender.is_empty() {
            write!(f, " from {}", self.sender)?;
        }
        write!(f, ") {}", self.cause)
    }
}

impl std::error::Error for Fault {}

/// What a halted node writes into its directory for the command line.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Halt {
    /// Why the node is halted.
    pub fault: Fault,
    /// Whether the step can be skipped.
    pub verdict: Verdict,
}

/// Whether all members will have equal states if a step is skipped.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// A majority of the voters has answered, and no member has applied the step.
    Safe,
    /// Too few have answered.
    NoMajority,
    /// This member has applied the step.
    AppliedBy(String),
}

impl Halt {
    /// The record in a node's directory, if the node is halted.
    ///
    /// # Errors
    /// The file exists and cannot be read.
    pub fn read(dir: &Path) -> io::Result<Option<Self>> {
        read(dir, HALTED)
    }

    /// Writes the record into a node's directory.
    pub fn write(&self, dir: &Path) -> io::Result<()> {
        write(dir, HALTED, &serde_json::to_string_pretty(self)?)
    }
}

/// The content of [`SKIPPED`] in a node's directory, with one more fault.
///
/// # Errors
/// The file exists and cannot be read.
pub fn skip_list_with(dir: &Path, fault: &Fault) -> io::Result<String> {
    let mut all = skipped(dir)?;
    all.retain(|it| it.id != fault.id);
    all.push(fault.clone());
    Ok(serde_json::to_string_pretty(&all)?)
}

/// Adds a fault to the skip list in a node's directory.
///
/// # Errors
/// The list cannot be read or written.
pub fn skip(dir: &Path, fault: &Fault) -> io::Result<()> {
    write(dir, SKIPPED, &skip_list_with(dir, fault)?)
}

/// The skip list in a node's directory.
///
/// # Errors
/// The file exists and cannot be read.
pub fn skipped(dir: &Path) -> io::Result<Vec<Fault>> {
    read(dir, SKIPPED)
}

fn read<T: DeserializeOwned + Default>(dir: &Path, name: &str) -> io::Result<T> {
    let path = dir.join(name);
    match fs::read(&path).and_then(|text| Ok(serde_json::from_slice(&text)?)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(T::default()),
        read => read.map_err(|it| io::Error::new(it.kind(), format!("{}: {it}", path.display()))),
    }
}

fn write(dir: &Path, name: &str, text: &str) -> io::Result<()> {
    identity::write_atomically(dir, name, text.as_bytes()).map_err(io::Error::other)
}
