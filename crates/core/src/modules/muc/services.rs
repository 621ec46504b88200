//! Room services: the domains at which rooms are, and the rules that hold for all rooms at one of
//! them.
//!
//! One service may be the *default* one, which is the only one below level 5. Commands, snapshots
//! and the admin API name its rooms by their localparts, and all other rooms by their bare JIDs.

use serde::{Deserialize, Serialize};

use super::RoomSettings;
use super::state::Rooms;
use crate::jid::{BareJid, Jid};
use crate::module::Fact;
use crate::modules::{erasure, reach};
use crate::router::{Level, Router};

/// The most services beside the default one.
pub const MAX_SERVICES: usize = 256;

/// Where rooms are, and who may do what in all of them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomService {
    /// The domain of the rooms, such as `conference.example.test`.
    pub domain: String,
    /// Keeps others from computing real addresses out of occupant ids (XEP-0421).
    pub(super) salt: u128,
    /// The bare addresses, and the domains of users, that may create rooms. If there is none, all
    /// but remote users may.
    pub creators: Vec<String>,
    /// The bare addresses that own all rooms.
    pub owners: Vec<String>,
    /// Stored apart, since released snapshots and digests have no place for it.
    #[serde(skip)]
    pub policy: ServicePolicy,
    /// Whether new rooms have their archive turned off. It is stored apart too.
    #[serde(skip)]
    pub unarchived: bool,
}

/// The rules of a service that came with level 5.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServicePolicy {
    /// The settings of a new room.
    pub defaults: RoomSettings,
    /// Whether a new room is open at once, before its owner has configured it.
    pub unlocked: bool,
    /// The fields that owners cannot change, each without `muc#roomconfig_`.
    pub fixed: Vec<String>,
    /// The domains and bare addresses that may use the service. If there is none, everybody may.
    pub senders: Vec<String>,
    /// Further domains of the service, in which `*` stands for the label of a tenant:
    /// `conference.*.example.test`. Each tenant has rooms of its own.
    pub wildcard: Option<String>,
}

impl RoomService {
    /// A service with the default policy. `salt` must be random.
    pub fn new(domain: &str, salt: u128, creators: &[&str], owners: &[&str]) -> Self {
        let owned = |jids: &[&str]| jids.iter().map(|jid| (*jid).to_owned()).collect();
        Self {
            domain: domain.to_owned(),
            salt,
            creators: owned(creators),
            owners: owned(owners),
            policy: ServicePolicy::default(),
            unarchived: false,
        }
    }

    /// The tenant whose rooms are at this domain.
    pub fn tenant<'a>(&self, domain: &'a str) -> Option<&'a str> {
        let (before, after) = self.policy.wildcard.as_ref()?.split_once('*')?;
        let label = domain.strip_prefix(before)?.strip_suffix(after)?;
        (!label.is_empty() && !label.contains('.')).then_some(label)
    }

    /// The service's owners, creators and senders.
    pub(super) fn listed(&self) -> impl Iterator<Item = &String> {
        self.owners
            .iter()
            .chain(&self.creators)
            .chain(&self.policy.senders)
    }

    /// Whether owners cannot change this field, which is named without `muc#roomconfig_`.
    pub(super) fn fixes(&self, field: &str) -> bool {
        self.policy.fixed.iter().any(|it| it == field)
    }

    pub(in crate::modules) fn is_owner(&self, bare: &str) -> bool {
        self.owners.iter().any(|owner| owner == bare)
    }

    pub(super) fn may_create(&self, router: &Router, sender: &Jid) -> bool {
        let by_domain =
            router.level() >= Level::ROOM_CREATOR_DOMAINS && router.is_local(sender.domain());
        let names = |it: &String| it == sender.bare_str() || by_domain && it == sender.domain();
        let is_named = self.creators.iter().any(names) || self.is_owner(sender.bare_str());
        (self.creators.is_empty() || is_named) && !router.is_remote(sender.domain())
    }

    pub(in crate::modules) fn admits(&self, sender: &Jid) -> bool {
        let senders = &self.policy.senders;
        senders.is_empty()
            || senders
                .iter()
                .any(|it| it == sender.domain() || it == sender.bare_str())
            || self.is_owner(sender.bare_str())
    }
}

/// The service that a domain lists in service discovery if it has none of its own. Without one,
/// clients cannot create rooms.
///
/// That is a service that names the domain in its senders or creators, or else the default one or
/// one of the first domain.
pub(super) fn shared_service<'a>(router: &'a Router, domain: &str) -> Option<&'a RoomService> {
    let all = || {
        let all = router.room_services();
        all.filter(|it| !erasure::is_suspended(router, &it.domain))
    };
    if router.level() < Level::SHARED_ROOM_SERVICE
        || all().any(|it| router.domain_above(&it.domain) == domain)
    {
        return None;
    }
    let names = |list: &[String]| list.iter().any(|it| it == domain);
    let usable = || {
        all()
            .filter(|it| it.policy.senders.is_empty() || names(&it.policy.senders))
            .filter(|it| !router.holds(Fact::Conferences(&it.domain)))
            .filter(|it| !reach::crosses(router, domain, &it.domain))
    };
    let is_common = |it: &&RoomService| {
        router.room_service() == Some(*it) || router.domain_above(&it.domain) == router.domain()
    };
    let named = usable().find(|it| names(&it.policy.senders) || names(&it.creators));
    named.or_else(|| usable().find(is_common))
}

impl Rooms {
    /// All services, beginning with the default one.
    pub(super) fn services(&self) -> impl Iterator<Item = &RoomService> {
        self.service.iter().chain(self.further.values())
    }

    /// The service that has this domain, also for a tenant.
    pub(super) fn service_at(&self, domain: &str) -> Option<&RoomService> {
        let default = self.service.as_ref().filter(|it| it.domain == domain);
        let of_tenant = || self.services().find(|it| it.tenant(domain).is_some());
        default
            .or_else(|| self.further.get(domain))
            .or_else(of_tenant)
    }

    /// Whether rooms are at this domain.
    pub(super) fn serves(&self, domain: &str) -> bool {
        self.service_at(domain).is_some()
    }

    /// The domain of the default service.
    pub(super) fn domain(&self) -> Option<&str> {
        self.service.as_ref().map(|service| service.domain.as_str())
    }

    /// The name of a room: see the module documentation.
    pub(super) fn name_of<'a>(&self, room: BareJid<'a>) -> &'a str {
        if self.domain() == Some(room.domain()) {
            room.local()
        } else {
            room.as_str()
        }
    }

    /// The JID of the room with this name.
    pub(super) fn jid_named(&self, name: &str) -> Option<Jid> {
        match BareJid::of(name) {
            Some(room) => (room.as_str() == name && self.serves(room.domain()))
                .then(|| Jid::from_normalized(name).ok())?,
            None => Jid::from_normalized(&format!("{name}@{}", self.domain()?)).ok(),
        }
    }

    /// Whether a bare address owns all rooms of this room's service.
    pub(super) fn owns_all(&self, room: BareJid<'_>, address: &str) -> bool {
        self.service_at(room.domain())
            .is_some_and(|it| it.is_owner(address))
    }
}
