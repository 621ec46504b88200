//! Corrects the presence of a user after a domain was closed or opened.
//!
//! Each local user corrects what others see of it. Contacts elsewhere cannot do that, so the user's
//! side acts for them.

use super::{THIS, clients, probe, send_unless_blocked};
use crate::jid::BareJid;
use crate::module::{Access, Event};
use crate::modules::{reach, roster};
use crate::router::Effects;
use crate::stanza::presence_of;

/// Shows a user and the JIDs that it no longer reaches to each other as unavailable.
pub(super) fn withdraw(cx: &mut Effects<'_>, user: BareJid<'_>) {
    let own = user.as_str();
    let watchers = roster::contacts(cx, user, |jid, it| {
        it.from && reach::was_parted(cx, own, jid)
    });
    let elsewhere = roster::contacts(cx, user, |jid, it| {
        it.to && cx.local_user(jid).is_none() && reach::was_parted(cx, own, jid)
    });

    for (session, client) in clients(cx, user) {
        for to in &watchers {
            send_unless_blocked(cx, to, &presence_of("unavailable", client.as_str(), to));
        }
        for from in &elsewhere {
            cx.send(session, presence_of("unavailable", from, client.as_str()));
        }
    }

    for session in cx.sessions_of(user) {
        let Some((client, state)) = cx.jid_of(session).zip(cx.session_state(THIS, session)) else {
            continue;
        };
        let told = state.directed.keys();
        let told: Vec<String> = told
            .filter(|it| reach::separates(cx, own, it))
            .cloned()
            .collect();

        cx.add_work(told.len());
        for to in &told {
            cx.change_session(THIS, session, |it| it.directed.remove(to));
            send_unless_blocked(cx, to, &presence_of("unavailable", client.as_str(), to));
        }
    }
}

/// Calls [`withdraw`], and exchanges presence with the contacts that the user reaches again.
pub(super) fn correct(cx: &mut Effects<'_>, user: BareJid<'_>) {
    withdraw(cx, user);

    let own = user.as_str();
    let watchers = roster::contacts(cx, user, |jid, it| {
        it.from && reach::was_joined(cx, own, jid)
    });
    for contact in &watchers {
        cx.emit(Event::AccessChanged(user, Access::Granted(contact)));
    }

    let elsewhere = roster::contacts(cx, user, |jid, it| {
        it.to && cx.local_user(jid).is_none() && reach::was_joined(cx, own, jid)
    });
    let clients = clients(cx, user);
    for (session, client) in &clients {
        for contact in &elsewhere {
            probe(cx, contact, (*session, client));
        }
    }

    let contacts = roster::contacts(cx, user, |_, _| true).len();
    cx.add_work(contacts * (1 + clients.len()));
}
