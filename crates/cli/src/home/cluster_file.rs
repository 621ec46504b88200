//! `cluster.json` tells how the node begins or enters its cluster at the next start.

use serde::{Deserialize, Serialize};

use super::{Home, damaged};
use crate::Failure;

/// The content of the file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct ClusterFile {
    /// Set by `xmpp cluster enable`: the node waits for `cluster initialize` or `cluster join`.
    /// Otherwise it begins a cluster of its own.
    pub(crate) clustered: bool,
    /// Id of the cluster that the node begins at its next start.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) initialize: Option<String>,
    /// Id of the cluster that the node began by itself, without `xmpp cluster enable`. Nobody
    /// asked for this cluster, so the node may leave it to join another. It may leave no other
    /// cluster in this way.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) alone: Option<String>,
    /// The command that has begun to set the node up and has not finished, so that it may be
    /// repeated.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) unfinished: Option<Unfinished>,
}

/// A command that sets up a whole node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Unfinished {
    Init,
    Join,
}

impl ClusterFile {
    /// Reads the file; without one all values are the defaults.
    pub(crate) fn read(home: &Home) -> Result<Self, Failure> {
        let Some(text) = home.read(NAME)? else {
            return Ok(Self::default());
        };
        let read = serde_json::from_str(&text);
        read.map_err(|error| match error.to_string() {
            fault if fault.starts_with("unknown field") => {
                let newer =
                    "was written by a newer release: use the `xmpp` command of that release";
                damaged(&home.path(NAME), &newer)
            }
            fault => damaged(&home.path(NAME), &fault),
        })
    }

    /// Reads the file of a node that takes part in a cluster.
    ///
    /// # Errors
    /// A refusal where `xmpp cluster enable` was not run.
    pub(crate) fn read_enabled(home: &Home) -> Result<Self, Failure> {
        let file = Self::read(home)?;
        match file.clustered {
            true => Ok(file),
            false => Err(Failure::refused(
                "clustering is not enabled",
                "run `xmpp disable`, `xmpp cluster enable` and `xmpp enable`, then try again",
            )),
        }
    }

    /// Writes the file.
    pub(crate) fn save(&self, home: &Home) -> Result<(), Failure> {
        home.write(NAME, &crate::json(self)?)
    }
}

/// The file's name.
pub(crate) const NAME: &str = "cluster.json";
