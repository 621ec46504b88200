//! The event `message.created`. An application gets it once: at the delivery if it has the domain
//! of the recipient, and otherwise after the routing if it has that of the sender. The event refers
//! to the archive in that domain.

use super::feed::{publish, subscribers, write};
use super::{Archived, Entry, Kind, MessageInfo, Subject, missed, rooms};
use crate::jid::{BareJid, Jid};
use crate::module::{Fact, Message};
use crate::modules::archive::{self, rules};
use crate::router::Effects;
use crate::stanza::RoutedStanza;

/// A message has reached a local user or room.
pub(super) fn delivered(cx: &mut Effects<'_>, message: Message<'_>) {
    let Some((domain, info)) = describe(cx, message) else {
        return;
    };

    let is_created = match info.is_groupchat {
        true => rules::is_conversation(message.stanza),
        false => rules::is_personal(message.stanza),
    };
    if is_created {
        publish(cx, &created(&domain, info.clone()));
    }

    missed::follow(cx, message, domain, info);
}

/// The domain and the details of a delivered message; `None` if it causes no events.
fn describe(cx: &Effects<'_>, message: Message<'_>) -> Option<(String, MessageInfo)> {
    let (domain, from, nick) = match message.author {
        Some((nick, author)) => {
            let domain = rooms::domain_of(cx, message.to)?;
            (domain, author.bare(), Some(nick.to_owned()))
        }
        None => {
            let from = Jid::from_normalized(&message.stanza.from()?).ok()?;
            let nick = from.resource().filter(|_| cx.is_service(from.domain()));
            let domain = message.to.domain().to_owned();
            (domain, from.bare(), nick.map(str::to_owned))
        }
    };

    let info = MessageInfo {
        from,
        to: message.to.to_jid(),
        nick,
        is_groupchat: message.author.is_some(),
        archived: place(cx, message.to, false),
    };
    Some((domain, info))
}

/// A message was queued for a user, a bridge or another server.
pub(super) fn sent(cx: &mut Effects<'_>, message: &RoutedStanza) {
    let Some((from, to)) = message.parties() else {
        return;
    };
    if !cx.is_local(from.domain()) || cx.is_service(to.domain()) {
        return;
    }

    let mut names = subscribers(cx, Kind::MessageCreated, from.domain());
    names.retain(|it| !(cx.is_local(to.domain()) && cx.holds(Fact::Manages(it, to.domain()))));
    if names.is_empty() || !rules::is_personal(message) {
        return;
    }

    let info = MessageInfo {
        from: from.bare(),
        to: to.bare(),
        nick: None,
        is_groupchat: false,
        archived: from.entity().and_then(|it| place(cx, it, true)),
    };
    let entry = created(from.domain(), info);
    for name in names {
        write(cx, &name, &entry);
    }
}

fn created(domain: &str, info: MessageInfo) -> Entry {
    Entry {
        kind: Kind::MessageCreated,
        domain: domain.to_owned(),
        subject: Subject::Message(info, Vec::new()),
    }
}

/// Where the archive of `owner` has the message that is being routed.
fn place(cx: &Effects<'_>, owner: BareJid<'_>, is_of_sender: bool) -> Option<Archived> {
    let collection = archive::transfer::collection(cx, owner)?;
    let id = cx.archived().find(|it| it.collection == collection)?.id;

    Some(Archived {
        collection,
        id,
        is_of_sender,
    })
}
