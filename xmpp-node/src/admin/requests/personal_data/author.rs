//! Decides which messages one person has written.

use std::collections::BTreeSet;

use memchr::memmem;
use xmpp_core::jid::{BareJid, Jid};
use xmpp_core::modules::archive::{self, References};
use xmpp_core::modules::incarnation::{self, FormerName};
use xmpp_core::modules::muc;
use xmpp_core::modules::store::Row;
use xmpp_core::router::Router;
use xmpp_node_api::admin::AdminError;

use crate::admin::requests::rooms::normalised;
use crate::admin::requests::state::Reader;
use crate::admin::requests::users::lists::show_user;
use crate::auth::domains::address;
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

impl OccupantIds {
    /// Whether a text may contain one of them.
    pub(super) fn may_be_in(&self, text: &[u8]) -> bool {
        let is_in = |id: &String| memmem::find(text, id.as_bytes()).is_some();
        !self.guessed.is_empty() || self.certain.iter().any(is_in)
    }
}

impl Author {
    pub(super) fn present(&self) -> Option<BareJid<'_>> {
        match self {
            Self::Present(user) => user.entity(),
            Self::Removed(_) => None,
        }
    }

    /// All bare JIDs that the author has had.
    pub(super) fn names<'a>(&'a self, router: &'a Router) -> Vec<&'a str> {
        match self {
            Self::Present(user) => {
                let mut names = router.former_jids(user.as_str());
                names.push(user.as_str());
                names
            }
            Self::Removed(names) => names.iter().map(|it| it.jid.as_str()).collect(),
        }
    }

    /// Whether the author had a bare JID at the time in the id of a row.
    pub(super) fn had_name(&self, router: &Router, jid: &str, time: u64) -> bool {
        match self {
            Self::Present(user) => router.author_jid(jid, time) == Some(user.as_str()),
            Self::Removed(names) => {
                // Without the time of the removal, the row may be one of the present holder.
                let is_ambiguous =
                    |it: &FormerName| *it.times.end() == u64::MAX && router.user(jid).is_some();
                let mut names = names.iter().filter(|it| !is_ambiguous(it));
                names.any(|it| it.jid == jid && it.times.contains(&time))
            }
        }
    }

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
            Self::Removed(_) => return self.had_name(router, jid, row.id.time),
        };

        let may_be_other = match jid == user {
            true => BareJid::of(jid).is_some_and(|it| router.had_former_user(it)),
            // A message with a foreign id is imported, so it has nothing but its address.
            false => router.may_have_reused(user, jid) && archive::id_of(row) == row.id.to_string(),
        };
        router.present_jid(jid, row.id.time) == user && !may_be_other
    }
}

/// The user whom a request names, and the number of other, removed holders of the name.
pub(super) async fn named_author(
    state: &Reader,
    name: &str,
    former: Option<u32>,
) -> Result<(Author, usize), AdminError> {
    let jid = normalised("name", &address(name, state.first_domain()))?;
    let present = show_user(state, name).await;

    let router = state.router();
    let removed = incarnation::removed_holders(&router, jid.as_str());
    let skipped = match (former, present) {
        (Some(_), Ok(_)) if removed == 0 => {
            let text = format!("former: {jid} exists, and no user of this name was removed");
            return Err(AdminError::invalid(text).with_fix("omit it to select the present user"));
        }
        (Some(former), _) => former.checked_sub(1),
        (None, Ok(_)) => return Ok((Author::Present(jid), removed)),
        (None, Err(error)) if removed == 0 => return Err(error),
        (None, Err(_)) => Some(0),
    };

    let names =
        skipped.and_then(|it| incarnation::former_names(&router, jid.as_str(), it as usize));
    let names = names.ok_or_else(|| {
        let text = format!(
            "former: must be from 1 to {}, the number of removed users of this name",
            removed.max(1)
        );
        AdminError::invalid(text)
    })?;
    Ok((Author::Removed(names), removed.saturating_sub(1)))
}
