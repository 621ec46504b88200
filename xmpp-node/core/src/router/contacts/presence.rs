//! Presence: who is told when a client comes, changes or goes (RFC 6121, 4).
//!
//! | A client | Who gets the presence |
//! |---|---|
//! | sends available presence | subscribed contacts, and all available clients of the user including itself |
//! | sends it for the first time | the same; the client then gets what waited for the user, the presence of contacts, and pending subscription requests |
//! | sends presence to an address (directed presence) | that address; it also gets unavailable presence when the client goes |
//! | sends unavailable presence, or its session ends | subscribed contacts, the other clients of the user, and addresses that got directed presence; also the client itself if it said so |
//!
//! A session that waits to be resumed keeps its presence. The server asks bridges for the presence
//! of contacts by probes, and bridges may ask for the presence of users in the same way.
//!
//! # Bounds
//! [`PRESENCE_BYTES`] of a stored presence, and [`DIRECTED`] addresses of directed presence a
//! session, or [`DIRECTED_BY_TEMPORARY`] if its user is temporary. If no space is left for presences,
//! only the fact that the client is available is stored.
//!
//! Length: one method for each way in which presence is sent.

use crate::error::StanzaCondition;
use crate::jid::Jid;
use crate::router::contacts::roster::Subscription;
use crate::router::{
    Availability, ChecksumHasher, ChecksumInput, Context, Level, Router, SessionId,
};
use crate::stanza::{Kind, Routed};

/// The longest presence that is accepted and stored, in bytes.
pub(crate) const PRESENCE_BYTES: usize = 16 << 10;
/// The number of addresses that are not subscribed to which a client may send available presence.
pub(crate) const DIRECTED: usize = 128;
/// The same for a temporary user. All of them together must not take the space of others.
pub(crate) const DIRECTED_BY_TEMPORARY: usize = 8;

impl ChecksumInput for Routed {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        let Self {
            kind,
            answerable,
            tag_len,
            bytes,
        } = self;
        hasher.number(*kind as u64);
        hasher.number(u64::from(*answerable));
        tag_len.feed(hasher);
        hasher.bytes(bytes);
    }
}

impl Router {
    /// Handles a presence that a client sends to an address. Returns whether it is to be routed
    /// like other stanzas.
    pub(crate) fn presence_from_client(
        &mut self,
        sender: SessionId,
        stanza: &Routed,
        context: &mut Context<'_>,
    ) -> bool {
        let kind = stanza.stanza_type();
        if let Some(what) = kind.as_deref().and_then(Subscription::from_type) {
            self.send_subscription(sender, what, stanza, context);
            return false;
        }
        let to = stanza.to().unwrap_or_default();
        let bare = to.split('/').next().unwrap_or_default();
        let username = self.username_of(sender);
        let shown = username.is_some_and(|username| self.is_visible_to(&username, bare));
        let most = match self.is_temporary(sender) {
            true => DIRECTED_BY_TEMPORARY,
            false => DIRECTED,
        };
        let full = self.is_full();
        let Some(session) = self.sessions.get_mut(&sender) else {
            return true;
        };
        // While the client itself is not available, only addresses that got directed presence are
        // told when it goes (RFC 6121, 4.6.3).
        let covered = shown && session.availability.is_some();
        match kind.as_deref() {
            None if covered || session.directed.contains_key(&*to) => {}
            None if session.directed.len() >= most || full => {
                self.bounce(sender, stanza, StanzaCondition::ResourceConstraint, context);
                return false;
            }
            None => {
                self.kept_bytes += to.len() as u64;
                session.directed.insert(to.into_owned(), ());
            }
            Some("unavailable") => {
                if session.directed.remove(&*to).is_some() {
                    self.kept_bytes -= to.len() as u64;
                }
            }
            Some("error") => {}
            // Probes are sent by servers, not by clients (RFC 6121, 4.3).
            Some(_) => {
                self.bounce(sender, stanza, StanzaCondition::BadRequest, context);
                return false;
            }
        }
        true
    }

    /// Handles a presence without an address: the client says whether it is available.
    pub(crate) fn route_own_presence(
        &mut self,
        sender: SessionId,
        stanza: &Routed,
        context: &mut Context<'_>,
    ) {
        let session = self.sessions.get_mut(&sender);
        let Some(session) = session.filter(|session| session.is_client()) else {
            return self.bounce(sender, stanza, StanzaCondition::BadRequest, context);
        };
        match stanza.stanza_type().as_deref() {
            None if stanza.bytes.len() > PRESENCE_BYTES => {
                self.bounce(sender, stanza, StanzaCondition::NotAcceptable, context);
            }
            None => {
                let priority = stanza.child_text("priority");
                let priority = priority.and_then(|text| text.trim().parse().ok());
                let show = stanza.child_text("show");
                let idle = matches!(show.as_deref(), Some("away" | "xa" | "dnd"));
                let first = session.availability.is_none();
                session.availability = Some(Availability {
                    priority: priority.unwrap_or_default(),
                    // This sorts resources that are away below all others.
                    place: match idle {
                        true => (0, context.index as u32),
                        false => (context.index, context.offset),
                    },
                });
                let full = session.name.as_str().to_owned();
                let old = session.presence.take();
                self.kept_bytes -= old.map_or(0, |old| old.bytes.len() as u64);
                // A copy, which does not keep its batch in memory. If no space is left, only that
                // the client is available.
                let kept = match self.kept_bytes >= self.limits.kept_bytes() {
                    true => Routed::made(Kind::Presence, &[("from", &full), ("to", &full)], ""),
                    false => stanza.readdressed(&full, &full),
                };
                let cost = kept.bytes.len() as u64;
                session.presence = Some(kept.into());
                self.kept_bytes += cost;
                self.ledger.delivered += 1;
                // Stanzas that waited come first, because they were sent earlier.
                self.deliver_offline_of(sender, context);
                // The client itself and the user's other clients are told like the contacts.
                self.broadcast(sender, stanza, context);
                if first {
                    self.send_initial_presence(sender, context);
                }
            }
            Some("unavailable") => {
                let full = session.name.as_str().to_owned();
                let shown = session.availability.is_some();
                self.ledger.delivered += 1;
                self.end_presence(sender, Some(stanza), context);
                if shown && self.level >= Level::DEVICES {
                    // It was among the available clients when it said so (RFC 6121, 4.5.2).
                    self.reply_with_own_id(sender, stanza.readdressed(&full, &full), context);
                }
                self.deliver_offline_of(sender, context);
            }
            Some(_) => self.bounce(sender, stanza, StanzaCondition::BadRequest, context),
        }
    }

    /// Ends the availability of a client. All who were told that it is available are told that it
    /// is not.
    pub(crate) fn end_presence(
        &mut self,
        id: SessionId,
        said: Option<&Routed>,
        context: &mut Context<'_>,
    ) {
        let Some(name) = self.sessions.get(&id).map(|session| session.name.clone()) else {
            return;
        };
        self.leave_rooms(&name, said, context);
        let Some(session) = self.sessions.get_mut(&id) else {
            return;
        };
        session.availability = None;
        self.kept_bytes -= session.kept_bytes();
        let told = session.presence.take().is_some();
        let directed = std::mem::take(&mut session.directed);
        let full = session.name.as_str().to_owned();
        let username = session.name.local().unwrap_or_default().to_owned();
        // A farewell may not be longer than an available presence.
        let said = said.filter(|said| said.bytes.len() <= PRESENCE_BYTES);
        let gone = said.map_or_else(|| unavailable(&full, &full), Routed::clone);
        if told {
            self.broadcast(id, &gone, context);
        }
        for address in directed.into_map().into_keys() {
            if !(told && self.is_visible_to(&username, &address)) {
                self.send_to(&address, &gone.readdressed(&full, &address), context);
            }
        }
    }

    /// Sends a presence to the subscribed contacts, and to the user's own available clients.
    fn broadcast(&mut self, sender: SessionId, stanza: &Routed, context: &mut Context<'_>) {
        let Some(session) = self.sessions.get(&sender) else {
            return;
        };
        let full = session.name.as_str().to_owned();
        let username = session.name.local().unwrap_or_default().to_owned();
        for contact in self.contacts(&username, |contact| contact.from) {
            // Nothing is sent to users who are away.
            let away = contact.split_once('@').is_some_and(|(other, domain)| {
                domain == self.domain && self.available(other).is_empty()
            });
            if !away {
                self.send_to(&contact, &stanza.readdressed(&full, &contact), context);
            }
        }
        for (session, name) in self.available(&username) {
            self.reply_with_own_id(session, stanza.readdressed(&full, &name), context);
        }
    }

    /// Sends a client that has just become available the presences and subscription requests that
    /// it has missed.
    fn send_initial_presence(&mut self, to: SessionId, context: &mut Context<'_>) {
        let Some(session) = self.sessions.get(&to) else {
            return;
        };
        let full = session.name.as_str().to_owned();
        let username = session.name.local().unwrap_or_default().to_owned();
        let own = self.address_of(&username);
        for contact in self.contacts(&username, |contact| contact.to) {
            self.send_presence_of_contact(&contact, &own, (to, &full), context);
        }
        for contact in self.contacts(&username, |contact| contact.pending_in) {
            if self.has_blocked(&own, &contact) {
                continue;
            }
            let asked = self.subscription_request(&username, &contact);
            self.reply_with_own_id(to, asked, context);
        }
        for (session, _) in self.available(&username) {
            if session != to {
                self.send_presence_of(session, to, &full, context);
            }
        }
    }

    /// Sends the presence of a contact to a client of the user `own`. A bridge is asked for it.
    pub(super) fn send_presence_of_contact(
        &mut self,
        contact: &str,
        own: &str,
        (to, full): (SessionId, &str),
        context: &mut Context<'_>,
    ) {
        match contact.split_once('@') {
            Some((other, domain)) if domain == self.domain => {
                let other = other.to_owned();
                if self.is_visible_to(&other, own) && !self.are_apart(own, contact) {
                    self.send_presence_of_user(&other, to, full, context);
                }
            }
            _ => {
                let attributes = [("from", full), ("to", contact), ("type", "probe")];
                let probe = Routed::made(Kind::Presence, &attributes, "");
                self.send_to(contact, &probe, context);
            }
        }
    }

    /// Answers a bridge that asks for the presence of a user.
    pub(crate) fn answer_probe(
        &mut self,
        sender: SessionId,
        username: &str,
        stanza: &Routed,
        context: &mut Context<'_>,
    ) {
        self.ledger.delivered += 1;
        let own = self.address_of(username);
        let from = stanza
            .from()
            .and_then(|from| Jid::from_normalized(&from).ok());
        let Some(from) = from else { return };
        if !self.is_visible_to(username, from.bare_str()) {
            let attributes = [
                ("from", own.as_str()),
                ("to", from.bare_str()),
                ("type", "unsubscribed"),
            ];
            let no = Routed::made(Kind::Presence, &attributes, "");
            self.reply_with_own_id(sender, no, context);
        } else if self.available(username).is_empty() {
            self.reply_with_own_id(sender, unavailable(&own, from.as_str()), context);
        } else {
            self.send_presence_of_user(username, sender, from.as_str(), context);
        }
    }

    /// Sends the presence of a user to a contact that is subscribed from now on.
    pub(crate) fn show_presence(
        &mut self,
        username: &str,
        contact: &str,
        context: &mut Context<'_>,
    ) {
        for (session, full) in self.available(username) {
            let presence = self
                .sessions
                .get(&session)
                .and_then(|found| found.presence.clone());
            if let Some(presence) = presence {
                self.send_to(contact, &presence.readdressed(&full, contact), context);
            }
        }
    }

    /// Sends unavailable presence to a contact that is not subscribed any more.
    pub(crate) fn hide_presence(
        &mut self,
        username: &str,
        contact: &str,
        context: &mut Context<'_>,
    ) {
        for (_, full) in self.available(username) {
            self.send_to(contact, &unavailable(&full, contact), context);
        }
    }

    /// Sends a stanza of the server's own to an address: to the client with that full address, to
    /// all available clients of a user, or to a bridge. No presence passes between a user and an
    /// address that the user has blocked.
    pub(crate) fn send_to(&mut self, to: &str, stanza: &Routed, context: &mut Context<'_>) {
        let subscription = stanza
            .stanza_type()
            .is_some_and(|kind| Subscription::from_type(&kind).is_some());
        let from = stanza.from().unwrap_or_default();
        if !subscription && self.are_apart(&from, to) {
            return;
        }
        let Ok(to) = Jid::from_normalized(to) else {
            return;
        };
        if to.domain() == self.domain && to.is_bare() {
            for (session, _) in self.available(to.local().unwrap_or_default()) {
                self.reply_with_own_id(session, stanza.clone(), context);
            }
        } else if let Some(session) = self.session_of(&to, stanza) {
            let end = |router: &Self| Some(router.sessions.get(&session)?.queue.end());
            let before = end(self);
            self.reply_with_own_id(session, stanza.clone(), context);
            if end(self) > before {
                self.note_sent(session, stanza);
            }
        }
    }

    /// Sends the presences of all clients of a user to one session, whose address is `to`.
    fn send_presence_of_user(
        &mut self,
        username: &str,
        session: SessionId,
        to: &str,
        context: &mut Context<'_>,
    ) {
        for (shown, _) in self.available(username) {
            self.send_presence_of(shown, session, to, context);
        }
    }

    fn send_presence_of(
        &mut self,
        of: SessionId,
        session: SessionId,
        to: &str,
        context: &mut Context<'_>,
    ) {
        let shown = self.sessions.get(&of);
        let presence = shown.and_then(|shown| {
            let presence = shown.presence.as_ref()?;
            Some(presence.readdressed(shown.name.as_str(), to))
        });
        if let Some(presence) = presence {
            self.reply_with_own_id(session, presence, context);
        }
    }

    /// Whether the owner of a bare address may see the presence of a user.
    fn is_visible_to(&self, username: &str, to: &str) -> bool {
        let user = self.users.get(username);
        user.is_some_and(|user| user.roster.get(to).is_some_and(|contact| contact.from))
    }

    /// The available clients of a user, with their full addresses.
    pub(super) fn available(&self, username: &str) -> Vec<(SessionId, String)> {
        let sessions = self.sessions_of(username).into_iter();
        let available = sessions.filter_map(|id| {
            let session = self.sessions.get(&id)?;
            session.availability?;
            Some((id, session.name.as_str().to_owned()))
        });
        available.collect()
    }

    pub(super) fn contacts(
        &self,
        username: &str,
        wanted: impl Fn(&crate::router::contacts::roster::Contact) -> bool,
    ) -> Vec<String> {
        let roster = self.users.get(username).map(|user| user.roster.iter());
        let wanted = roster
            .into_iter()
            .flatten()
            .filter(|(_, contact)| wanted(contact));
        wanted.map(|(jid, _)| jid.clone()).collect()
    }
}

pub(super) fn unavailable(from: &str, to: &str) -> Routed {
    let attributes = [("from", from), ("to", to), ("type", "unavailable")];
    Routed::made(Kind::Presence, &attributes, "")
}
