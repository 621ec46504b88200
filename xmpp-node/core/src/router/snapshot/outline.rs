//! The state without the text of queued stanzas, as all versions of the snapshot since 5 contain it.
//!
//! Every later build reads these bytes, so neither the types below nor those of their fields may
//! change. A test compares the bytes with stored ones. If the state gets a new field, the new
//! version gets an outline of its own, and this module keeps the present form of each type that
//! changes.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::jid::Jid;
use crate::router::bridges::shared::SharedSession;
use crate::router::sessions::item::ItemHead;
use crate::router::{
    Availability, Bridge, ChecksummedMap, Contact, CounterBase, Ledger, Limits, Newcomer,
    NodeRecord, NodeRun, Router, SealedSecret, Session, SessionId, User, Version,
};

/// The state without the text of queued stanzas.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Outline {
    pub(super) cluster: String,
    pub(super) domain: String,
    pub(super) limits: Limits,
    pub(super) configuration_generation: u64,
    pub(super) nodes: BTreeMap<u64, NodeRecord>,
    pub(super) removed_nodes: Vec<NodeRun>,
    pub(super) bridges: BTreeMap<String, Bridge>,
    pub(super) sessions: Vec<(SessionId, SessionOutline)>,
    pub(super) users: Vec<(String, UserOutline)>,
    pub(super) removed_generation: u32,
    pub(super) ledger: Ledger,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct SessionOutline {
    pub(super) name: Jid,
    pub(super) managed: bool,
    pub(super) counter_base: CounterBase,
    pub(super) epoch: u32,
    pub(super) attached: Option<NodeRun>,
    pub(super) stream: u64,
    pub(super) since: u64,
    pub(super) accepted: u64,
    pub(super) confirmed: u64,
    pub(super) carried: u64,
    pub(super) newcomer: Option<Newcomer>,
    pub(super) unconfirmed: bool,
    pub(super) availability: Option<Availability>,
    /// The length of the start tag, and all bytes.
    pub(super) presence: Option<(u32, Vec<u8>)>,
    pub(super) directed: ChecksummedMap<String, ()>,
    pub(super) interested: bool,
    pub(super) shared: Option<Box<SharedSession>>,
    pub(super) items: Vec<ItemHead>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct UserOutline {
    pub(super) credentials: SealedSecret,
    pub(super) sessions: ChecksummedMap<String, SessionId>,
    pub(super) offline: Vec<ItemHead>,
    pub(super) roster: BTreeMap<String, Contact>,
    pub(super) version: Version,
    pub(super) last_removal: Version,
}

impl Outline {
    pub(super) fn new(router: &Router) -> Self {
        let session = |(id, session): (&SessionId, &Session)| {
            let outline = SessionOutline {
                name: session.name.clone(),
                managed: session.managed,
                counter_base: session.counter_base,
                epoch: session.epoch,
                attached: session.attached,
                stream: session.stream,
                since: session.since,
                accepted: session.accepted,
                confirmed: session.queue.confirmed(),
                carried: session.carried,
                newcomer: session.newcomer,
                unconfirmed: session.unconfirmed,
                availability: session.availability,
                presence: session
                    .presence
                    .as_ref()
                    .map(|presence| (presence.tag_len, presence.bytes.to_vec())),
                directed: session.directed.clone(),
                interested: session.interested,
                shared: session.shared.clone(),
                items: session.queue.items().map(ItemHead::new).collect(),
            };
            (*id, outline)
        };
        let user = |(name, user): (&String, &User)| {
            let outline = UserOutline {
                credentials: (*user.credentials).clone(),
                sessions: user.sessions.clone(),
                offline: user.offline.items().map(ItemHead::new).collect(),
                roster: (*user.roster).clone(),
                version: user.version,
                last_removal: user.last_removal,
            };
            (name.clone(), outline)
        };
        let bridge = |(domain, bridge): (&String, &Bridge)| (domain.clone(), bridge.outline());
        Self {
            cluster: router.cluster.clone(),
            domain: router.domain.clone(),
            limits: router.limits,
            configuration_generation: router.configuration_generation,
            nodes: router.nodes.clone(),
            removed_nodes: router.removed_nodes.clone(),
            bridges: router.bridges.iter().map(bridge).collect(),
            sessions: router.sessions.iter().map(session).collect(),
            users: router.users.iter().map(user).collect(),
            removed_generation: router.removed_generation,
            ledger: router.ledger,
        }
    }
}
