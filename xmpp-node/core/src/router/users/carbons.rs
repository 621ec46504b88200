//! Copies of messages for all clients of a user (XEP-0280).
//!
//! | A message | Clients that get a copy |
//! |---|---|
//! | that a client of the user sends | all others of the user, unless the message is for the user itself |
//! | that a client of the user receives | all others of the user, except the sender |
//!
//! Only clients that asked for copies get them, whether or not they are available. A message that
//! waited for the user reaches one client and is not copied. A client that gets copies and has lost
//! its connection is the last choice for the original message, so that a sleeping phone takes no
//! messages away from the client that is in use.
//!
//! A copy is a stanza of the server's own: it does not count as an accepted stanza, and is dropped
//! with the session of its client. It contains the `stanza-id` of the original. If the session that
//! had the original ends, the client with the copy may get the original too, and recognises it by
//! that id.
//!
//! Copies and chat states are dropped if half of a client's queue is full. Otherwise they would pile up for a sleeping phone, and
//! messages for the user would be refused.

use crate::jid::Jid;
use crate::ns;
use crate::router::{Context, Level, Router, Session, SessionId};
use crate::stanza::{Kind, Routed};

impl Router {
    /// Switches copies on or off, if a client requests that of its own user. Returns `false` for any
    /// other request.
    pub(crate) fn carbons_request(
        &mut self,
        sender: SessionId,
        stanza: &Routed,
        context: &mut Context<'_>,
    ) -> bool {
        let wanted = match stanza.payload() {
            Some((name, Some(namespace))) if namespace == ns::CARBONS => match name {
                "enable" => true,
                "disable" => false,
                _ => return false,
            },
            _ => return false,
        };
        let set = stanza.stanza_type().as_deref() == Some("set");
        let reply = stanza.result_reply("").filter(|_| set);
        let session = self.sessions.get_mut(&sender);
        let (Some(reply), Some(session)) = (reply, session) else {
            return false;
        };
        session.options.carbons = wanted;
        self.ledger.delivered += 1;
        self.reply(sender, reply, context);
        true
    }

    /// A message as its recipient gets it. Only early versions of XEP-0280 remove `<private/>`.
    pub(super) fn as_delivered(&self, message: Routed) -> Routed {
        match (Level::DEVICES..Level::INTEROP).contains(&self.level) {
            true => message.without_child("private", ns::CARBONS),
            false => message,
        }
    }

    /// Copies a message that a client has sent to all clients of its user but `except`, among which the sender is.
    pub(crate) fn copy_sent(
        &mut self,
        sender: SessionId,
        except: &[SessionId],
        message: &Routed,
        context: &mut Context<'_>,
    ) {
        let Some(user) = self.sessions.get(&sender).map(|session| &session.name) else {
            return;
        };
        // An invitation comes from the room.
        if message.from().as_deref() != Some(user.as_str()) {
            return;
        }
        let to = message.to();
        let to_itself = to.is_some_and(|to| to.split('/').next() == Some(user.bare_str()));
        // What the user's own clients receive is copied then.
        if !to_itself {
            let user = user.clone();
            self.copy("sent", &user, except, message, context);
        }
    }

    /// Queues a stanza for a client, or bounces it if the queue is full. A message is copied to the
    /// user's other clients.
    pub(crate) fn deliver_to_client(
        &mut self,
        sender: SessionId,
        recipient: SessionId,
        stanza: Routed,
        context: &mut Context<'_>,
    ) {
        if stanza.kind != Kind::Message || self.level < Level::DEVICES {
            return self.deliver(sender, recipient, stanza, context);
        }
        if self.is_half_full(recipient) && stanza.is_chat_state() {
            self.ledger.discarded += 1;
            return;
        }
        // The text is shared, not copied.
        let message = stanza.clone();
        let stanza = self.as_delivered(stanza);
        if self.deliver_or_bounce(sender, recipient, stanza, context)
            && let Some(user) = self
                .sessions
                .get(&recipient)
                .map(|found| found.name.clone())
        {
            self.copy("received", &user, &[sender, recipient], &message, context);
        }
    }

    /// Copies a message to all clients of a user but `except`. `direction` is the name of the element
    /// that says how the user is concerned.
    fn copy(
        &mut self,
        direction: &str,
        user: &Jid,
        except: &[SessionId],
        message: &Routed,
        context: &mut Context<'_>,
    ) {
        let wants = |id: &SessionId| {
            let copied = |session: &Session| session.options.carbons;
            !except.contains(id)
                && self.sessions.get(id).is_some_and(copied)
                && !self.is_half_full(*id)
        };
        let mut others = self.sessions_of(user.local().unwrap_or_default());
        others.retain(wants);
        if others.is_empty() || !message.is_copied(direction == "received") {
            return;
        }
        let own = user.bare_str();
        let id = format!(
            "<stanza-id xmlns='{}' id='{}' by='{own}'/>",
            ns::STANZA_ID,
            self.stanza_id(context.index, context.offset)
        );
        let payload = format!(
            "<{direction} xmlns='{}'><forwarded xmlns='{}'>{}</forwarded></{direction}>",
            ns::CARBONS,
            ns::FORWARD,
            message.forwarded(&id)
        );
        let message_type = message.stanza_type();
        let message_type = message_type.as_deref().unwrap_or("normal");
        // The present place in the log belongs to the message itself.
        context.offset += 1;
        for other in others {
            let Some(to) = self.sessions.get(&other).map(|found| found.name.clone()) else {
                continue;
            };
            let attributes = [("from", own), ("to", to.as_str()), ("type", message_type)];
            let copy = Routed::made(Kind::Message, &attributes, &payload);
            self.reply_with_own_id(other, copy, context);
        }
    }
}
