//! Decides whether the cluster's level allows a field, and says what raises the level. Pure.

use xmpp_node_api::shell::word;
use xmpp_node_api::status::NodeStatus;
use xmpp_rules::Level;

use crate::model::Problem;
use crate::model::names::Names;
use crate::model::release;

/// The level of a cluster, as its leader reports it.
#[derive(Clone, Copy)]
pub(crate) struct ClusterLevel<'a> {
    pub(crate) names: &'a Names,
    pub(crate) leader: &'a NodeStatus,
}

impl ClusterLevel<'_> {
    pub(crate) fn has(self, needed: Level) -> bool {
        level(self.leader) >= needed.0
    }

    pub(crate) fn require(self, field: &str, needed: Level) -> Result<(), Problem> {
        match self.has(needed) {
            true => Ok(()),
            false => Err(self.too_low(field, needed)),
        }
    }

    /// The problem of a field that waits for a level.
    pub(crate) fn too_low(self, field: &str, needed: Level) -> Problem {
        let remedy = match &self.leader.level {
            Some(it) if !it.blocked_by.is_empty() => it.blocked_by.join("; "),
            Some(it) if it.supported >= needed.0 => format!(
                "the level rises automatically, by default 12 hours after the upgrade. To raise it \
                 now, which rules out a rollback, run `kubectl exec -it -n {} {} -- xmpp cluster \
                 level raise`",
                word(&self.names.namespace),
                word(self.names.pod(0))
            ),
            _ => "upgrade the members, and the level then rises automatically".to_owned(),
        };

        let release = release::first_with(needed.0).map(|it| format!(" (release {it})"));
        let message = format!(
            "{field} requires cluster level {needed}{}, but the cluster is at level {}: {remedy}",
            release.unwrap_or_default(),
            level(self.leader)
        );
        Problem::new("WaitsForLevel", message)
    }
}

/// A status without a level stands for the lowest one.
pub(crate) fn level(leader: &NodeStatus) -> u16 {
    let status = leader.level.as_ref();
    status.map_or(Level::OLDEST.0, |it| it.current)
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::status::LevelStatus;

    use super::*;
    use crate::build::tests::cluster;
    use crate::plan::tests::node;

    #[test]
    fn the_remedy_is_what_holds_the_level_back() {
        let names = &cluster("small").names;
        let mut leader = node("xmpp-0", 1, true, true, &[]);

        for (supported, blocker, remedy) in [
            (7, None, "then rises automatically"),
            (8, Some("xmpp-2 runs 0.5.0"), ": xmpp-2 runs 0.5.0"),
            (8, None, "xmpp-0 -- xmpp cluster level raise`"),
        ] {
            leader.level = Some(LevelStatus {
                current: 7,
                supported,
                blocked_by: Vec::from_iter(blocker.map(str::to_owned)),
            });
            let leader = &leader;
            let level = ClusterLevel { names, leader };
            assert_eq!(level.require("spec.a", Level(7)), Ok(()));

            let message = level.require("spec.a", Level(8)).expect_err("7").message;
            let start = "spec.a requires cluster level 8 (release 0.6.0), but";
            assert!(message.starts_with(start), "{message}");
            assert!(message.ends_with(remedy), "{message}");
        }
    }
}
