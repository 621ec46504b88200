//! Compares and merges a node of a publish-subscribe service. Each setting, affiliation and
//! subscription is an entry, whose key is part of stored fingerprints.

use serde::{Deserialize, Serialize};

use super::baseline::{Baseline, Change, Entries, Topic, Verdict, slot};
use super::entries::{entry, right};
use super::{Plan, THIS};
use crate::jid::Jid;
use crate::modules::pubsub::NodeId;
use crate::modules::pubsub::transfer::{imported, put_node};
use crate::modules::transfer::{ServiceNode, node_id};
use crate::router::{
    ChecksumHasher, ChecksumInput, ChecksummedMap, ConfigureError, Effects, Router, Shared,
    checksum,
};

/// A node as its source has it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeMerge {
    /// The address of the service.
    pub service: Jid,
    /// The node, [repaired](ServiceNode::repair).
    pub node: ServiceNode,
    /// Whether an entry stays if following the source would give access back.
    pub keeps_withdrawn: bool,
    /// Whether a newer export was imported before.
    pub is_outdated: bool,
}

impl NodeMerge {
    fn id(&self) -> NodeId<'_> {
        node_id(&self.service, &self.node.name)
    }

    fn key(&self) -> u64 {
        checksum(&self.id().key())
    }

    fn here(&self, router: &Router) -> Result<Option<ServiceNode>, ConfigureError> {
        Ok(imported(router, self.id())?.map(|it| ServiceNode::of(&self.node.name, it)))
    }

    /// Whether adding the missing node needs a confirmation.
    fn is_held(&self, router: &Router) -> bool {
        let was_deleted = router.state(THIS).2.contains_key(&self.key());
        self.keeps_withdrawn && (was_deleted || self.is_outdated)
    }
}

/// What imports have brought to a node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct NodeOrigin {
    baseline: Shared<Baseline>,
    /// The slot of each entry that an import has lowered, or that was changed here.
    withdrawn: Shared<ChecksummedMap<u64, ()>>,
}

impl ChecksumInput for NodeOrigin {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.number(self.baseline.checksum());
        hasher.number(self.withdrawn.checksum());
    }
}

pub(super) fn plan(router: &Router, merge: &NodeMerge) -> Plan {
    let name = &merge.node.name;
    let mut plan = Plan::default();

    match merge.here(router) {
        Ok(Some(here)) => {
            let (changes, _) = compare(router, merge, &here);
            plan.changes.extend(changes.into_iter().map(|it| Change {
                topic: Topic::ServiceSettings,
                key: format!("{name}: {}", it.key),
                ..it
            }));
        }
        Ok(None) if merge.is_held(router) => plan.changes.push(Change {
            topic: Topic::ServiceNodes,
            key: name.clone(),
            here: None,
            source: Some("present"),
            affects_rights: true,
            verdict: Verdict::Unconfirmed,
        }),
        Ok(None) | Err(_) => {}
    }
    plan
}

pub(super) fn merge(cx: &mut Effects<'_>, merge: &NodeMerge) -> Result<(), ConfigureError> {
    let (new, changes, mut origin) = match merge.here(cx)? {
        None if merge.is_held(cx) => return Ok(()),
        None => (merge.node.clone(), Vec::new(), NodeOrigin::default()),
        Some(mut node) => {
            let (changes, origin) = compare(cx, merge, &node);
            for change in changes.iter().filter(|it| it.verdict == Verdict::Follows) {
                follow(&mut node, &merge.node, &change.key);
            }
            (node, changes, origin)
        }
    };

    let done = put_node(cx, merge.service.as_str(), &new);
    let Some(result) = merge.here(cx)? else {
        return done;
    };

    // A change that has failed or is unconfirmed must not look like one that was made here.
    let source = entries(&merge.node);
    let mut baseline = Baseline::default();
    baseline.extend(TOPIC, &entries(&result));
    for change in changes.iter().filter(|it| it.verdict == Verdict::Stays) {
        baseline.set(TOPIC, &change.key, source.get(&change.key));
    }
    origin.baseline = baseline.into();

    let level = cx.level();
    cx.change_state(THIS, |it| it.2.get_mut(level)?.insert(merge.key(), origin));
    done
}

/// The differences, and the origin with what they withdraw.
fn compare(router: &Router, merge: &NodeMerge, node: &ServiceNode) -> (Vec<Change>, NodeOrigin) {
    let here = entries(node);
    let source = entries(&merge.node.for_existing_users(router));
    let recorded = router.state(THIS).2.get(&merge.key()).cloned();
    let mut origin = recorded.unwrap_or_else(|| {
        // Nothing is known of earlier imports, so all that differs stays.
        let mut origin = NodeOrigin::default();
        origin.baseline.to_mut().extend(TOPIC, &source);
        origin
    });

    let withdrawn = origin.withdrawn.to_mut();
    for changed in origin.baseline.changed_slots(TOPIC, &here) {
        withdrawn.insert(changed, ());
    }

    let mut changes = origin.baseline.compare(TOPIC, [&here, &source], true);
    for change in changes
        .iter_mut()
        .filter(|it| it.verdict == Verdict::Follows)
    {
        let slot = slot(TOPIC, &change.key);
        let [old, new] = [change.here, change.source].map(rank);
        let gives_back = new > old && (old < 0 || withdrawn.contains_key(&slot));

        if merge.keeps_withdrawn && (gives_back || merge.is_outdated) {
            change.verdict = Verdict::Unconfirmed;
        } else if new < old {
            withdrawn.insert(slot, ());
        }
    }
    (changes, origin)
}

fn entries(node: &ServiceNode) -> Entries {
    let settings = node.config.iter().map(|(var, values)| {
        let value = values.concat();
        let model = MODELS
            .into_iter()
            .find(|it| var.ends_with("_model") && *it == value);
        (
            var.clone(),
            model.map_or_else(|| entry(checksum(&value), false, ""), right),
        )
    });
    let affiliations = node.affiliations.iter();
    let affiliations =
        affiliations.map(|(jid, it)| (format!("{AFFILIATION}{jid}"), right(it.as_str())));
    let subscriptions = node.subscribers.iter();
    let subscriptions =
        subscriptions.map(|jid| (format!("{SUBSCRIPTION}{jid}"), entry(0, false, "present")));

    settings.chain(affiliations).chain(subscriptions).collect()
}

/// Copies one entry from the source, or removes it.
fn follow(node: &mut ServiceNode, source: &ServiceNode, key: &str) {
    if let Some(jid) = key.strip_prefix(AFFILIATION) {
        let new = source.affiliations.get(jid).map(|it| (jid.to_owned(), *it));
        node.affiliations.remove(jid);
        node.affiliations.extend(new);
    } else if let Some(jid) = key.strip_prefix(SUBSCRIPTION) {
        node.subscribers.remove(jid);
        node.subscribers
            .extend(source.subscribers.get(jid).cloned());
    } else {
        let new = source.config.get(key).cloned().unwrap_or_default();
        node.config.insert(key.to_owned(), new);
    }
}

/// How much a value of XEP-0060 grants, compared with other values of its entry.
fn rank(value: Option<&str>) -> i8 {
    match value {
        Some("outcast") => -1,
        Some("member" | "subscribers") => 1,
        Some("publisher" | "open") => 2,
        Some("owner") => 3,
        _ => 0,
    }
}

const TOPIC: Topic = Topic::Settings;
const AFFILIATION: &str = "affiliation of ";
const SUBSCRIPTION: &str = "subscription of ";
/// The access models and the publish models.
const MODELS: [&str; 4] = ["whitelist", "publishers", "subscribers", "open"];
