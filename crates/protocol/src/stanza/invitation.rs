//! Prepares stanzas about invitations for the log: adds to a request (XEP-0401) what `apply` cannot
//! provide, and removes tokens.

use bytes::Bytes;
use memchr::memmem;

use super::{Kind, RoutedStanza, Stanza};
use crate::jid::Jid;
use crate::ns;
use crate::tag::checked;
use crate::xml::element;

/// A random nonce, the hash of the token that is derived from it, and whether the client's domain
/// accepts registration.
pub type InvitationTicket = (u128, u128, bool);

impl Stanza {
    /// If this is a request for an invitation to the client's own domain, replaces its content with
    /// a new ticket. A request for a further step of the command gets none.
    pub fn put_invitation_ticket(
        &mut self,
        client: &Jid,
        ticket: impl FnOnce() -> Option<InvitationTicket>,
    ) {
        let is_own = |to: &Jid| to.as_str() == client.domain();
        if self.kind != Kind::Iq
            || !self.to.as_ref().is_some_and(is_own)
            || self.stanza_type().as_deref() != Some("set")
        {
            return;
        }

        let request = self.to_routed();
        let Some(command) = request.children().find(|it| it.is("command", ns::COMMANDS)) else {
            return;
        };

        let begins = command.value("sessionid").is_none()
            && matches!(
                command.value("action").as_deref(),
                None | Some("execute" | "complete")
            );
        let ticket = begins.then(ticket).flatten();
        let ticket = ticket.map(|(nonce, hash, registration)| {
            let ticket = element("ticket").attr("nonce", nonce).attr("hash", hash);
            ticket.attr("registration", registration).empty()
        });

        let start = element("command").ns(ns::COMMANDS);
        let command = start
            .attr_if("node", command.value("node"))
            .children(ticket);
        self.content = Bytes::from(String::from(command) + "</iq>");
        self.children = 1;
    }

    /// Replaces each token in `<preauth/>` (XEP-0379) for which `known` returns a hash with that
    /// hash. Other tokens stay, since a client may have issued them. A hash that the sender has
    /// written is removed, because hashes are no secret.
    pub fn hide_invitation_tokens(&mut self, known: impl Fn(&str) -> Option<u128>) {
        if self.kind == Kind::Message || memmem::find(&self.content, b"preauth").is_none() {
            return;
        }

        let stanza = self.to_routed();
        let old = checked(&self.content);
        let mut content = String::new();
        let mut kept_from = 0;
        for child in stanza.children().filter(|it| it.is("preauth", ns::PREAUTH)) {
            let token = child.value("token");
            let hash = token.as_deref().and_then(&known);
            if hash.is_some() || child.value("hash").is_some() {
                let preauth = element("preauth").ns(ns::PREAUTH).attr_if("hash", hash);
                let preauth = preauth.attr_if("token", token.filter(|_| hash.is_none()));
                content.push_str(&old[kept_from..child.at.start]);
                content.push_str(&String::from(preauth.empty()));
                kept_from = child.at.end;
            }
        }

        content.push_str(&old[kept_from..]);
        self.content = Bytes::from(content);
    }
}

impl RoutedStanza {
    /// The ticket that [`Stanza::put_invitation_ticket`] has put into this request.
    pub fn invitation_ticket(&self) -> Option<InvitationTicket> {
        let ticket = self.children().next()?.child("ticket")?;
        Some((
            ticket.value("nonce")?.parse().ok()?,
            ticket.value("hash")?.parse().ok()?,
            ticket.value("registration")? == "true",
        ))
    }
}
