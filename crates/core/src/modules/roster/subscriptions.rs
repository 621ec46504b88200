//! Presence subscriptions between users, and between users and JIDs at bridges or other servers
//! (RFC 6121, 3).
//!
//! A subscription request to a bridge without a session cannot be delivered. It stays pending in
//! the roster.

use super::items::{Contact, Effect, MAX_STRANGERS, Subscription};
use super::{THIS, change_contact, check_space, remote, versions};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Access, Event, Fact};
use crate::modules::{blocking, reach, shared_roster};
use crate::router::{Effects, Level, Priority, Router};
use crate::stanza::{Kind, RoutedStanza, presence_of};

/// Handles a subscription stanza that a client sends. An error may have a text.
pub(super) fn send(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    to: &Jid,
    what: Subscription,
    stanza: &RoutedStanza,
) -> Result<(), (StanzaCondition, Option<&'static str>)> {
    let jid = to.bare_str();
    // The domain itself has no presence and would never answer.
    if jid == user.as_str() || cx.is_local(jid) || cx.is_anonymous(user) {
        return Err((StanzaCondition::NotAllowed, None));
    }
    if is_blocked_by_reach(cx, user, jid, what) {
        return Err((StanzaCondition::PolicyViolation, None));
    }
    if remote::is_remote(cx, jid) {
        remote::check_policy(cx, user, jid, what)?;
    } else if !cx.is_local(to.domain()) && cx.bridge(to.domain()).is_none() {
        return Err((StanzaCondition::RemoteServerNotFound, None));
    }
    let effect = check_space(cx, user, jid)
        .and_then(|()| change_contact(cx, user, jid, |contact| contact.apply_outbound(what)))
        .map_err(|condition| (condition, None))?;
    if effect.push {
        versions::push(cx, user, jid);
    }
    if effect.forward {
        forward(cx, user, jid, what, &stanza.readdressed(user.as_str(), jid));
    }
    update_presence(cx, user, jid, effect);
    Ok(())
}

/// Handles a subscription stanza for a user. `from` is the bare JID of the sender.
pub(super) fn receive(
    cx: &mut Effects<'_>,
    from: &str,
    user: BareJid<'_>,
    what: Subscription,
    stanza: &RoutedStanza,
) {
    if blocking::has_blocked(cx, user.as_str(), from) {
        return;
    }
    if cx.account(user).is_none_or(|it| it.is_temporary()) {
        // A user who does not exist, or not for long, cannot approve the request (RFC 6121, 3.1.3).
        if what == Subscription::Subscribe {
            send_for(cx, user, from, Subscription::Unsubscribed);
        }
        return;
    }
    let is_remote = remote::is_remote(cx, from);
    if is_remote
        && what == Subscription::Subscribe
        && let Err(text) = remote::admit_request(cx, user, from)
    {
        if let Some(error) = stanza.error_reply(StanzaCondition::ResourceConstraint, Some(text))
            && let Ok(to) = Jid::from_normalized(from)
        {
            cx.send_to(&to, &error);
        }
        return;
    }
    if what == Subscription::Subscribe && !may_ask(cx, user, from) {
        remote::drop_hidden(cx, user, |_, _| true);
    }
    if check_space(cx, user, from).is_err() || !may_ask(cx, user, from) {
        return;
    }
    let keeps_text = what == Subscription::Subscribe
        && cx
            .claim(THIS, &cx.party_of(&user.to_jid()), 1, Priority::Optional)
            .is_ok();
    let changed = change_contact(cx, user, from, |contact| {
        let effect = contact.apply_inbound(what);
        if effect.forward && keeps_text {
            contact.keep_request(stanza);
        }
        effect
    });
    let Ok(mut effect) = changed else { return };
    // A server that asks again has lost the subscription, and with it the presence.
    effect.show_presence |= effect.confirm && is_remote;
    if effect.forward {
        show(cx, user, stanza);
    }
    if effect.push {
        versions::push(cx, user, from);
    }
    if effect.forward && what == Subscription::Subscribe {
        cx.emit(Event::SubscriptionRequested(user));
    }
    if effect.confirm {
        send_for(cx, user, from, Subscription::Subscribed);
    }
    update_presence(cx, user, from, effect);
}

/// Sends a stanza about a subscription to the clients that are available, or have requested the
/// roster.
pub(super) fn show(cx: &mut Effects<'_>, user: BareJid<'_>, stanza: &RoutedStanza) {
    for session in cx.sessions_of(user) {
        if cx.session_state(THIS, session) == Some(&true) || cx.holds(Fact::Available(session)) {
            cx.send(session, stanza.clone());
        }
    }
}

/// Ends all subscriptions between a user and a contact that was removed from the roster (RFC 6121,
/// 2.5.2).
pub(super) fn cancel(cx: &mut Effects<'_>, user: BareJid<'_>, jid: &str, old: &Contact) {
    if old.to || old.pending_out {
        send_for(cx, user, jid, Subscription::Unsubscribe);
    }
    if old.from || old.pending_in {
        send_for(cx, user, jid, Subscription::Unsubscribed);
    }
}

/// The subscription requests that a user has neither answered nor blocked, except those from
/// blocked domains.
///
/// That of a colleague is kept but not shown, since it matters again if the two cease to share a
/// group.
pub(in crate::modules) fn pending_requests(
    router: &Router,
    user: BareJid<'_>,
) -> Vec<RoutedStanza> {
    let Some(roster) = router.user_state(THIS, user) else {
        return Vec::new();
    };
    let pending = roster.all_flags().filter(|(jid, it)| {
        it.pending_in
            && !blocking::has_blocked(router, user.as_str(), jid)
            && !remote::is_blocked(router, jid)
            && !reach::separates(router, user.as_str(), jid)
            && (router.level() < Level::COLLEAGUE_REQUESTS
                || !shared_roster::are_colleagues(router, user, jid))
    });
    let requests = pending.map(|(jid, _)| match roster.get(jid).and_then(|it| it.request) {
        Some((tag_len, bytes)) => RoutedStanza::restored(Kind::Presence, tag_len, bytes),
        None => presence_of(Subscription::Subscribe.as_str(), jid, user.as_str()),
    });
    requests.collect()
}

/// Whether one more JID may ask the user for a subscription. Requests of strangers must not take
/// the space of contacts.
fn may_ask(router: &Router, user: BareJid<'_>, jid: &str) -> bool {
    router.user_state(THIS, user).is_none_or(|roster| {
        roster.len() < MAX_STRANGERS
            || roster.flags(jid).is_some()
            || roster.all_flags().filter(|(_, it)| !it.listed).count() < MAX_STRANGERS
    })
}

/// Sends a subscription stanza on behalf of a user.
pub(super) fn send_for(cx: &mut Effects<'_>, user: BareJid<'_>, to: &str, what: Subscription) {
    let stanza = presence_of(what.as_str(), user.as_str(), to);
    forward(cx, user, to, what, &stanza);
}

fn forward(
    cx: &mut Effects<'_>,
    from: BareJid<'_>,
    to: &str,
    what: Subscription,
    stanza: &RoutedStanza,
) {
    if is_blocked_by_reach(cx, from, to, what) {
        return;
    }

    if let Some(user) = cx.local_user(to) {
        receive(cx, from.as_str(), user, what, stanza);
    } else if let Ok(to) = Jid::from_normalized(to) {
        cx.send_to(&to, stanza);
    }
}

/// Whether a closed domain stops a subscription stanza that the server sends for a user. A
/// cancellation passes, or the next user of a removed name would inherit the subscription.
fn is_blocked_by_reach(router: &Router, from: BareJid<'_>, to: &str, what: Subscription) -> bool {
    matches!(what, Subscription::Subscribe | Subscription::Subscribed)
        && reach::crosses(router, from.as_str(), to)
}

fn update_presence(cx: &mut Effects<'_>, user: BareJid<'_>, contact: &str, effect: Effect) {
    if effect.show_presence {
        cx.emit(Event::AccessChanged(user, Access::Granted(contact)));

        // The presence of the contact was withheld until the subscription became mutual.
        if reach::needs_contact(cx, user.as_str(), contact)
            && let Some(other) = BareJid::of(contact)
            && super::is_subscribed(cx, user.as_str(), other)
        {
            cx.emit(Event::AccessChanged(other, Access::Granted(user.as_str())));
        }
    }
    if effect.hide_presence && !shared_roster::are_colleagues(cx, user, contact) {
        cx.emit(Event::AccessChanged(user, Access::Revoked(contact)));
    }
}
