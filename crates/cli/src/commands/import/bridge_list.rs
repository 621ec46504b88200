//! Reads the pasted output of a former server: its bridges, its domain, and names of files.
//!
//! It does no I/O. In reading order: [`read`] does everything; `clean` removes what terminals add,
//! `lines` knows the labels, `merge` refuses contradictions, and [`write`](mod@write) writes the
//! result for Kubernetes or for a shell.
//!
//! Bounds: [`MAX_BYTES`] for all inputs together, enforced by the caller. Secrets are wiped from
//! memory when dropped. No message contains one, since skipped lines are named only by their
//! number.

mod clean;
mod lines;
mod merge;
#[cfg(test)]
mod tests;
pub mod write;

use std::collections::BTreeMap;
use std::fmt;

use xmpp_node_api::address::HostPort;
use zeroize::Zeroizing;

/// The most bytes that are read, enough for thousands of bridges.
pub const MAX_BYTES: u64 = 1 << 20;

/// A pasted text, with its name for messages.
pub struct Input {
    /// Name of the file, or `standard input`.
    pub name: String,
    /// The text itself.
    pub text: Zeroizing<String>,
}

/// Options of the user.
#[derive(Debug, Default)]
pub struct Options {
    /// The domain, if no text contains it.
    pub domain: Option<String>,
    /// New names of bridges, by their old names.
    pub renamed: BTreeMap<String, String>,
}

/// The imported deployment.
#[derive(Debug)]
pub struct Deployment {
    /// The XMPP domain.
    pub domain: String,
    /// The bridges, in the order of the texts.
    pub bridges: Vec<Bridge>,
    /// The former servers, each once.
    pub peers: Vec<HostPort>,
    /// The files of the former servers, as far as known.
    pub files: Files,
    /// Notes for the user, without secrets.
    pub notes: Vec<String>,
    /// Skipped lines of each input, without secrets.
    pub skipped: Vec<String>,
}

/// A bridge.
pub struct Bridge {
    /// The bridge's name in the new cluster.
    pub name: String,
    /// The bridge's secret, if a text contains it.
    pub secret: Option<Zeroizing<String>>,
    /// The previous secret, if it is still valid.
    pub old_secret: Option<Zeroizing<String>>,
}

/// Names of files, without their directories.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Files {
    /// The key of the servers.
    pub key: Option<String>,
    /// The certificate of the servers.
    pub certificate: Option<String>,
    /// The trust bundle of the servers.
    pub bundle: Option<String>,
}

impl fmt::Debug for Input {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Input({})", self.name)
    }
}

impl fmt::Debug for Bridge {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "Bridge({}, secret: {})",
            self.name,
            self.secret.is_some()
        )
    }
}

/// Reads all texts together.
///
/// # Errors
/// All obstacles, each with a fix: contradictions, invalid names, a missing domain.
pub fn read(inputs: &[Input], options: &Options) -> Result<Deployment, Vec<String>> {
    let texts: Vec<_> = inputs
        .iter()
        .map(|input| {
            (
                input.name.as_str(),
                lines::claims(&clean::lines(&input.text)),
            )
        })
        .collect();
    merge::merge(&texts, options)
}
