//! A room and its occupants. Has no side effects.

use super::extension::Admission;
use super::extras::Extras;
use super::history::{History, HistoryEntry};
use super::shared_nicks::Client;
use super::{Affiliation, Counted, Counts, MAX_OCCUPANTS, Occupants, Role, RoomSettings, Traits};
use crate::error::StanzaCondition;
use crate::jid::Jid;
use crate::router::{
    ChecksumHasher, ChecksumInput, Checksummed, Level, SessionId, checksum, checksum_numbers,
};
use crate::stanza::RoutedStanza;

/// A room opens with its default settings if its creator has not configured it within this time, in
/// milliseconds. Some clients never do.
pub(super) const LOCKED_MS: u64 = 60_000;
/// Admins and owners who may enter beyond the most occupants.
const RESERVED_OCCUPANTS: usize = 20;
/// The bytes that a room counts for in addition to its content.
const ROOM_OVERHEAD: u64 = 512;

/// A chat room.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Room {
    /// What owners can change.
    pub settings: RoomSettings,
    /// Whether the room's creator has not configured it yet. Only owners may enter until then
    /// (XEP-0045, 10.1), but see [`Self::is_locked`].
    pub locked: bool,
    /// When the room was created, in milliseconds since 1970.
    pub created: u64,
    /// The occupants by their nicks.
    pub occupants: Occupants,
    /// The affiliations by bare addresses. Owners of all rooms are not among them.
    pub affiliations: Counted<Affiliation>,
    /// The bare addresses for which nicks are reserved, by these nicks. Each has an affiliation.
    pub reserved_nicks: Counted<String>,
    pub(crate) subject: Option<HistoryEntry>,
    pub(crate) history: History,
    /// What another module has decided about it.
    pub traits: Traits,
    pub(crate) extras: Extras,
}

/// Somebody who is in a room. Of several clients that share the nick, `address`, `session` and
/// `presence` are those of the one that sent its presence last.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Occupant {
    /// The real address.
    pub address: Jid,
    /// The session of the client. `None` for an address at a bridge or at another server, whose
    /// sessions come and go.
    pub session: Option<SessionId>,
    /// What the occupant may do.
    pub role: Role,
    /// Whether the others were told of it. If not, its role is one whose presences they do not
    /// get.
    pub shown: bool,
    /// The occupant's last presence: from its address in the room, to nobody, without extended
    /// information.
    pub(crate) presence: Checksummed<RoutedStanza>,
    pub(crate) introduction: Introduction,
    /// The other clients that share the nick, in the order of their last presences.
    pub(crate) others: Vec<Client>,
}

/// What newcomers are told of an occupant.
///
/// Its two texts follow from the occupant, and exist only while they wait in a queue. Newcomers
/// share them by their positions. Otherwise a thousand occupants who enter at once would need a
/// million texts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Introduction {
    /// The position in the log of the text without the real address. The next position is that of
    /// the text with it.
    pub(crate) position: (u64, u32),
    /// The affiliation that everybody was told.
    pub(crate) affiliation: Affiliation,
}

impl Introduction {
    pub(crate) fn new(position: (u64, u32), affiliation: Affiliation) -> Self {
        Self {
            position,
            affiliation,
        }
    }

    /// The position in the log of the text with or without the real address.
    pub(super) fn position_of(&self, with_address: bool) -> (u64, u32) {
        let (index, offset) = self.position;
        (index, offset + u32::from(with_address))
    }
}

impl Occupant {
    /// The name by which it wants to be shown (XEP-0172).
    pub fn display_name(&self) -> Option<String> {
        let nick = self
            .presence
            .children()
            .find(|it| it.is("nick", crate::ns::NICK));
        nick.map(|it| it.text())
    }
}

impl Counts for Occupant {
    fn bytes(&self) -> usize {
        // The address is also in the index of all places.
        let bytes = |address: &Jid, presence: &RoutedStanza| {
            2 * address.as_str().len() + presence.bytes.len()
        };
        let others = self
            .others
            .iter()
            .map(|it| bytes(&it.address, &it.presence));
        bytes(&self.address, &self.presence) + others.sum::<usize>()
    }
}

impl Counts for Affiliation {
    fn bytes(&self) -> usize {
        0
    }
}

impl ChecksumInput for Occupant {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        let Self {
            address,
            session,
            role,
            shown,
            presence,
            introduction,
            others,
        } = self;
        hasher.bytes(address.as_str().as_bytes());
        session.unwrap_or(SessionId(0)).feed(hasher);
        hasher.number((*role as u64) << 1 | u64::from(*shown));
        hasher.number(presence.checksum());
        introduction.position.feed(hasher);
        introduction.affiliation.feed(hasher);
        others.iter().for_each(|client| client.feed(hasher));
    }
}

impl Room {
    /// Whether only owners may enter at the time `now`, in milliseconds since 1970.
    pub fn is_locked(&self, level: Level, now: u64) -> bool {
        self.locked
            && (level < Level::ROOM_LOCK_TIMEOUT || now < self.created.saturating_add(LOCKED_MS))
    }

    /// The bytes that the room counts for.
    pub(crate) fn bytes(&self) -> u64 {
        let subject = self.subject.as_ref().map_or(0, HistoryEntry::cost);
        let people =
            self.occupants.bytes() + self.affiliations.bytes() + self.reserved_nicks.bytes();
        self.settings.cost()
            + subject
            + people
            + self.history.bytes()
            + self.extras.bytes()
            + ROOM_OVERHEAD
    }

    /// Stands for the room in the digest.
    pub(crate) fn checksum(&self) -> u64 {
        let Self {
            settings,
            locked,
            created,
            occupants,
            affiliations,
            reserved_nicks,
            subject,
            history,
            traits,
            extras,
        } = self;
        let Traits {
            parent,
            isolated,
            pinned,
        } = traits;
        // Released digests know no traits, so the default adds nothing.
        let traits = parent.as_ref().map_or(0, |it| checksum(it.as_str()))
            ^ u64::from(*isolated)
            ^ u64::from(*pinned) << 1;
        checksum_numbers([
            checksum(settings) ^ traits ^ extras.checksum(),
            u64::from(*locked),
            *created,
            occupants.checksum(),
            affiliations.checksum(),
            reserved_nicks.checksum(),
            subject.as_ref().map_or(0, HistoryEntry::checksum),
            history.checksum(),
        ])
    }

    /// The nick that is reserved for a bare address.
    pub(super) fn nick_reserved_for(&self, address: &str) -> Option<&str> {
        let mut reserved = self.reserved_nicks.iter();
        let found = reserved.find(|(_, owner)| *owner == address);
        found.map(|(nick, _)| nick.as_str())
    }

    /// Whether a nick is reserved for somebody else.
    pub(super) fn keeps_nick_from(&self, nick: &str, address: &str) -> bool {
        let owner = self.reserved_nicks.get(nick);
        owner.is_some_and(|owner| owner != address)
    }

    /// Changes an affiliation. Without one, an address has no reserved nick either.
    pub(super) fn affiliate(&mut self, address: &str, new: Affiliation) {
        self.affiliations.remove(address);
        self.extras.follow(address, new);
        if new != Affiliation::None {
            self.affiliations.insert(address, new);
        }
        if new <= Affiliation::None {
            self.reserve("", address);
        }
    }

    /// Reserves a nick for a bare address in place of its former one. An empty nick reserves none.
    pub(super) fn reserve(&mut self, nick: &str, address: &str) {
        if let Some(old) = self.nick_reserved_for(address).map(str::to_owned) {
            self.reserved_nicks.remove(&old);
        }
        if !nick.is_empty() {
            self.reserved_nicks.insert(nick, address.to_owned());
        }
    }

    /// Whether somebody may enter who has this affiliation and says this password (XEP-0045, 7.2.5
    /// to 7.2.10).
    pub(super) fn admits(
        &self,
        affiliation: Affiliation,
        password: Option<&str>,
        admission: Admission,
    ) -> Result<(), StanzaCondition> {
        let settings = &self.settings;
        if affiliation == Affiliation::Outcast {
            return Err(StanzaCondition::Forbidden);
        }
        // A program that starts again before it has configured its room must get back in.
        if self.locked && affiliation < Affiliation::Owner {
            return Err(StanzaCondition::ItemNotFound);
        }
        if settings.members_only && affiliation.max(admission.affiliation) < Affiliation::Member {
            return Err(StanzaCondition::RegistrationRequired);
        }
        // An owner can read the password, so asking for it would only keep a program out that has
        // just started again.
        let known = settings.password.is_empty() || password == Some(&settings.password);
        if !known && !admission.without_password && affiliation < Affiliation::Owner {
            return Err(StanzaCondition::NotAuthorized);
        }
        Ok(())
    }

    /// Whether one more occupant of this affiliation fits into the room (XEP-0045, 7.2.9).
    pub(in crate::modules) fn has_place_for(&self, affiliation: Affiliation) -> bool {
        let max = self.settings.max_occupants.min(MAX_OCCUPANTS) as usize;
        let max = match affiliation >= Affiliation::Admin {
            true => max + RESERVED_OCCUPANTS,
            false => max,
        };
        self.occupants.len() < max
    }

    /// Whether an occupant gets the presence of another one, who has this affiliation and may be
    /// leaving.
    pub(super) fn shows_to(&self, recipient: Role, other: Affiliation, is_leaving: bool) -> bool {
        !self.traits.isolated
            || if other >= Affiliation::Admin {
                is_leaving
            } else {
                recipient == Role::Moderator
            }
    }

    /// Whether messages pass between two occupants.
    pub(in crate::modules) fn connects(&self, one: Role, other: Role) -> bool {
        !self.traits.isolated || one.max(other) == Role::Moderator
    }

    /// Whether an occupant sees the real addresses of others.
    pub(super) fn shows_addresses_to(&self, role: Role) -> bool {
        self.settings.shows_addresses || role == Role::Moderator
    }
}
