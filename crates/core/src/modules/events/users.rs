//! The events of users. Guests and Jitsi's programs cause none.
//!
//! A user counts as removed from the start of the grace period, and as created if that is undone.

use super::feed::publish;
use super::{Entry, Kind, Subject};
use crate::jid::{BareJid, Jid};
use crate::module::Access;
use crate::modules::archive::references::MAX_ID_BYTES;
use crate::modules::erasure::{self, Step, Target};
use crate::modules::jitsi;
use crate::router::{Effects, SessionId};

pub(super) fn created(cx: &mut Effects<'_>, user: BareJid<'_>) {
    report(cx, Kind::UserCreated, user, None);
}

pub(super) fn removing(cx: &mut Effects<'_>, user: BareJid<'_>) {
    if !erasure::is_pending(cx, user) {
        report(cx, Kind::UserRemoved, user, None);
    }
}

pub(super) fn renamed(cx: &mut Effects<'_>, old: BareJid<'_>, new: BareJid<'_>) {
    report(cx, Kind::UserRemoved, old, Some(new.to_jid()));
    report(cx, Kind::UserCreated, new, Some(old.to_jid()));
}

pub(super) fn follow_erasure(cx: &mut Effects<'_>, target: &Target, step: Step) {
    let kind = match step {
        Step::Suspend => Kind::UserRemoved,
        Step::Resume => Kind::UserCreated,
        Step::Erase => return,
    };

    if let Target::User(user) = target
        && let Some(user) = user.entity()
    {
        report(cx, kind, user, None);
    }
}

/// Reports a session that has begun or is about to end, if it is the only one of its user.
pub(super) fn follow_session(cx: &mut Effects<'_>, kind: Kind, session: SessionId) {
    let client = cx.session(session).map(|it| it.name.clone());

    if let Some(user) = client.as_ref().and_then(Jid::entity)
        && cx.sessions_of(user) == [session]
    {
        report(cx, kind, user, None);
    }
}

pub(super) fn follow_blocklist(cx: &mut Effects<'_>, user: BareJid<'_>, access: Access<'_>) {
    let (kind, list) = match access {
        Access::Blocking(list) => (Kind::UserBlocked, list),
        Access::Unblocked(list) => (Kind::UserUnblocked, list),
        _ => return,
    };

    let entries: Vec<_> = list.entries().map(str::to_owned).collect();
    if !entries.is_empty() {
        publish_for(cx, kind, user, Subject::Blocklist(user.to_jid(), entries));
    }
}

/// A client can write anything into its marker.
pub(super) fn read(cx: &mut Effects<'_>, user: BareJid<'_>, with: &str, id: &str) {
    if let Ok(with) = Jid::from_normalized(with)
        && id.len() <= MAX_ID_BYTES
    {
        let subject = Subject::Conversation(user.to_jid(), with, Some(id.to_owned()));
        publish_for(cx, Kind::MessageRead, user, subject);
    }
}

pub(super) fn reported(cx: &mut Effects<'_>, user: BareJid<'_>, other: &Jid, id: Option<&str>) {
    let subject = Subject::Conversation(user.to_jid(), other.clone(), id.map(str::to_owned));
    publish_for(cx, Kind::UserReported, user, subject);
}

fn report(cx: &mut Effects<'_>, kind: Kind, user: BareJid<'_>, other: Option<Jid>) {
    publish_for(cx, kind, user, Subject::User(user.to_jid(), other));
}

fn publish_for(cx: &mut Effects<'_>, kind: Kind, user: BareJid<'_>, subject: Subject) {
    let is_guest = cx.account(user).is_some_and(|it| it.is_temporary());
    if is_guest || jitsi::programs(cx).contains(user.as_str()) {
        return;
    }

    let entry = Entry {
        kind,
        domain: user.domain().to_owned(),
        subject,
    };
    publish(cx, &entry);
}
