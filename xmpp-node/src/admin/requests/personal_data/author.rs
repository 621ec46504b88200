//! Decides which messages of a room one person has written. Has no side effects.

use std::collections::BTreeSet;

use xmpp_core::jid::{BareJid, Jid};
use xmpp_core::modules::archive::{self, References};
use xmpp_core::modules::incarnation::{self, FormerName};
use xmpp_core::modules::muc;
use xmpp_core::modules::store::Row;
use xmpp_core::router::Router;

use crate::node::messages::bare;

/// An account, and never a later or earlier holder of its name.
pub(super) enum Author {
    Present(Jid),
    Removed(Vec<FormerName>),
}

/// The occupant ids of an author in one room.
#[derive(Default)]
pub(super) struct OccupantIds {
    certain: Vec<String>,
    /// For each name of a removed user, those that count only while the user had it.
    guessed: Vec<BTreeSet<String>>,
}

impl Author {
    pub(super) fn ids(&self, router: &Router, room: BareJid<'_>) -> OccupantIds {
        let id = |name: &FormerName, number| muc::occupant_id_of(router, room, &name.jid, number);
        match self {
            Self::Present(user) => {
                let mut certain = muc::occupant_ids(router, room, user.as_str());

                // An import may precede the account, as that of a directory's user. Its messages
                // then belong to the first holder of the name.
                if user.entity().is_some_and(|it| !router.had_former_user(it)) {
                    let absent = incarnation::ABSENT;
                    certain.push(muc::occupant_id_of(router, room, user.as_str(), absent));
                }
                OccupantIds {
                    certain,
                    guessed: Vec::new(),
                }
            }
            Self::Removed(names) => {
                let guessed = |it: &FormerName| it.guesses.iter().map(|at| id(it, *at)).collect();
                OccupantIds {
                    certain: names
                        .iter()
                        .filter_map(|it| Some(id(it, it.incarnation?)))
                        .collect(),
                    guessed: names.iter().map(guessed).collect(),
                }
            }
        }
    }

    /// Whether an occupant id stands for this author at the time in the id of a row.
    pub(super) fn has_id(&self, ids: &OccupantIds, id: Option<&String>, time: u64) -> bool {
        let names = match self {
            Self::Present(_) => &[][..],
            Self::Removed(names) => names,
        };
        let mut guessed = names.iter().zip(&ids.guessed);
        id.is_some_and(|id| {
            ids.certain.contains(id)
                || guessed.any(|(name, ids)| name.times.contains(&time) && ids.contains(id))
        })
    }

    /// Whether the real JID in a row stands for this author. Imported messages in rooms that show
    /// addresses have nothing else.
    pub(super) fn has_address(&self, router: &Router, message: &References, row: &Row) -> bool {
        let Some(jid) = message.real_jid.as_deref().map(bare) else {
            return false;
        };
        let user = match self {
            Self::Present(user) => user.as_str(),
            Self::Removed(names) => {
                // Without the time of the removal, the row may be one of the present holder.
                let is_ambiguous =
                    |it: &FormerName| *it.times.end() == u64::MAX && router.user(jid).is_some();
                return names.iter().any(|it| {
                    it.jid == jid && it.times.contains(&row.id.time) && !is_ambiguous(it)
                });
            }
        };

        let may_be_other = match jid == user {
            true => BareJid::of(jid).is_some_and(|it| router.had_former_user(it)),
            // A message with a foreign id is imported, so it has nothing but its address.
            false => router.may_have_reused(user, jid) && archive::id_of(row) == row.id.to_string(),
        };
        router.present_jid(jid, row.id.time) == user && !may_be_other
    }
}

/// Whether an occupant has written a message, and nothing tells who that was.
pub(super) fn is_unknown(message: &References, row: &Row) -> bool {
    let has_own_id = message
        .occupant_id
        .as_deref()
        .is_some_and(muc::is_own_occupant_id);
    row.peer.contains('/') && message.real_jid.is_none() && !has_own_id
}
