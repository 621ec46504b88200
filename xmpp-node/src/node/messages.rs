//! Describes stored messages for the API. Pure.
//!
//! A room that hides addresses stores none, so that its archive can neither reveal an address nor
//! keep that of an erased user. Its authors are recognised by their occupant ids.

use xmpp_core::jid::Jid;
use xmpp_core::modules::archive::{FoundMessage, References};
use xmpp_core::modules::store::time_of_day;
use xmpp_core::modules::{applications, muc};
use xmpp_core::router::Router;
use xmpp_node_api::admin::{AdminError, ErrorCode, MessageDetails, MessageSummary};
use xmpp_node_api::time::Timestamp;

use crate::auth::domains::address;

/// The messages of a user or a room. In a room that hides addresses, they lack an author who has
/// left and has no affiliation.
pub(crate) fn summaries(
    router: &Router,
    owner: &Jid,
    found: Vec<FoundMessage>,
    full: bool,
) -> Vec<MessageSummary> {
    let authors = authors(router, owner, &found, 0);

    let summary = |(it, author): (FoundMessage, _)| MessageSummary {
        details: MessageDetails {
            author,
            xml: full.then(|| it.xml().to_owned()),
            ..details(it.references())
        },
        nick: nick(router, &it.stored.from),
        files: Vec::new(),
        id: it.stored.id,
        time: Timestamp::from_unix_ms(time_of_day(it.time)),
        from: it.stored.from,
        to: it.stored.to,
        text: it.text,
    };
    found.into_iter().zip(authors).map(summary).collect()
}

/// The present address of each message's author. Up to `strangers` users whom the room does not
/// know are tried for an occupant id, with one hash each.
pub(crate) fn authors(
    router: &Router,
    owner: &Jid,
    found: &[FoundMessage],
    strangers: usize,
) -> Vec<Option<String>> {
    let present = |jid: &str, time| {
        // An import can give a new account the messages that it has written as a removed one.
        let own = Some(owner.as_str()).filter(|it| *it == bare(jid));
        router
            .author_jid(bare(jid), time)
            .or(own)
            .map(str::to_owned)
    };
    let Some(room) = owner.entity().filter(|it| router.is_service(it.domain())) else {
        // A private message in a room does not show its author to the recipient.
        let author = |it: &FoundMessage| {
            let from = &it.stored.from;
            present(from, it.time).filter(|_| nick(router, from).is_none())
        };
        return found.iter().map(author).collect();
    };

    let references: Vec<_> = found.iter().map(FoundMessage::references).collect();
    let hidden = references.iter().filter(|it| it.real_jid.is_none());
    let ids = hidden.filter_map(|it| it.occupant_id.clone()).collect();

    let programs = applications::all(router).filter_map(|it| it.user.as_ref());
    // An administrator writes as a domain, which is also the nick.
    let nicks = found
        .iter()
        .filter_map(|it| Some(it.stored.from.split_once('/')?.1));
    let users = router.users_after("").map(|(jid, _)| jid.as_str());
    let others = programs
        .map(Jid::as_str)
        .chain(nicks)
        .chain(users.take(strangers));
    let known = muc::identify(router, room, ids, others);

    let author = |(it, references): (&FoundMessage, References)| match references.real_jid {
        Some(jid) => present(&jid, it.time),
        None => known
            .get(&references.occupant_id?)
            .map(|it| (*it).to_owned()),
    };
    found.iter().zip(references).map(author).collect()
}

/// The details without author and stanza.
pub(super) fn details(references: References) -> MessageDetails {
    let origin_id = references.origin_id;
    MessageDetails {
        author: None,
        xml: None,
        client_id: references.id.filter(|it| Some(it) != origin_id.as_ref()),
        origin_id,
        corrects: references.corrects,
        retracts: references.retracts,
        replies_to: references.replies_to,
        reacts_to: references.reacts_to,
        reactions: references.reactions,
        displayed: references.displayed,
        received: references.received,
    }
}

/// The other party that the field `with` names for a user. A name with a dot is a domain, unless
/// only a user of the owner's domain is known by it.
pub(crate) fn peer(router: &Router, owner: &Jid, with: &str) -> Result<Jid, AdminError> {
    let user = Jid::parse(&address(with, owner.domain()));
    let name = user.as_ref().ok().and_then(Jid::entity);
    let is_user =
        name.is_some_and(|it| router.user(it.as_str()).is_some() || router.had_former_user(it));
    let is_domain = router.is_local(with) || router.bridge(with).is_some();

    let jid = match with.contains('@') || with.contains('.') && (is_domain || !is_user) {
        true => router.parse_jid(with),
        false => user,
    };
    jid.map_err(|error| AdminError::new(ErrorCode::Invalid, format!("with: {error}")))
}

/// An address without its resource.
pub(crate) fn bare(jid: &str) -> &str {
    jid.split_once('/').map_or(jid, |(bare, _)| bare)
}

fn nick(router: &Router, from: &str) -> Option<String> {
    let (room, nick) = from.split_once('/')?;
    let (_, domain) = room.split_once('@')?;
    router.is_service(domain).then(|| nick.to_owned())
}
