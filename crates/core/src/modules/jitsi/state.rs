//! What is kept of conferences and participants. A conference is forgotten when its room ends.
//!
//! # Bounds
//! The polls, files and statistics of a room have [`CONTENT`], which grows with its participants,
//! so that one of them cannot take much. Once half of the module's budget is used they have
//! [`SMALL`], so that a few conferences cannot take the space of all others. What only moderators
//! add has bounds of its own, so that no participant can use its space up. The last quarter is a
//! reserve for conferences that have less than [`MINIMAL`] in all.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use aws_lc_rs::digest::{SHA256, digest};
use data_encoding::HEXLOWER;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::moderation::Moderation;
use super::polls::Poll;
use super::records::{OVERHEAD, Records, Tally};
use super::rules::Rules;
use super::speakers::Speaker;
use super::{Options, Site, THIS, conference};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::jid_map::JidMap;
use crate::module::Stored;
use crate::router::{
    Added, ConferenceClaims, Effects, Level, Merged, Party, Priority, Router, SessionId, Shared,
    checksum_numbers,
};

/// Bytes for a room, and for each of its participants.
const CONTENT: (u64, u64) = (256 << 10, 8 << 10);
const SMALL: (u64, u64) = (64 << 10, 1 << 10);
const MINIMAL: (u64, u64) = (2 << 10, 1 << 10);
/// The most characters of a display name that are kept or repeated.
const MAX_NAME_CHARS: usize = 100;

/// All conferences and breakout rooms.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Conferences {
    pub(super) site: Option<Shared<Site>>,
    pub(crate) rules: Merged<Rules>,
    /// Whether participants are known to log in with tokens. The settings of their domain are
    /// sealed.
    pub(super) has_tokens: Added<{ Level::TOKEN_MODERATORS.0 }, bool>,
    pub(super) options: Added<{ Level::JITSI_CHAT.0 }, Options>,
    /// The conference of each lobby and of each breakout room, also of one that is only reserved.
    pub(super) parents: Records<Jid>,
    /// Clones share the conferences until they change.
    map: JidMap<Arc<Conference>>,
    /// Sums that follow from the conferences.
    tally: Tally,
    due: BTreeSet<(u64, Jid)>,
}

/// A conference or a breakout room.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Conference {
    pub(super) head: Head,
    /// The names of its breakout rooms, by their JIDs.
    pub(super) breakouts: Records<String>,
    /// The sessions that have entered it, by their last nicks there or in a breakout room.
    pub(super) attendees: Records<SessionId>,
    /// Who may unmute, as `medium/nick`.
    pub(super) approved: Records<()>,
    /// Values in JSON.
    pub(super) metadata: Records<String>,
    /// The polls, by their numbers.
    pub(super) polls: Records<Poll>,
    /// The display names of voters, by `poll/answer/nick`.
    pub(super) votes: Records<Option<String>>,
    pub(super) speakers: Records<Speaker>,
    /// Objects in JSON, by their ids.
    pub(super) files: Records<String>,
}

/// The small values of a conference. Times are in milliseconds since 1970.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Head {
    pub(super) meeting_id: String,
    /// When the conference first had two occupants.
    pub(super) started: Option<u64>,
    pub(super) lobby: Option<Jid>,
    /// Whether the server has opened that lobby, for guests who came before any host.
    pub(super) awaits_host: bool,
    pub(super) had_host: bool,
    /// How many breakout rooms were ever added.
    pub(super) room_counter: u32,
    /// When the conference's participants are told of the breakout rooms next.
    pub(super) update_at: Option<u64>,
    /// The last nick that has been told, while others have not.
    pub(super) updated: Option<String>,
    /// Whether something has changed since the first of them was told.
    pub(super) is_outdated: bool,
    /// When the conference ends, unless somebody comes.
    pub(super) end_at: Option<u64>,
    /// The nick of the dominant speaker, and since when it is.
    pub(super) speaking: Option<(String, u64)>,
    /// The moderation, by media.
    pub(super) moderation: BTreeMap<String, Moderation>,
}

/// What is known of a client.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Participant {
    participant_state: Option<Box<ParticipantState>>,
    pub(crate) claims: Merged<ConferenceClaims>,
}

/// See [`Participant`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ParticipantState {
    /// The claim `sub` of its token, and whether that calls it a moderator.
    pub(super) token: Option<(String, bool)>,
    /// What the participant may do, by its token or as a moderator.
    pub(super) features: Option<BTreeMap<String, bool>>,
    /// Whether the participant's last own presence showed it as a moderator.
    pub(super) is_moderator: bool,
    /// Whether the participant's last own presence has made it a moderator, and is still being
    /// broadcast.
    pub(super) is_promoted: bool,
    /// The conference among whose attendees it is, and its nick there.
    pub(super) seat: Option<(Jid, String)>,
    /// Set while `features` are those that it has got as a moderator.
    pub(super) before_grant: Added<{ Level::FOCUS_REQUEST_FILTER.0 }, Option<OwnFeatures>>,
    /// Whether the participant's last own presence has ended its role as a moderator, and is still
    /// being broadcast.
    pub(super) is_demoted: Added<{ Level::JITSI_CHAT.0 }, bool>,
}

/// The features in the token of a participant, if it has any.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct OwnFeatures(pub(super) Option<BTreeMap<String, bool>>);

impl Conference {
    fn tally(&self, room: BareJid<'_>) -> Tally {
        let Self {
            head,
            breakouts,
            attendees,
            approved,
            metadata,
            polls,
            votes,
            speakers,
            files,
        } = self;
        let head = Tally::of(&(room.as_str(), head));
        let parts = [
            head,
            breakouts.tally,
            attendees.tally,
            approved.tally,
            metadata.tally,
            polls.tally,
            votes.tally,
            speakers.tally,
            files.tally,
        ];
        Tally {
            bytes: parts.iter().map(|it| it.bytes).sum::<u64>() + 8 * OVERHEAD,
            checksum: checksum_numbers(parts.map(|it| it.checksum)),
        }
    }

    fn due(&self) -> Option<u64> {
        self.head
            .update_at
            .into_iter()
            .chain(self.head.end_at)
            .min()
    }
}

impl Conferences {
    pub(super) fn get(&self, room: BareJid<'_>) -> Option<&Conference> {
        self.map.get(room).map(|it| &**it)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (BareJid<'_>, &Conference)> {
        self.map.iter().map(|(room, it)| (room, &**it))
    }

    /// Removes the site and all conferences. The rules have a command of their own.
    pub(super) fn remove_site(&mut self) {
        *self = Self {
            rules: self.rules,
            ..Self::default()
        };
    }

    /// The conference whose time comes first.
    pub(super) fn next_due(&self) -> Option<(u64, &Jid)> {
        self.due.first().map(|(time, room)| (*time, room))
    }

    /// Adds a conference whose room has none.
    pub(super) fn insert(&mut self, room: BareJid<'_>, conference: Arc<Conference>) {
        self.tally.add(conference.tally(room));
        self.due
            .extend(conference.due().map(|time| (time, room.to_jid())));
        self.map.insert(room, conference);
    }

    pub(super) fn remove(&mut self, room: BareJid<'_>) -> Option<Arc<Conference>> {
        let conference = self.map.remove(room)?;
        self.tally.subtract(conference.tally(room));
        if let Some(time) = conference.due() {
            self.due.remove(&(time, room.to_jid()));
        }
        Some(conference)
    }

    pub(super) fn change<T>(
        &mut self,
        room: BareJid<'_>,
        change: impl FnOnce(&mut Conference) -> T,
    ) -> Option<T> {
        let mut conference = self.remove(room)?;
        let done = change(Arc::make_mut(&mut conference));
        self.insert(room, conference);
        Some(done)
    }
}

impl Stored for Conferences {
    fn size(&self) -> u64 {
        self.tally.bytes + self.parents.bytes()
    }

    fn checksum(&self) -> u64 {
        let parts = |site| {
            checksum_numbers([
                Tally::of(site).checksum,
                self.parents.tally.checksum,
                self.tally.checksum,
            ])
        };
        // The default options must add nothing, so that the checksum of a state without them stays
        // as released.
        let options = match *self.options == Options::default() {
            true => 0,
            false => Tally::of(&*self.options).checksum,
        };
        self.site.as_ref().map_or(0, parts) ^ u64::from(*self.has_tokens) ^ options
    }
}

impl Serialize for Conferences {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let all: Vec<(&str, &Conference)> =
            self.iter().map(|(room, it)| (room.as_str(), it)).collect();
        (
            &self.site,
            &self.parents,
            all,
            &self.rules,
            self.has_tokens,
            &self.options,
        )
            .serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Conferences {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let (site, parents, all, rules, has_tokens, options): (
            _,
            _,
            Vec<(String, Conference)>,
            _,
            _,
            _,
        ) = Deserialize::deserialize(deserializer)?;
        let mut conferences = Self {
            site,
            rules,
            has_tokens,
            options,
            parents,
            ..Self::default()
        };
        for (room, conference) in all {
            let room = BareJid::of(&room).ok_or_else(|| serde::de::Error::custom("no room"))?;
            conferences.insert(room, Arc::new(conference));
        }
        Ok(conferences)
    }
}

impl Stored for Participant {
    fn size(&self) -> u64 {
        self.participant_state
            .as_ref()
            .map_or(0, |it| Tally::of(it).bytes)
    }

    fn checksum(&self) -> u64 {
        self.participant_state
            .as_ref()
            .map_or(0, |it| Tally::of(it).checksum)
    }
}

pub(super) fn participant_state(router: &Router, session: SessionId) -> Option<&ParticipantState> {
    router
        .session_state(THIS, session)?
        .participant_state
        .as_deref()
}

pub(super) fn change_participant_state<T>(
    cx: &mut Effects<'_>,
    session: SessionId,
    change: impl FnOnce(&mut ParticipantState) -> T,
) -> Option<T> {
    cx.change_session(THIS, session, |it| {
        change(it.participant_state.get_or_insert_default())
    })
}

/// Whether moderators may add something to a room: so many bytes, if that can be much.
pub(super) fn check_budget(
    cx: &Effects<'_>,
    room: BareJid<'_>,
    more: u64,
) -> Result<(), StanzaCondition> {
    let budget = cx.budget(THIS);
    if cx.level() >= Level::SHARES && budget.used + more > budget.limit / 4 * 3 {
        let bytes = conference(cx, room).map_or(0, |it| it.tally(room).bytes);
        check_share(cx, room, bytes + more, MINIMAL)?;
    }
    cx.claim(THIS, &Party::Server, 1, Priority::Conference)
}

/// Whether participants may add something to a room.
pub(super) fn check_space(cx: &Effects<'_>, room: BareJid<'_>) -> Result<(), StanzaCondition> {
    let budget = cx.budget(THIS);
    let share = if budget.used < budget.limit / 2 {
        CONTENT
    } else {
        SMALL
    };
    let content = |it: &Conference| {
        it.polls.bytes() + it.votes.bytes() + it.speakers.bytes() + it.files.bytes()
    };
    check_share(cx, room, conference(cx, room).map_or(0, content), share)?;
    check_budget(cx, room, 0)
}

fn check_share(
    cx: &Effects<'_>,
    room: BareJid<'_>,
    bytes: u64,
    (base, each): (u64, u64),
) -> Result<(), StanzaCondition> {
    let people = super::muc::find_room(cx, room).map_or(0, |it| it.occupants.len() as u64);
    match bytes < base + each * people {
        true => Ok(()),
        false => Err(cx.exceeds("The share of one conference in the budget `jitsi` is used up")),
    }
}

/// A UUID of version 4 that is the same on all nodes, and that nobody else can guess.
pub(super) fn uuid(cx: &mut Effects<'_>, site: &Site) -> String {
    let (index, offset) = cx.reserve(1);
    let hash = digest(
        &SHA256,
        format!("{} {}", site.salt, cx.stanza_id(index, offset)).as_bytes(),
    );
    let digits = HEXLOWER.encode(hash.as_ref());
    crate::stream::client::uuid(&digits)
}

/// The name that an occupant has chosen, cut to a length that any real one has.
pub(super) fn display_name(occupant: &super::Occupant) -> Option<String> {
    Some(
        occupant
            .display_name()?
            .chars()
            .take(MAX_NAME_CHARS)
            .collect(),
    )
}
