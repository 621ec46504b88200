//! Remembers since when bridges have two secrets. The members do not know it, and the status omits
//! bridges while the cluster is paused or a step fails.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use xmpp_node_api::admin::Bridge;

use crate::reconcile::ReconcileContext;
use crate::settings::records::Note;

pub(super) const NOTE: &Note<Rotations> = &Note::never_restored("rotations");

/// The rotations by the names of their bridges.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Rotations(BTreeMap<String, Rotation>);

#[derive(Serialize, Deserialize)]
struct Rotation {
    /// The generation of the new secret, so that the next rotation gets its own ten minutes.
    generation: Option<u64>,
    since: Timestamp,
}

impl Rotations {
    /// The rotations that the record or the status has. Only the status has one that has just
    /// begun, or whose record is missing.
    pub(super) fn known(ctx: &ReconcileContext<'_>) -> Self {
        let mut known: Self = ctx.noted(NOTE).unwrap_or_default();
        for bridge in ctx.resource.status.iter().flat_map(|it| &it.bridges) {
            if let Some(Ok(since)) = bridge.rotating_since.as_deref().map(str::parse) {
                let reported = Rotation {
                    generation: None,
                    since,
                };
                known.0.entry(bridge.name.clone()).or_insert(reported);
            }
        }
        known
    }

    /// The rotations that are under way in the cluster.
    pub(super) fn of(&self, actual: &[Bridge], now: Timestamp) -> Self {
        let rotations = actual.iter().filter_map(|bridge| {
            let generation = Some(bridge.secrets.get(1)?.generation);
            let known = self.0.get(&bridge.name);
            let known = known.filter(|it| it.generation.is_none() || it.generation == generation);
            let since = known.map_or(now, |it| it.since);
            Some((bridge.name.clone(), Rotation { generation, since }))
        });
        Self(rotations.collect())
    }

    pub(super) fn starts(&self) -> BTreeMap<String, Timestamp> {
        let all = self.0.iter();
        all.map(|(name, it)| (name.clone(), it.since)).collect()
    }
}
