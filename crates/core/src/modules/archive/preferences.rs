//! With whom a user's conversations are archived (XEP-0441).
//!
//! Bound: [`MAX_JIDS`] exceptions.

use serde::{Deserialize, Serialize};

use super::{MAM, OVERHEAD, THIS, read_jid};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::module::Renames;
use crate::modules::roster;
use crate::router::{ChecksummedMap, Effects, Router, checksum_numbers};
use crate::stanza::RoutedStanza;
use crate::tag::Child;
use crate::xml::{Xml, element};

const MAX_JIDS: usize = 1000;
const DEFAULTS: [(&str, Rule); 3] = [
    ("always", Rule::Always),
    ("never", Rule::Never),
    ("roster", Rule::Roster),
];
/// The lists of exceptions, and the value that stands for each.
const LISTS: [(&str, u32); 2] = [("always", 1), ("never", 0)];

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
enum Rule {
    #[default]
    Always,
    Never,
    Roster,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Preferences {
    default: Rule,
    exceptions: ChecksummedMap<String, u32>,
    bytes: u64,
}

impl Preferences {
    pub(super) fn size(&self) -> u64 {
        OVERHEAD + self.bytes
    }

    pub(super) fn checksum(&self) -> u64 {
        checksum_numbers([self.default as u64, self.exceptions.checksum()])
    }

    pub(super) fn read(prefs: &Child<'_>) -> Result<Self, StanzaCondition> {
        let default = DEFAULTS
            .into_iter()
            .find(|(name, _)| prefs.value("default").as_deref() == Some(name));
        let mut new = Self {
            default: default.ok_or(StanzaCondition::BadRequest)?.1,
            ..Self::default()
        };
        for (name, value) in LISTS {
            for jid in prefs.child(name).iter().flat_map(|it| it.children()) {
                let jid = read_jid(jid.text().trim_ascii())?.to_string();
                new.bytes += OVERHEAD + jid.len() as u64;
                new.exceptions.insert(jid, value);
            }
        }
        (new.exceptions.len() <= MAX_JIDS)
            .then_some(new)
            .ok_or(StanzaCondition::NotAcceptable)
    }

    pub(super) fn xml(&self) -> Xml {
        let lists = LISTS.map(|(name, value)| {
            let listed = self.exceptions.iter().filter(|(_, it)| **it == value);
            element(name).children(listed.map(|(jid, _)| element("jid").text(jid)))
        });
        element("prefs")
            .ns(MAM)
            .attr("default", DEFAULTS[self.default as usize].0)
            .children(lists)
    }
}

/// Whether a user's preferences exclude no conversation.
pub(super) fn keeps_all(router: &Router, user: BareJid<'_>) -> bool {
    of(router, user)
        .is_none_or(|it| it.default == Rule::Always && !it.exceptions.values().any(|it| *it == 0))
}

/// Answers a request that reads or replaces the preferences.
pub(super) fn serve(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    request: &RoutedStanza,
) -> Result<Xml, StanzaCondition> {
    if request.stanza_type().as_deref() == Some("set") {
        set(
            cx,
            user,
            &request
                .children()
                .next()
                .ok_or(StanzaCondition::BadRequest)?,
        )?;
    }
    Ok(of(cx, user).map_or_else(|| Preferences::default().xml(), Preferences::xml))
}

pub(super) fn set(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    prefs: &Child<'_>,
) -> Result<(), StanzaCondition> {
    let new = Preferences::read(prefs)?;
    if new.bytes > of(cx, user).map_or(0, |old| old.bytes) {
        cx.claim_for(THIS, user, new.bytes)?;
    }
    cx.change_user(THIS, user, |it| {
        it.preferences = (new != Preferences::default()).then(|| new.into())
    });
    Ok(())
}

/// Moves the exceptions that `owner` has for renamed users.
pub(super) fn move_exceptions(cx: &mut Effects<'_>, owner: BareJid<'_>, renames: &Renames) {
    let jids = of(cx, owner)
        .into_iter()
        .flat_map(|it| it.exceptions.keys());
    let moved = jids.filter_map(|old| Some((old.clone(), renames.new_jid(old)?)));
    for (old, new) in moved.collect::<Vec<_>>() {
        cx.change_user(THIS, owner, |archive| {
            let preferences = archive.preferences.as_mut()?.to_mut();
            let value = preferences.exceptions.remove(&old)?;
            preferences.bytes = preferences.bytes + new.len() as u64 - old.len() as u64;
            preferences.exceptions.insert(new, value)
        });
    }
}

/// Whether a user wants the messages archived that it exchanges with a JID.
pub(super) fn allow(router: &Router, user: BareJid<'_>, peer: &str) -> bool {
    let Some(preferences) = of(router, user) else {
        return true;
    };
    let bare = peer.split('/').next().unwrap_or(peer);
    match (
        preferences
            .exceptions
            .get(peer)
            .or_else(|| preferences.exceptions.get(bare)),
        preferences.default,
    ) {
        (Some(value), _) => *value == 1,
        (None, Rule::Roster) => roster::has_contact(router, user, bare),
        (None, rule) => rule == Rule::Always,
    }
}

pub(super) fn of<'a>(router: &'a Router, user: BareJid<'_>) -> Option<&'a Preferences> {
    router.user_state(THIS, user)?.preferences.as_deref()
}
