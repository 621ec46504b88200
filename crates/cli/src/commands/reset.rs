//! `xmpp reset` deletes everything of a node but its name, its keys and its certificates.

use bytesize::ByteSize;
use clap::Args;
use serde_json::json;
use xmpp_base::rescued::{self, Unreadable};
use xmpp_base::security::identity::{DIVERGENCE, STORE};
use xmpp_node_api::shell::word;

use crate::home::node_file::NodeFile;
use crate::home::{Home, bridge_file, cluster_file, process, program};
use crate::{Answer, Failure, Output, lifecycle, prompt};

/// Arguments of `xmpp reset`.
#[derive(Debug, Args)]
pub(super) struct ResetCommand {
    /// Skip the confirmation prompt.
    #[arg(long)]
    yes: bool,
    /// Reset the node even if it is a running member of a multi-node cluster, or has a message
    /// store.
    #[arg(long)]
    force: bool,
}

impl ResetCommand {
    pub(super) async fn execute(self, home: &Home, output: Output) -> Result<Answer, Failure> {
        let name = match NodeFile::open(home)? {
            Some(file) => file.text("node", "name").map(str::to_owned),
            None => None,
        };
        let shown = name.as_deref().unwrap_or("this node");
        // Only a running node knows its peers.
        let peers = match process::holder(home)? {
            Some(_) => Some(lifecycle::client(home).status().await?.peers.len()),
            None => None,
        };
        let others = peers.unwrap_or(0);
        let has_store =
            std::fs::read_dir(home.state()?.join(STORE)).is_ok_and(|mut it| it.next().is_some());
        if has_store && !self.force {
            return Err(Failure::refused(
                format!(
                    "{shown} may have the last complete copy of the store (message history, keys and files)"
                ),
                match peers {
                    Some(0) => {
                        "this is the only member, so make a backup if you need its data; then add --force"
                    }
                    _ => {
                        "use `xmpp cluster remove`, which checks for other copies first. Alternatively, add --force after `xmpp store show` \
                 reports \"complete\" for the other members"
                    }
                },
            ));
        }
        if others > 0 && !self.force {
            return Err(Failure::refused(
                format!("{shown} is running, and {others} other member(s) depend on it"),
                "first save the queued stanzas with `xmpp rescue <file>` and run `xmpp cluster remove`; or add --force to reset the node anyway",
            ));
        }
        if !self.yes {
            let files = std::fs::read_dir(home.state()?.join(STORE))
                .into_iter()
                .flatten();
            let bytes: u64 = files
                .filter_map(|it| Some(it.ok()?.metadata().ok()?.len()))
                .sum();
            let store = match has_store {
                true => format!(
                    " its store ({} of history, keys and files),",
                    ByteSize(bytes)
                ),
                false => String::new(),
            };
            let warning = format!(
                "{shown} will lose its configuration,{store} its bridges, its users and all stanzas queued only on this node (`xmpp rescue <file>` saves the stanzas)"
            );
            prompt::confirmed(&warning, "reset", "--yes")?;
        }
        let cluster = home.cluster_id();
        lifecycle::stop(home).await?;
        let state = home.state()?;
        let kept = match state.join(DIVERGENCE).exists() {
            true => program::ask::<Option<String>>(rescued::KEEP, &state)?.0,
            false => Ok(None),
        };
        let rescued = kept.map_err(|Unreadable { text, .. }| {
            Failure::refused(
                format!("the state of {shown} has diverged from the other members, and its stanzas cannot be saved: {text}"),
                "save the stanzas elsewhere with `xmpp rescue <file>`, then delete divergence.json in the node's directory",
            )
        })?;
        home.remove_state()?;
        home.remove(bridge_file::NAME)?;
        home.remove(cluster_file::NAME)?;
        // A node that joins again under its old name replaces its former member.
        if let Some(name) = &name {
            NodeFile::empty(home, name)?.save()?;
        }
        Answer::of(
            output,
            &json!({ "node": name, "was_of": cluster, "rescued": rescued }),
            || {
                let saved = rescued
                    .as_ref()
                    .map(|file| format!("; its stanzas are saved in {file}"));
                let saved = saved.unwrap_or_default();
                let left = match &cluster {
                    Some(cluster) => format!(
                        "; cluster {cluster} may still count it as a member until it rejoins, or until you run `xmpp cluster remove {shown}` on another member",
                        shown = word(shown)
                    ),
                    None => String::new(),
                };
                format!("Success: {shown} is reset{saved}{left}\n")
            },
        )
    }
}
