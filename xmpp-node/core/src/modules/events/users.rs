//! The events of users. Guests and Jitsi's programs cause none.
//!
//! A user counts as removed from the start of the grace period, and as created if that is undone.

use super::feed::publish;
use super::{Entry, Kind, Subject};
use crate::jid::{BareJid, Jid};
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

fn report(cx: &mut Effects<'_>, kind: Kind, user: BareJid<'_>, other: Option<Jid>) {
    let is_guest = cx.account(user).is_some_and(|it| it.is_temporary());
    if is_guest || jitsi::programs(cx).contains(user.as_str()) {
        return;
    }

    let entry = Entry {
        kind,
        domain: user.domain().to_owned(),
        subject: Subject::User(user.to_jid(), other),
    };
    publish(cx, &entry);
}
