//! Several clients of one user under one nick (XEP-0045, 7.2.8), from [`Level::SHARED_NICKS`] on.
//!
//! Others see one occupant, with the presence of the client that sent one last. Each client gets
//! all that the occupant is told. A client enters, leaves and changes its nick by itself, while a
//! kick or a ban removes all of them.

use super::join::own_occupant;
use super::presence::{change_occupant, presence_in_room};
use super::remote::is_remote;
use super::{Occupant, RoomRequest, THIS, find_occupant, find_room};
use crate::jid::{BareJid, Jid};
use crate::modules::carbons;
use crate::router::{
    ChecksumHasher, ChecksumInput, Checksummed, Effects, Item, Level, Router, SessionId,
};
use crate::stanza::{Kind, RoutedStanza};

/// A client whose presence others do not see, because another client of its occupant sent one
/// later.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Client {
    pub(crate) address: Jid,
    /// `None` for a client of another server.
    pub(crate) session: Option<SessionId>,
    pub(crate) presence: Checksummed<RoutedStanza>,
}

impl ChecksumInput for Client {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        let Self {
            address,
            session,
            presence,
        } = self;
        hasher.bytes(address.as_str().as_bytes());
        session.unwrap_or(SessionId(0)).feed(hasher);
        hasher.number(presence.checksum());
    }
}

/// A real address that gets what an occupant is told.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Recipient<'a> {
    pub(crate) address: &'a Jid,
    /// `None` for an address at a bridge or at another server.
    pub(crate) session: Option<SessionId>,
}

impl Occupant {
    /// The real addresses of all that share the nick.
    pub fn addresses(&self) -> impl Iterator<Item = &Jid> {
        self.recipients().map(|one| one.address)
    }

    /// The client that sent its presence last.
    pub(super) fn recipient(&self) -> Recipient<'_> {
        Recipient {
            address: &self.address,
            session: self.session,
        }
    }

    /// All that share the nick, beginning with the one that sent its presence last.
    pub(crate) fn recipients(&self) -> impl Iterator<Item = Recipient<'_>> {
        let others = self.others.iter().rev().map(|client| Recipient {
            address: &client.address,
            session: client.session,
        });
        std::iter::once(self.recipient()).chain(others)
    }

    /// The occupant as if only the sender of this address had its nick.
    pub(super) fn only(&self, address: &Jid) -> Self {
        let mut one = self.clone();
        let others = std::mem::take(&mut one.others);
        if let Some(client) = others.into_iter().find(|it| it.address == *address) {
            one.show(client);
        }
        one
    }

    /// Takes the presence of a visitor, which others see from now on.
    pub(super) fn update(
        &mut self,
        request: &RoomRequest<'_>,
        presence: Checksummed<RoutedStanza>,
    ) {
        if self.address == request.from {
            self.presence = presence;
            return;
        }
        self.others.retain(|it| it.address != request.from);
        // Most nicks have two clients at most, and a vector would begin with space for four.
        self.others.reserve_exact(1);
        self.others.push(Client {
            address: self.address.clone(),
            session: self.session,
            presence: self.presence.clone(),
        });
        self.show(Client {
            address: request.from.clone(),
            session: self.session.and(Some(request.sender)),
            presence,
        });
    }

    /// Removes one of several clients.
    fn remove(&mut self, address: &Jid) {
        self.others.retain(|it| it.address != *address);
        if self.address == *address
            && let Some(next) = self.others.pop()
        {
            self.show(next);
        }
    }

    fn show(&mut self, client: Client) {
        self.address = client.address;
        self.session = client.session;
        self.presence = client.presence;
    }
}

/// Whether the sender may share this nick with the clients that have it.
pub(super) fn shares_nick(router: &Router, request: &RoomRequest<'_>, nick: &str) -> bool {
    let holder = own_occupant(router, request, nick);
    router.level() >= Level::SHARED_NICKS
        && holder.is_some_and(|it| it.session.is_some() || is_remote(router, &it.address))
}

/// Adds the sender to the clients of a nick without a word.
pub(super) fn put_client(cx: &mut Effects<'_>, request: &RoomRequest<'_>, nick: &str) {
    let presence = presence_in_room(cx, request, nick);
    change_occupant(cx, request.room, nick, |it| it.update(request, presence));
    cx.change_state(THIS, |rooms| {
        rooms.put_place(&request.from, request.room, nick)
    });
}

/// Takes one of several clients of a nick out of a room without a word. `None` if the nick has no
/// other client.
pub(super) fn take_client(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    nick: &str,
    address: &Jid,
) -> Option<Occupant> {
    let occupant = find_occupant(cx, room, nick);
    let leaving = occupant.filter(|it| !it.others.is_empty())?.only(address);
    change_occupant(cx, room, nick, |it| it.remove(address));
    cx.change_state(THIS, |rooms| rooms.remove_place(address, room));
    Some(leaving)
}

/// Gives a private message that an ended session of a user has not confirmed to a client that still
/// has the nick. Otherwise its sender would get an error, although that client has a copy. Returns
/// whether there is such a client.
pub(super) fn hand_over(cx: &mut Effects<'_>, user: BareJid<'_>, item: &Item) -> bool {
    let heir = item.stanza.to().and_then(|to| {
        let occupant = find_room(cx, BareJid::of(&to)?)?
            .occupants
            .get(to.split_once('/')?.1)?;
        occupant
            .session
            .filter(|_| occupant.address.entity() == Some(user))
    });
    let heir =
        heir.filter(|_| cx.level() >= Level::SHARED_NICKS && item.stanza.kind == Kind::Message);
    heir.is_some_and(|heir| cx.requeue(heir, item.clone()).is_ok())
}

/// Copies a private message to the other clients that share the nick of its sender (XEP-0280, 6.1).
pub(super) fn copy_private(cx: &mut Effects<'_>, request: &RoomRequest<'_>, nick: &str) {
    let occupant = own_occupant(cx, request, nick);
    let Some(occupant) = occupant.filter(|it| it.session.is_some() && !it.others.is_empty()) else {
        return;
    };
    let mut except = request
        .from
        .entity()
        .map(|it| cx.sessions_of(it))
        .unwrap_or_default();
    except.retain(|id| {
        *id == request.sender || occupant.recipients().all(|it| it.session != Some(*id))
    });
    carbons::copy_sent(cx, request.sender, &except, request.stanza);
}
