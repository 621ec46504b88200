//! Roster versioning (RFC 6121, 2.6). A client that stored its roster is told only what has
//! changed since.
//!
//! The version of a roster is the position of its last change in the log, so all nodes give it the
//! same name and it is never used twice. Each contact also has the version of its own last change,
//! and the roster has that of its last removal. Removed contacts themselves are not stored. A
//! client whose version is not older than the last removal is sent the contacts that changed since
//! its version, up to [`MAX_PUSHES`] of them. Any other client gets the whole roster.
//!
//! If the queue of a client has no space for a changed contact, the client is sent no later changes
//! either. A later one would carry a newer version, and the gap would stay hidden for good. The
//! client keeps its version, and gets what it missed when it next requests the roster. A client
//! whose queue has no space for the roster itself gets `resource-constraint`.
//!
//! Bound: a version is two numbers. A user has two versions, and each contact one.

use serde::{Deserialize, Serialize};

use super::THIS;
use super::items::{Contact, Roster};
use crate::jid::BareJid;
use crate::module::{Iq, Outcome};
use crate::modules::shared_roster;
use crate::ns;
use crate::router::{ChecksumHasher, ChecksumInput, Effects, Position, Router, SessionId};
use crate::xml::{Xml, element};

/// The most contacts that are sent one by one. If more have changed, the whole roster costs no
/// more.
pub(crate) const MAX_PUSHES: usize = 64;

/// A version of a roster: the position of a change in the log. The default is older than all
/// others.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Version(pub(super) Position);

impl Version {
    /// The version as clients get it. It contains the id of the cluster, because a former cluster
    /// for the same domain had other rosters.
    fn text(self, cluster: &str) -> String {
        let Self((index, offset)) = self;
        format!("{cluster}-{index}-{offset}")
    }

    /// Reads what [`Self::text`] wrote; `None` for anything else.
    fn read(text: &str, cluster: &str) -> Option<Self> {
        let (index, offset) = text
            .strip_prefix(cluster)?
            .strip_prefix('-')?
            .split_once('-')?;
        let found = Self((index.parse().ok()?, offset.parse().ok()?));
        (found.text(cluster) == text).then_some(found)
    }
}

impl ChecksumInput for Version {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        self.0.feed(hasher);
    }
}

/// Answers a roster get. From now on the client gets roster pushes (RFC 6121, 2.1.6).
pub(super) fn get(cx: &mut Effects<'_>, iq: &Iq<'_>, user: BareJid<'_>) -> Option<Outcome> {
    let known = iq
        .stanza
        .payload_attribute("ver")
        .and_then(|it| Version::read(&it, cx.cluster()));
    let roster = as_seen(cx, user, known)?;
    let changed = known.and_then(|known| changed_since(&roster, known));
    let bytes = changed.as_ref().map_or_else(
        || roster.item_bytes(),
        |all| all.iter().map(|(jid, it)| it.item_bytes(jid)).sum(),
    );
    // Checked before the text exists, so that no roster is written that would be dropped.
    if !cx.has_space_for_reply(iq.sender, bytes) {
        return Some(Outcome::Error(cx.reply_exceeds()));
    }
    let whole = || {
        query(
            cx,
            roster.version,
            listed(&roster).map(|(jid, it)| it.item(jid)).collect(),
        )
    };
    let result = iq
        .stanza
        .result_reply(&changed.is_none().then(whole).unwrap_or_default())?;
    cx.change_session(THIS, iq.sender, |interested| *interested = true);
    cx.send(iq.sender, result);
    for (jid, contact) in changed.into_iter().flatten() {
        push_to(
            cx,
            iq.sender,
            &query(cx, contact.changed, contact.item(jid)),
        );
    }
    Some(Outcome::Handled)
}

/// Gives the roster a new version, and pushes a changed or removed contact to all interested
/// resources.
pub(super) fn push(cx: &mut Effects<'_>, user: BareJid<'_>, jid: &str) {
    let version = Version(cx.position());
    cx.change_user(THIS, user, |roster| {
        roster.version = version;
        let Some(mut contact) = roster.get(jid).filter(|it| it.listed) else {
            roster.last_removal = version;
            return;
        };
        contact.changed = version;
        roster.put(jid, contact);
    });
    push_shared(cx, user, jid);
}

/// Pushes a contact as the user sees it now, also if only a shared group has changed it.
pub(super) fn push_shared(cx: &mut Effects<'_>, user: BareJid<'_>, jid: &str) {
    let sessions = cx.sessions_of(user);
    let Some(roster) = cx.user_state(THIS, user).filter(|_| !sessions.is_empty()) else {
        return;
    };
    let stored = roster.get(jid).filter(|it| it.listed);
    let item = match shared_item(cx, user, jid, stored.as_ref()).or(stored) {
        Some(contact) => contact.item(jid),
        None => element("item")
            .attr("jid", jid)
            .attr("subscription", "remove")
            .empty(),
    };
    let payload = query(
        cx,
        roster
            .version
            .max(Version(shared_roster::changed(cx, user))),
        item,
    );
    for id in sessions {
        push_to(cx, id, &payload);
    }
}

/// The roster with the user's colleagues. A change among these counts like a removal: an older
/// client gets the whole roster. A client that knows the present version gets no items, so they are
/// not made.
fn as_seen(router: &Router, user: BareJid<'_>, known: Option<Version>) -> Option<Roster> {
    let mut roster = router.user_state(THIS, user)?.clone();
    let changed = Version(shared_roster::changed(router, user));
    (roster.version, roster.last_removal) = (
        roster.version.max(changed),
        roster.last_removal.max(changed),
    );
    if known == Some(roster.version) {
        return Some(roster);
    }
    for jid in shared_roster::colleagues(router, user) {
        if let Some(item) = shared_item(router, user, jid, roster.get(jid).as_ref()) {
            roster.put(jid, item);
        }
    }
    Some(roster)
}

fn push_to(cx: &mut Effects<'_>, id: SessionId, payload: &Xml) {
    if cx.session_state(THIS, id) == Some(&true) && !cx.send_push(id, payload) {
        cx.change_session(THIS, id, |interested| *interested = false);
    }
}

fn query(router: &Router, version: Version, items: Xml) -> Xml {
    element("query")
        .ns(ns::ROSTER)
        .attr("ver", version.text(router.cluster()))
        .child(items)
}

/// The contacts that changed after a version, oldest change first. `None` if there are too many, or
/// if a contact may have been removed since.
fn changed_since(roster: &Roster, known: Version) -> Option<Vec<(&str, Contact)>> {
    if known < roster.last_removal || known > roster.version {
        return None;
    }
    let mut changed: Vec<_> = listed(roster)
        .filter(|(_, it)| it.changed > known)
        .collect();
    changed.sort_by_key(|(_, it)| it.changed);
    (changed.len() <= MAX_PUSHES).then_some(changed)
}

/// The contacts that the user sees.
fn listed(roster: &Roster) -> impl Iterator<Item = (&str, Contact)> {
    roster.iter().filter(|(_, contact)| contact.listed)
}

/// The item for a colleague, given what the user has stored of it; `None` for anybody else.
fn shared_item(
    router: &Router,
    user: BareJid<'_>,
    jid: &str,
    stored: Option<&Contact>,
) -> Option<Contact> {
    let mut shared = shared_roster::common(router, user, jid).peekable();
    shared.peek()?;
    let stored = stored.cloned().unwrap_or_default();
    let further: Vec<String> = shared
        .filter(|it| !stored.groups.contains(it))
        .cloned()
        .collect();
    Some(Contact {
        name: if stored.name.is_empty() {
            shared_roster::membership(router, jid)?.name.clone()
        } else {
            stored.name
        },
        groups: [stored.groups, further].concat(),
        listed: true,
        to: true,
        from: true,
        changed: stored.changed,
        ..Contact::default()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_version_is_read_as_it_was_written_and_in_its_own_cluster_alone() {
        let version = Version((70, 3));
        let text = version.text("a-b");
        assert_eq!(Version::read(&text, "a-b"), Some(version));
        for other in [
            "",
            "a-b",
            "a-b-70",
            "a-b-70-",
            "a-b-070-3",
            "a-b-70-3-1",
            "a-b-x-3",
            "a-70-3",
            "ver7",
        ] {
            assert_eq!(Version::read(other, "a-b"), None, "{other}");
        }
    }
}
