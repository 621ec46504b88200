//! Keeps removed users off the lists of room services while the spec still names them. Pure.
//!
//! The members take a removed user off the owners, creators and senders. If the operator put the
//! address back, the next user of that name would get these rights. So the address stays withdrawn
//! until it leaves the lists of its service in the spec. Adding it again is then a new decision.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use xmpp_node_api::admin::Request;
use xmpp_protocol::jid::Jid;

use super::domains::jitsi_request;
use super::erasure::some_of;
use crate::crd::XmppClusterSpec;
use crate::keyring::Secrets;
use crate::model::Problem;

/// Keeps a list of creators or senders from becoming empty, which would admit everybody.
const NOBODY: &str = "nobody.invalid";
/// The maximum number of services that are remembered after they have left the spec.
const MAX_FORMER_SERVICES: usize = 64;

/// The addresses of users that the spec lists, by the domain of the room service.
pub type Listed = BTreeMap<String, BTreeSet<String>>;

/// What has become of the listed users, by service and address.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Grants(pub BTreeMap<String, BTreeMap<String, Grant>>);

/// The state of one listed user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Grant {
    /// The service was seen to list the user.
    InForce,
    /// The user was removed or renamed.
    Withdrawn,
}

/// Stands for the publish-subscribe service among the room services. No domain has this name.
pub const PUBSUB: &str = "pubsub.*";

/// The users whom the spec lists.
pub fn listed(spec: &XmppClusterSpec, secrets: &Secrets) -> Listed {
    let users = |lists: &[&Vec<String>]| -> BTreeSet<String> {
        let all = lists.iter().copied().flatten();
        all.filter(|it| it.contains('@'))
            .map(|it| normal(it))
            .collect()
    };

    let mut listed = Listed::new();
    for it in &spec.room_services {
        listed.insert(
            it.domain.clone(),
            users(&[&it.owners, &it.creators, &it.senders]),
        );
    }
    if let Some(it) = spec.rooms.as_ref().filter(|it| it.enabled) {
        listed.insert(it.domain_in(spec), users(&[&it.owners, &it.creators]));
    }
    if let Some(creators) = spec.pubsub_creators() {
        listed.insert(PUBSUB.to_owned(), users(&[creators]));
    }
    if let Some(Ok((Request::SetJitsi(it), _))) =
        spec.jitsi.as_ref().map(|it| jitsi_request(it, secrets))
    {
        listed.insert(it.domains().muc, users(&[&it.admins]));
    }
    listed
}

impl Grants {
    /// The state of a user in a service.
    pub fn get(&self, service: &str, user: &str) -> Option<Grant> {
        self.0.get(service)?.get(user).copied()
    }

    /// Sets the state of a user in a service.
    pub fn set(&mut self, service: &str, user: &str, grant: Grant) {
        let users = self.0.entry(service.to_owned()).or_default();
        users.insert(user.to_owned(), grant);
    }

    /// Forgets the users whom the spec no longer lists. A service that has left the spec keeps its
    /// withdrawals, since the edit may be reverted.
    pub fn follow(&mut self, listed: &Listed) {
        let mut former = 0;
        self.0.retain(|service, users| {
            match listed.get(service) {
                Some(listed) => users.retain(|it, _| listed.contains(it)),
                None => {
                    users.retain(|_, it| *it == Grant::Withdrawn && former < MAX_FORMER_SERVICES);
                    former += usize::from(!users.is_empty());
                }
            }
            !users.is_empty()
        });
    }

    /// Takes the withdrawn users out of the request for `field`, and names them.
    pub fn withhold_from(&self, field: &str, request: &mut Request) -> Option<Problem> {
        match request {
            Request::PutRoomService(it) => self.withhold(
                field,
                &it.domain,
                &mut it.owners,
                [&mut it.creators, &mut it.senders],
            ),
            Request::SetJitsi(it) => self.withhold(field, &it.domains().muc, &mut it.admins, []),
            _ => None,
        }
    }

    /// Takes the withdrawn users off the lists of a service, and names them.
    pub fn withhold<const N: usize>(
        &self,
        field: &str,
        service: &str,
        owners: &mut Vec<String>,
        restrictions: [&mut Vec<String>; N],
    ) -> Option<Problem> {
        let is_withdrawn =
            |it: &mut String| self.get(service, &normal(it)) == Some(Grant::Withdrawn);
        let mut users: BTreeSet<String> = owners.extract_if(.., is_withdrawn).collect();
        for list in restrictions.into_iter().filter(|it| !it.is_empty()) {
            users.extend(list.extract_if(.., is_withdrawn));
            if list.is_empty() {
                list.push(NOBODY.to_owned());
            }
        }

        (!users.is_empty()).then(|| {
            let message = format!(
                "{field}: these users were removed or renamed, so their addresses get no rights: {}. \
                 Delete them from the spec; an empty list of creators or senders admits everybody. \
                 For a new user of the same name, add the address again after that user exists",
                some_of(users.iter().cloned(), users.len())
            );
            Problem::new("RemovedUserListed", message)
        })
    }
}

pub(super) fn normal(address: &str) -> String {
    Jid::parse(address).map_or_else(|_| address.to_owned(), |it| it.to_string())
}
