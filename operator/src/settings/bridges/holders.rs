//! Decides who holds each bridge name: `spec.bridges`, or a namespace by a *claim*, which is an
//! `XmppBridge`. Pure.
//!
//! 1. Only allowed namespaces hold names, and an assigned name goes only to its namespace.
//! 2. A name that is or was in `spec.bridges`, or that the cluster uses, needs an assignment.
//! 3. A holder keeps its name. After its claim has gone, it does so for the grace period.
//! 4. A free name goes to the oldest claim.
//!
//! A new holder gets neither the secret nor the queue of the previous one. The only exception is
//! the move from `spec.bridges` to the first assigned namespace.

mod restore;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::reserved::Reserved;
use crate::crd::{DeletionPolicy, SecretKeyRef, XmppBridge, XmppClusterSpec};
use crate::model::Problem;
use crate::model::grace::Grace;

/// The operator's record of the names. It has no secrets.
#[derive(Serialize, Deserialize, Clone, Debug, Default, PartialEq)]
#[serde(rename_all = "camelCase", default)]
pub struct Holders {
    /// The holder of each name.
    pub names: BTreeMap<String, Holder>,
    /// A namespace has held a name, so a bridge without a holder may have that namespace's secret.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub had_claims: bool,
    /// The bridges of a backup without this record, until their names are granted.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub unknown: BTreeSet<String>,
}

/// Who holds a name.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, Clone, Debug, Default, PartialEq)]
#[serde(rename_all = "camelCase", default)]
pub struct Holder {
    /// The namespace; `None` for `spec.bridges`.
    pub namespace: Option<String>,
    /// Since when the holder has not used the name.
    pub unused_since: Option<Time>,
    /// Since when the claim has been expected to return after a restore.
    awaited_since: Option<Time>,
    /// The last generation of the bridge's secret that was seen to be the holder's, if any.
    pub generation: Option<u64>,
    /// The claim's deletion policy is `Delete`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    ends_with_claim: bool,
    /// The name is or was in `spec.bridges`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    of_spec: bool,
    /// The `secretRef` that it last had there.
    pub secret_ref: Option<SecretKeyRef>,
    /// The namespace that has been given the secret from `spec.bridges`.
    pub moved_to: Option<String>,
    /// The secret from `spec.bridges` has yet to be written to the namespace `moved_to`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_moving: bool,
    /// The namespace `moved_to` has got its Secret since the last revocation, so a repeated move
    /// keeps it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_moved: bool,
}

/// The claims to a cluster's names.
#[derive(Debug, Default)]
pub struct Claims {
    /// The `XmppBridge`s that refer to the cluster.
    pub all: Vec<XmppBridge>,
    /// Allowed namespaces whose claims are unknown. Their bridges stay as they are.
    pub unreadable: BTreeSet<String>,
}

/// What becomes of the claims.
#[derive(Debug, Default)]
pub struct Decision<'a> {
    /// Claims that hold their names.
    pub granted: Vec<&'a XmppBridge>,
    /// Claims that do not get their names, each with the reason.
    pub refused: Vec<(&'a XmppBridge, Problem)>,
}

impl Holders {
    /// Records that a name is or was in `spec.bridges`, unless it has a holder.
    pub fn add_of_spec(&mut self, name: &str) {
        let holder = Holder {
            of_spec: true,
            generation: (!self.had_claims).then_some(0),
            ..Holder::default()
        };
        self.names.entry(name.to_owned()).or_insert(holder);
    }

    /// Brings the record up to date, and decides each claim.
    pub fn decide<'a>(
        &mut self,
        spec: &XmppClusterSpec,
        claims: &'a Claims,
        now: Timestamp,
    ) -> Decision<'a> {
        self.release(spec, claims, now);
        self.follow_spec(spec, now);

        let mut oldest_first: Vec<&XmppBridge> = claims.all.iter().collect();
        oldest_first.sort_by_key(|&it| {
            let created = it.metadata.creation_timestamp.as_ref();
            (created.map(|time| time.0), it.key())
        });

        let mut decision = Decision::default();
        let reserved = Reserved::of(spec);
        for claim in oldest_first {
            let refusal = self.refusal(spec, &reserved, claim);
            match refusal.or_else(|| self.contested(spec, claims, claim)) {
                Some(refusal) => decision.refused.push((claim, refusal)),
                None => {
                    self.grant(claim);
                    decision.granted.push(claim);
                }
            }
        }
        decision
    }

    /// Marks the names that namespaces no longer use, and frees those whose time is over.
    fn release(&mut self, spec: &XmppClusterSpec, claims: &Claims, now: Timestamp) {
        let claimed: BTreeSet<_> = claims.all.iter().map(XmppBridge::key).collect();
        self.names.retain(|name, holder| {
            if holder.keeps_waiting(name, spec, now) {
                return true;
            }
            let Some(namespace) = holder.namespace.as_deref() else {
                return true;
            };

            let assignee = spec.assignee(name);
            let may_hold = spec.allows_bridges_of(namespace)
                && assignee.map_or(!holder.of_spec, |it| it == namespace);
            if may_hold && claimed.contains(&(namespace, name.as_str())) {
                holder.unused_since = None;
                return true;
            }
            if may_hold && claims.unreadable.contains(namespace) {
                return true;
            }

            let since = holder.unused_since.get_or_insert(Time(now)).0;
            let is_given_up = may_hold && holder.ends_with_claim;
            holder.of_spec || !(is_given_up || Grace::of(spec).has_ended(since, now))
        });
    }

    /// Gives `spec.bridges` the names that it lists, unless a namespace uses them.
    fn follow_spec(&mut self, spec: &XmppClusterSpec, now: Timestamp) {
        for bridge in &spec.bridges {
            self.add_of_spec(&bridge.name);
        }

        for (name, holder) in &mut self.names {
            let listed = spec.bridges.iter().find(|it| it.name == *name);
            if let Some(listed) = listed {
                holder.secret_ref.clone_from(&listed.secret_ref);
            }
            if holder.namespace.is_some() {
                if holder.unused_since.is_none() || listed.is_none() {
                    continue;
                }
                holder.namespace = None;
                holder.generation = None;
                holder.of_spec = true;
                holder.is_moving = false;
            }

            if listed.is_some() {
                holder.unused_since = None;
            } else {
                holder.unused_since.get_or_insert(Time(now));
            }
        }

        let former = self.names.iter().filter(|(_, it)| it.of_spec);
        let former =
            former.filter_map(|(name, it)| Some((it.unused_since.as_ref()?.0, name.clone())));
        let former: BTreeSet<_> = former.collect();
        for (_, name) in former.iter().rev().skip(MAX_FORMER_NAMES) {
            self.names.remove(name);
        }
    }

    fn refusal(
        &self,
        spec: &XmppClusterSpec,
        reserved: &Reserved,
        claim: &XmppBridge,
    ) -> Option<Problem> {
        let (namespace, name) = claim.key();
        if !spec.allows_bridges_of(namespace) {
            let message = format!(
                "the XmppCluster accepts no bridges from namespace {namespace}: ask its owner to \
                 add the namespace to spec.bridgeResources.allowedNamespaces, or to select it with \
                 spec.bridgeResources.namespaceSelector"
            );
            return Some(Problem::new("NamespaceNotAllowed", message));
        }

        let (reason, why) = match (spec.assignee(name), self.names.get(name)) {
            (Some(assignee), _) if assignee == namespace => return None,
            (Some(other), _) => (RESERVED, format!("is assigned to namespace {other}")),
            (None, Some(holder)) => match holder.namespace.as_deref().filter(|_| !holder.of_spec) {
                None => (
                    RESERVED,
                    "is or was in the XmppCluster's spec.bridges".to_owned(),
                ),
                Some(other) if other == namespace => return None,
                Some(other) if holder.unused_since.is_none() => (
                    "NameTaken",
                    format!("was claimed first by namespace {other}"),
                ),
                Some(other) => (
                    "NameTaken",
                    format!("is kept for namespace {other} until the grace period ends"),
                ),
            },
            (None, None) if reserved.contains(name) => (
                RESERVED,
                "belongs to a service of the cluster, or occurs in its settings".to_owned(),
            ),
            (None, None) => return self.over_quota(namespace),
        };

        let message = format!(
            "the name {name} {why}: choose another name, or ask the cluster's owner to assign it to \
             namespace {namespace} in spec.bridgeResources.assignments"
        );
        Some(Problem::new(reason, message))
    }

    fn over_quota(&self, namespace: &str) -> Option<Problem> {
        let actual = || self.names.values().filter_map(|it| it.namespace.as_deref());
        let what = if actual().filter(|it| *it == namespace).count() >= MAX_PER_NAMESPACE {
            format!("namespace {namespace} holds {MAX_PER_NAMESPACE}")
        } else if actual().count() >= MAX_PER_CLUSTER {
            format!("all namespaces together hold {MAX_PER_CLUSTER}")
        } else {
            return None;
        };

        let message = format!(
            "{what} bridge names, including those kept for the grace period: delete an XmppBridge \
             with deletionPolicy Delete, or ask the cluster's owner to assign the name in \
             spec.bridgeResources.assignments"
        );
        Some(Problem::new("TooManyBridges", message))
    }

    fn grant(&mut self, claim: &XmppBridge) {
        let (namespace, name) = claim.key();
        self.had_claims = true;
        self.unknown.remove(name);
        let holder = self.names.entry(name.to_owned()).or_default();
        holder.unused_since = None;
        holder.awaited_since = None;
        holder.ends_with_claim = claim.spec.deletion_policy == DeletionPolicy::Delete;
        if holder.namespace.as_deref() == Some(namespace) {
            return;
        }

        // A secret that one namespace has seen never goes to a second one.
        let is_first = holder.moved_to.as_deref().is_none_or(|it| it == namespace);
        holder.is_moving = holder.of_spec && holder.namespace.is_none() && is_first;
        holder.namespace = Some(namespace.to_owned());
        if holder.is_moving {
            holder.moved_to = Some(namespace.to_owned());
        } else {
            holder.generation = None;
        }
    }
}

const RESERVED: &str = "NameReserved";
/// Names from which a namespace needs assignments, so that it cannot use up those of the cluster.
const MAX_PER_NAMESPACE: usize = 64;
/// The most names that all namespaces together can hold without assignments. The record and the
/// status must stay below 1 MiB.
const MAX_PER_CLUSTER: usize = 512;
/// Most names that are remembered after they have left `spec.bridges`.
const MAX_FORMER_NAMES: usize = 1024;
