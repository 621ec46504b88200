//! The blocklist of a user (XEP-0191).
//!
//! | Stanza | Outcome |
//! |---|---|
//! | a message or a request (IQ `get`, `set`) of a blocked JID | `service-unavailable`, as if there were no such user |
//! | any other stanza of a blocked JID | discarded |
//! | a stanza that the user sends to a blocked JID | `not-acceptable` with `<blocked/>` |
//! | presence between the two that the server sends | is not sent |
//! | what a room sends from a blocked JID: its own, or that of an occupant | is not sent |
//!
//! An entry of the list is a full JID, a bare JID, or a domain. A domain stands for all
//! JIDs at it, and below [`Level::EXACT_DOMAIN_BLOCKS`] also at its subdomains. The user's own JID
//! and the XMPP domain itself are never blocked, because a client needs both.
//!
//! # Bounds
//! A user blocks at most [`MAX_BLOCKED_JIDS`] JIDs, whose list takes at most [`MAX_LIST_BYTES`].

use serde::{Deserialize, Serialize};

use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid, other_spellings};
use crate::module::{
    Access, Envelope, Event, Iq, Module, NoCommand, Outcome, Renames, Stored, Target,
};
use crate::ns;
use crate::router::{ChecksummedMap, Effects, Level, Router, SessionId, Shared, first};
use crate::stanza::Kind;
use crate::user_list::{MAX_LIST_BYTES, OVERHEAD, Tally};
use crate::xml::{Xml, element};

/// JIDs that a user may block.
pub(crate) const MAX_BLOCKED_JIDS: usize = 1000;

#[derive(Clone, Copy)]
pub(crate) struct Blocking(());

const THIS: Blocking = Blocking(());

/// The JIDs that a user has blocked.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Blocklist(Shared<ChecksummedMap<String, ()>>);

impl Blocklist {
    /// Whether an entry stands for a normalised JID.
    pub(super) fn matches(&self, jid: &str, level: Level) -> bool {
        let Ok(jid) = Jid::from_normalized(jid) else {
            return false;
        };
        let mut domains = std::iter::successors(Some(jid.domain()), |at| {
            let (_, parent) = at
                .split_once('.')
                .filter(|_| level < Level::EXACT_DOMAIN_BLOCKS)?;
            Some(parent)
        });
        let has = |entry: &str| self.0.contains_key(entry);
        has(jid.as_str()) || has(jid.bare_str()) || domains.any(has)
    }

    pub(super) fn entries(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    fn items(&self) -> Xml {
        self.entries()
            .map(|jid| element("item").attr("jid", jid).empty())
            .collect()
    }

    fn without(&self, removed: &Self) -> Self {
        self.entries()
            .filter(|jid| !removed.0.contains_key(*jid))
            .collect()
    }
}

impl<T: Into<String>> FromIterator<T> for Blocklist {
    fn from_iter<I: IntoIterator<Item = T>>(entries: I) -> Self {
        let mut list = Self::default();
        list.extend(entries);
        list
    }
}

impl<T: Into<String>> Extend<T> for Blocklist {
    fn extend<I: IntoIterator<Item = T>>(&mut self, entries: I) {
        for entry in entries {
            self.0.to_mut().insert(entry.into(), ());
        }
    }
}

impl Stored for Blocklist {
    fn size(&self) -> u64 {
        self.entries().map(|jid| jid.len() as u64 + OVERHEAD).sum()
    }

    fn checksum(&self) -> u64 {
        self.0.checksum()
    }
}

impl Module for Blocking {
    const SINCE: Level = Level::DEVICES;
    const FEATURES: &[&str] = &[ns::BLOCKING];
    const XEPS: &[(u16, &str)] = &[(191, "Blocking Command")];
    const HAS_BUDGET: bool = true;

    type State = ();
    type User = Blocklist;
    /// Whether the client has requested the list, and therefore gets pushes.
    type Session = bool;
    type Command = NoCommand;

    fn outbound(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
        let stanza = envelope.stanza;
        let client = is_used(cx).then(|| envelope.client(cx))??;
        let leaves_room = || {
            envelope.to_service
                && stanza.kind == Kind::Presence
                && stanza.stanza_type().as_deref() == Some("unavailable")
                && cx.level() >= Level::GUARDS
        };
        let is_refused = has_blocked(cx, client.as_str(), &stanza.to()?) && !leaves_room();
        is_refused.then(|| {
            stanza
                .blocked_reply()
                .map_or(Outcome::Discarded, Outcome::Bounce)
        })
    }

    fn inbound(
        cx: &mut Effects<'_>,
        envelope: &Envelope<'_>,
        _: &Jid,
        user: BareJid<'_>,
    ) -> Option<Outcome> {
        let stanza = envelope.stanza;
        // A remote room removes an occupant for an error, so one blocked occupant could push the
        // user out.
        let is_of_occupant = || {
            let from = stanza.from().unwrap_or_default();
            envelope.origin.is_route()
                && (stanza.stanza_type().as_deref() == Some("groupchat")
                    || stanza.has_child("x", ns::MUC_USER))
                && BareJid::of(&from).is_some_and(|it| !has_blocked(cx, user.as_str(), it.as_str()))
        };
        (is_used(cx) && has_blocked(cx, user.as_str(), &stanza.from()?)).then(|| {
            match stanza.kind {
                Kind::Presence => Outcome::Discarded,
                Kind::Message if is_of_occupant() => Outcome::Discarded,
                Kind::Message | Kind::Iq => Outcome::Error(StanzaCondition::ServiceUnavailable),
            }
        })
    }

    fn iq(cx: &mut Effects<'_>, iq: &Iq<'_>) -> Option<Outcome> {
        let (Target::Own(user), (_, _, ns::BLOCKING)) = (iq.target, iq.request) else {
            return None;
        };
        let request = iq.stanza.children().next()?;
        let items = request.children().filter(|item| item.name == "item");
        // `Stanza::normalise_contacts` normalised the JIDs before they entered the log.
        let jids = items.map(|item| {
            item.value("jid")
                .filter(|it| Jid::from_normalized(it).is_ok())
        });
        let answer = match (
            iq.request.0,
            request.name,
            jids.collect::<Option<Blocklist>>(),
        ) {
            ("get", "blocklist", _) => retrieve(cx, iq.sender, user),
            ("set", "block", Some(jids)) if !jids.0.is_empty() => block(cx, user, &jids),
            ("set", "unblock", Some(jids)) => Ok(unblock(cx, user, &jids)),
            ("set", "block" | "unblock", _) => Err(StanzaCondition::BadRequest),
            _ => return None,
        };
        Some(answer.into())
    }

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        if let Event::Renamed(owner, renames) = event {
            move_entries(cx, owner, renames);
        }
    }

    /// The user may have blocked a former owner of the name, and nobody can block their own JID.
    fn user_renamed(cx: &mut Effects<'_>, _: BareJid<'_>, new: BareJid<'_>) {
        let own = Blocklist::from_iter([new.as_str()]);
        cx.change_user(THIS, new, |list| *list = list.without(&own));
    }
}

/// Whether anybody may have blocked anything. It spares most clusters a look-up for each stanza and
/// each occupant.
pub(super) fn is_used(router: &Router) -> bool {
    router.used_budget(THIS) > 0
}

/// Whether the user of the JID `owner` has blocked the JID `other`.
pub(super) fn has_blocked(router: &Router, owner: &str, other: &str) -> bool {
    let Some(owner) = BareJid::of(owner) else {
        return false;
    };
    let list = router.user_state(THIS, owner).filter(|it| !it.0.is_empty());
    list.is_some_and(|list| {
        other != owner.domain()
            && BareJid::of(other) != Some(owner)
            && (list.matches(other, router.level())
                || old_jid(router, other).is_some_and(|it| list.matches(&it, router.level()))
                || remote_spellings(router, other).is_some_and(|it| list.entries().any(it)))
    })
}

/// A test for the other bare JIDs whose blocks and bans also cover this JID; `None` if there are
/// none.
///
/// Most servers take `weiß` and `weiss` for one user, and others for two. So neither may have the
/// rights of the other, nor evade its blocks.
pub(super) fn remote_spellings<'a>(
    router: &Router,
    jid: &'a str,
) -> Option<impl Fn(&str) -> bool + use<'a>> {
    let user = BareJid::of(jid).filter(|_| router.level() >= Level::REMOTE_SPELLINGS)?;
    other_spellings(user).filter(|_| !router.is_domain_taken(user.domain()))
}

/// Returns a test for the JIDs that a list covers, also by another spelling.
pub(super) fn coverage<'a>(
    router: &Router,
    list: &'a Blocklist,
) -> impl Fn(&str) -> bool + use<'a> {
    let users = list.entries().filter(|it| !it.contains('/'));
    let spellings: Vec<_> = users
        .filter_map(|it| remote_spellings(router, it))
        .collect();
    let level = router.level();

    move |jid| {
        let bare = jid.split('/').next().unwrap_or_default();
        list.matches(jid, level) || spellings.iter().any(|it| it(bare))
    }
}

/// The JID by which lists may still know a user who was just renamed.
fn old_jid(router: &Router, jid: &str) -> Option<String> {
    let user = BareJid::of(jid)?;
    first!(router, M => M::old_jid(router, user)).map(|it| it.with_resource_of(jid))
}

/// Keeps renamed users blocked, and unblocks their old JIDs.
fn move_entries(cx: &mut Effects<'_>, owner: BareJid<'_>, renames: &Renames) {
    let list = list_of(cx, owner);
    let moved = list
        .entries()
        .filter_map(|it| Some((it, renames.new_jid(it)?)));
    let (old, new): (Vec<&str>, Vec<String>) = moved.unzip();
    if old.is_empty() {
        return;
    }
    let old = Blocklist::from_iter(old);
    let new = Blocklist::from_iter(new);
    let all = list.without(&old).entries().chain(new.entries()).collect();
    cx.change_user(THIS, owner, |list| *list = all);
    push(cx, owner, "block", &new);
    push(cx, owner, "unblock", &old);
}

/// Whether one of two JIDs belongs to a user who has blocked the other.
pub(super) fn are_apart(router: &Router, one: &str, other: &str) -> bool {
    is_used(router) && (has_blocked(router, one, other) || has_blocked(router, other, one))
}

impl Tally {
    /// Counts a JID of one blocklist.
    ///
    /// # Errors
    /// The bound that it would exceed.
    pub fn blocked(&mut self, jid: &str) -> Result<(), &'static str> {
        let fits = self.add(
            element("item").attr("jid", jid).empty().len() as u64,
            (MAX_BLOCKED_JIDS, MAX_LIST_BYTES),
        );
        fits.then_some(())
            .ok_or(xmpp_rules::wire_text::BLOCKLIST_TOO_LARGE)
    }
}

/// Blocks the JIDs that another server has blocked.
pub(super) fn import(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    jids: Vec<String>,
) -> Result<(), StanzaCondition> {
    let new = jids
        .into_iter()
        .collect::<Blocklist>()
        .without(&list_of(cx, user));
    if new.0.is_empty() {
        Ok(())
    } else {
        block(cx, user, &new).map(drop)
    }
}

/// Unblocks the JIDs that another server has unblocked.
pub(super) fn remove(cx: &mut Effects<'_>, user: BareJid<'_>, jids: Vec<String>) {
    if !jids.is_empty() {
        unblock(cx, user, &jids.into_iter().collect());
    }
}

pub(super) fn list_of(router: &Router, user: BareJid<'_>) -> Blocklist {
    router.user_state(THIS, user).cloned().unwrap_or_default()
}

fn retrieve(
    cx: &mut Effects<'_>,
    sender: SessionId,
    user: BareJid<'_>,
) -> Result<Xml, StanzaCondition> {
    let items = list_of(cx, user).items();
    if !cx.has_space_for_reply(sender, items.len() as u64) {
        return Err(cx.reply_exceeds());
    }
    cx.change_session(THIS, sender, |interested| *interested = true);
    Ok(element("blocklist").ns(ns::BLOCKING).child(items))
}

fn block(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    jids: &Blocklist,
) -> Result<Xml, StanzaCondition> {
    if cx.is_anonymous(user) || jids.0.contains_key(user.as_str()) {
        return Err(StanzaCondition::NotAllowed);
    }
    let old = list_of(cx, user);
    let new = jids.without(&old);
    let bytes = old.items().len() + new.items().len();
    let fits = old.0.len() + new.0.len() <= MAX_BLOCKED_JIDS && bytes as u64 <= MAX_LIST_BYTES;
    drop(old);
    if !new.0.is_empty() {
        if !fits {
            return Err(cx.exceeds("The blocklist has the maximum number or size of JIDs"));
        }
        cx.claim_for(THIS, user, new.size())?;
    }
    // Unavailable presence must go out while it still may.
    cx.emit(Event::AccessChanged(user, Access::Blocking(&new)));
    cx.change_user(THIS, user, |list| list.extend(new.entries()));
    push(cx, user, "block", jids);
    Ok(Xml::default())
}

/// Unblocks JIDs, or all of them if none is given.
fn unblock(cx: &mut Effects<'_>, user: BareJid<'_>, jids: &Blocklist) -> Xml {
    let unblocked = cx.change_user(THIS, user, |list| {
        if jids.0.is_empty() {
            return std::mem::take(list);
        }
        let listed = jids.entries();
        listed
            .filter(|it| list.0.to_mut().remove(*it).is_some())
            .collect()
    });
    let unblocked = unblocked.unwrap_or_default();
    push(cx, user, "unblock", jids);
    cx.emit(Event::AccessChanged(user, Access::Unblocked(&unblocked)));
    Xml::default()
}

/// Tells the clients that have requested the list of a change.
fn push(cx: &mut Effects<'_>, user: BareJid<'_>, change: &'static str, jids: &Blocklist) {
    let payload = element(change).ns(ns::BLOCKING).child(jids.items());
    for id in cx.sessions_of(user) {
        if cx.session_state(THIS, id) == Some(&true) {
            cx.send_push(id, &payload);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn xep_0191_2_an_entry_matches_the_address_and_what_is_below_it() {
        for (entry, blocked, free) in [
            (
                "a@b.c/r",
                &["a@b.c/r"][..],
                &["a@b.c", "a@b.c/s", "b.c"][..],
            ),
            ("a@b.c", &["a@b.c", "a@b.c/r"], &["d@b.c", "b.c", "b.c/r"]),
            ("b.c/r", &["b.c/r"], &["b.c", "a@b.c/r"]),
            (
                "b.c",
                &["b.c", "b.c/r", "a@b.c"],
                &["c", "xb.c", "a@x.b.c/r"],
            ),
        ] {
            let list = Blocklist::from_iter([entry.to_owned()]);
            let found = |jid: &&str| list.matches(jid, Level::NEWEST);
            assert!(blocked.iter().all(found), "{entry}");
            assert!(!free.iter().any(found), "{entry}");
        }
        let nobody = Blocklist::default();
        assert!(!nobody.matches("a@b", Level::NEWEST));
        assert_eq!((nobody.checksum(), nobody.size()), (0, 0));
    }
}
