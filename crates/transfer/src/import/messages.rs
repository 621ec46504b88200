//! Checks and converts the messages of an import.

use xmpp_core::jid::Jid;
use xmpp_core::modules::retention;
use xmpp_core::modules::transfer::Message;
use xmpp_core::router::Level;
use xmpp_core::stanza::Kind;
use xmpp_node_api::admin::transfer as api;
use xmpp_node_api::wire_text::import as reasons;

use super::{Converter, WINDOW_BYTES, xml};

const DAY: u64 = 86_400_000;
/// The longest id of an archived message, in bytes.
const MAX_ID_BYTES: usize = 256;

impl Converter {
    pub(super) fn waiting(&self, owner: &Jid, given: api::Message) -> Result<Message, String> {
        self.check_erasure(owner, given.time.unix_ms())?;

        let expires = retention::ends_queued(&self.router) == Some(true);
        let kept = self
            .archive
            .days
            .filter(|_| expires)
            .map(|it| u64::from(it) * DAY);
        if kept.is_some_and(|it| given.time.unix_ms().saturating_add(it) < self.now.unix_ms()) {
            return Err(reasons::PAST_RETENTION.to_owned());
        }

        // The message keeps the id of the archive, by which a client that finds it there too shows
        // it once.
        let ids_of = if self.archive.is_on {
            ""
        } else {
            owner.domain()
        };
        let mut stanza = xml::stanza(&*self.parse, &given.stanza, Kind::Message, ids_of)?;
        stanza.from.get_or_insert_with(|| owner.clone());
        stanza.to = Some(owner.clone());
        Ok(Message::new(
            String::new(),
            given.time.unix_ms(),
            &stanza.to_routed(),
        ))
    }

    pub(super) fn archived(
        &self,
        owner: &Jid,
        is_room: bool,
        given: api::Message,
    ) -> Result<Message, String> {
        let time = given.time.unix_ms();
        let now = self.now.unix_ms();
        // From that level on, `apply` gives it the present time.
        if time > now && self.level < Level::CARRIED_RESTRICTIONS {
            return Err(reasons::FUTURE_TIMESTAMP.to_owned());
        }
        let of_room = owner
            .entity()
            .and_then(|it| retention::kept_days(&self.router, it));
        let days = self.archive.days.into_iter().chain(of_room).min();
        if days.is_some_and(|days| time.saturating_add(u64::from(days) * DAY) < now) {
            return Err(reasons::PAST_RETENTION.to_owned());
        }
        self.check_erasure(owner, time)?;
        if !(1..=MAX_ID_BYTES).contains(&given.id.len()) {
            return Err("its id must have 1 to 256 bytes".to_owned());
        }
        xml::text(&given.id)?;
        let mut stanza = xml::stanza(&*self.parse, &given.stanza, Kind::Message, owner.domain())?;
        let from = stanza.from.get_or_insert_with(|| owner.clone());
        if is_room && from.bare_str() != owner.as_str() {
            return Err(reasons::NOT_FROM_OCCUPANT.to_owned());
        }
        stanza.to = if is_room {
            None
        } else {
            stanza.to.or_else(|| Some(owner.clone()))
        };
        Ok(Message::new(given.id, time, &stanza.to_routed()))
    }
}

/// Cuts messages into lists that each fill about one window.
pub(crate) fn chunks(messages: Vec<Message>) -> impl Iterator<Item = Vec<Message>> {
    let mut rest = messages.into_iter().peekable();
    std::iter::from_fn(move || {
        let mut chunk = Vec::new();
        let mut bytes = 0;
        while let Some(message) =
            rest.next_if(|it| bytes == 0 || bytes + it.size() <= WINDOW_BYTES as u64)
        {
            bytes += message.size();
            chunk.push(message);
        }
        Some(chunk).filter(|it| !it.is_empty())
    })
}
