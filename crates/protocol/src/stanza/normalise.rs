//! Normalises the addresses and nicks inside stanzas before they enter the log (RFC 6121, 2.1.5;
//! XEP-0191; XEP-0045).
//!
//! This must happen before the log, as for `from` and `to`. Nodes of two releases may know
//! different versions of Unicode, but must apply the same entry alike. Addresses at a domain that
//! `is_own` accepts follow RFC 7622: see [`Jid::parse_for`].

use std::borrow::Cow;

use bytes::{BufMut, BytesMut};

use super::{Kind, Stanza};
use crate::error::StanzaCondition;
use crate::jid::{Jid, JidError, Part};
use crate::ns;
use crate::tag::{Child, Children, TagReader, checked};
use crate::text::escape;

/// The fields of forms that hold a nick.
const NICK_FIELDS: [&str; 2] = ["muc#register_roomnick", "muc#roomnick"];

impl Stanza {
    /// Normalises the addresses in a request to change a contact list or affiliations with a room,
    /// to block or unblock addresses, or to enable or disable push. Other stanzas stay as they are.
    ///
    /// # Errors
    /// `bad-request` if an address is not valid, or `jid-malformed` for that of an app server.
    pub fn normalise_contacts(
        &mut self,
        is_own: impl Fn(&str) -> bool,
    ) -> Result<(), StanzaCondition> {
        if self.kind != Kind::Iq || self.stanza_type().as_deref() != Some("set") {
            return Ok(());
        }
        let mut edits = Edits::new(&self.content);
        let request = self.children().next();
        let list = request.iter().filter(|request| {
            let namespace = request.namespace();
            matches!(namespace, Some(ns::ROSTER | ns::BLOCKING | ns::MUC_ADMIN))
        });
        let items = list.flat_map(Child::children);
        for item in items.filter(|item| item.name == "item") {
            edits.attribute(&item, "jid", |it| address(it, &is_own))?;
        }

        // Another spelling of an app server would pass the rules for its domain.
        if let Some(push) = request.filter(|it| it.namespace() == Some(ns::PUSH)) {
            edits.attribute(&push, "jid", |it| {
                address(it, &is_own).map_err(|_| StanzaCondition::JidMalformed)
            })?;
        }

        if let Some(content) = edits.finish() {
            self.content = content.freeze();
        }
        Ok(())
    }

    /// Normalises all addresses and nicks in a stanza to a bare JID at a domain that `is_service`
    /// accepts. Other stanzas stay as they are.
    ///
    /// If the nick in `to` is not valid, the room becomes the recipient, so that the error comes
    /// from there.
    ///
    /// # Errors
    /// `bad-request` if an address is not valid, and `not-acceptable` if a nick is not.
    pub fn normalise_for_rooms(
        &mut self,
        is_service: impl Fn(&str) -> bool,
        is_own: impl Fn(&str) -> bool,
    ) -> Result<(), StanzaCondition> {
        if let Some(
            JidError::Empty(Part::Resource)
            | JidError::TooLong(Part::Resource)
            | JidError::Disallowed(Part::Resource),
        ) = self.to_error
        {
            let tag = TagReader::new(checked(&self.tag)).ok();
            let to = tag.and_then(|tag| tag.find(|name| name.is("to")));
            self.to = to
                .and_then(|to| Jid::parse_valid(&to.value()))
                .filter(|to| is_service(to.domain()));
            return Ok(());
        }

        let to_room = self
            .to
            .as_ref()
            .is_some_and(|to| to.is_bare() && is_service(to.domain()));
        if !to_room || !self.answerable || self.stanza_type().as_deref() == Some("groupchat") {
            return Ok(());
        }

        let address = |text: &str| address(text, &is_own);
        let address_or_none = |text: &str| match text {
            "" => Ok(String::new()),
            text => address(text),
        };

        let mut edits = Edits::new(&self.content);
        for payload in self.children() {
            if payload.is("x", ns::FORM) {
                edits.form(&payload)?;
                continue;
            }
            for child in payload.children() {
                match (payload.namespace(), child.name) {
                    (Some(ns::MUC_USER), "invite" | "decline") => {
                        edits.attribute(&child, "to", address)?
                    }
                    (Some(ns::MUC_OWNER), "destroy") => {
                        edits.attribute(&child, "jid", address_or_none)?
                    }
                    (Some(ns::MUC_ADMIN), "item") => {
                        edits.attribute(&child, "jid", address)?;
                        edits.attribute(&child, "nick", nick)?;
                    }
                    (Some(ns::PUBSUB_OWNER), "affiliations" | "subscriptions") => {
                        for entry in child.children() {
                            edits.attribute(&entry, "jid", address)?;
                        }
                    }
                    (Some(ns::REGISTER), "username") => edits.nick_in(&child)?,
                    (Some(ns::REGISTER), "x") => edits.form(&child)?,
                    _ => {}
                }
            }
        }

        if let Some(content) = edits.finish() {
            self.content = content.freeze();
        }
        Ok(())
    }

    /// Prepares what a bridge asks of the server for a user (XEP-0356): normalises the addresses
    /// inside, and removes forged ids from a wrapped message. Other stanzas stay as they are.
    ///
    /// # Errors
    /// `bad-request` if an address is not valid.
    pub fn normalise_privileged(
        &mut self,
        is_local: impl Fn(&str) -> bool,
        is_own: impl Fn(&str) -> bool,
    ) -> Result<(), StanzaCondition> {
        let is_for_server = self.to.as_ref().is_some_and(|to| {
            to.is_bare() && to.local().is_some() == (self.kind == Kind::Iq) && is_local(to.domain())
        });
        if !is_for_server || !self.answerable {
            return Ok(());
        }
        self.normalise_contacts(&is_own)?;

        let inner = self.children().find_map(|it| match it.name {
            "privilege" if self.kind == Kind::Message => it.child("forwarded")?.child("message"),
            "privileged_iq" if self.kind == Kind::Iq => it.child("iq"),
            _ => None,
        });
        let Some(inner) = inner else { return Ok(()) };

        let mut edits = Edits::new(&self.content);
        edits.attribute(&inner, "from", |it| address(it, &is_own))?;
        edits.attribute(&inner, "to", |it| address(it, &is_own))?;
        let forged = inner.children().filter(|it| is_local_id(it, &is_local));
        edits
            .parts
            .extend(forged.map(|it| (it.whole, String::new())));

        if let Some(content) = edits.finish() {
            self.content = content.freeze();
        }
        Ok(())
    }

    /// Removes each `<stanza-id/>` that claims to be from a domain that `is_local` accepts, or from
    /// a JID there (XEP-0359, 3).
    pub fn remove_stanza_ids(&mut self, is_local: impl Fn(&str) -> bool) {
        self.remove_children("stanza-id", |child| is_local_id(child, &is_local));
    }

    /// Removes from a stanza of another server what only this server may write: the ids of
    /// [`Self::remove_stanza_ids`], a `<delay/>` in the name of a local domain (XEP-0203), and
    /// the wrapper of a carbon (XEP-0280).
    pub fn remove_forgeries(&mut self, is_local: impl Fn(&str) -> bool) {
        if self.kind == Kind::Iq {
            return;
        }
        self.remove_stanza_ids(&is_local);
        self.remove_children("delay", |child| {
            let from = child
                .value("from")
                .and_then(|it| Jid::parse_foreign(&it).ok());
            child.is("delay", ns::DELAY) && from.is_some_and(|it| is_local(it.as_str()))
        });
        // A namespace can be written with escapes, but the name of an element cannot.
        self.remove_children("forwarded", |child| {
            child.is("sent", ns::CARBONS) || child.is("received", ns::CARBONS)
        });
    }

    /// Removes the chosen children. Content without the text `needle` is not taken apart.
    fn remove_children(&mut self, needle: &str, is_removed: impl Fn(&Child<'_>) -> bool) {
        if memchr::memmem::find(&self.content, needle.as_bytes()).is_none() {
            return;
        }
        let mut edits = Edits::new(&self.content);
        edits.parts.extend(
            self.children()
                .filter(is_removed)
                .map(|it| (it.whole, String::new())),
        );
        if let Some(content) = edits.finish() {
            self.content = content.freeze();
        }
    }

    pub(super) fn children(&self) -> Children<'_> {
        Children::new(checked(&self.tag), checked(&self.content))
    }
}

fn is_local_id(child: &Child<'_>, is_local: &impl Fn(&str) -> bool) -> bool {
    // Apps may take a spelling that we reject for one of our addresses.
    let by = child.value("by").and_then(|by| Jid::parse_valid(&by));
    child.is("stanza-id", ns::STANZA_ID) && by.is_some_and(|by| is_local(by.domain()))
}

fn address(text: &str, is_own: impl Fn(&str) -> bool) -> Result<String, StanzaCondition> {
    let jid = Jid::parse_for(text, is_own).map_err(|_| StanzaCondition::BadRequest)?;
    Ok(jid.as_str().to_owned())
}

/// An empty nick stays, since it has a meaning in lists.
fn nick(text: &str) -> Result<String, StanzaCondition> {
    match Jid::resourcepart(text) {
        Err(JidError::Empty(_)) => Ok(String::new()),
        other => other
            .map(Cow::into_owned)
            .map_err(|_| StanzaCondition::NotAcceptable),
    }
}

/// Parts of a stanza's content that do not overlap, and what replaces each.
struct Edits<'a> {
    content: &'a [u8],
    parts: Vec<(&'a str, String)>,
}

impl<'a> Edits<'a> {
    fn new(content: &'a [u8]) -> Self {
        Self {
            content,
            parts: Vec::new(),
        }
    }

    fn attribute(
        &mut self,
        element: &Child<'a>,
        name: &str,
        normalise: impl Fn(&str) -> Result<String, StanzaCondition>,
    ) -> Result<(), StanzaCondition> {
        if let Some(attribute) = element.attribute(name) {
            let normalised = normalise(&attribute.value())?;
            let normalised = escape(&normalised);
            if normalised != attribute.raw() {
                self.parts
                    .push((attribute.quoted, format!("'{normalised}'")));
            }
        }
        Ok(())
    }

    /// Normalises the nick that is the text of an element.
    fn nick_in(&mut self, element: &Child<'a>) -> Result<(), StanzaCondition> {
        let text = element.text();
        let normalised = nick(&text)?;
        if normalised != text {
            self.parts
                .push((element.inner(), escape(&normalised).into_owned()));
        }
        Ok(())
    }

    fn form(&mut self, form: &Child<'a>) -> Result<(), StanzaCondition> {
        let is_nick = |field: &Child<'_>| {
            field
                .value("var")
                .is_some_and(|name| NICK_FIELDS.contains(&&*name))
        };
        let mut values = form
            .children()
            .filter(is_nick)
            .filter_map(|it| it.child("value"));
        values.try_for_each(|value| self.nick_in(&value))
    }

    /// The new content; `None` if nothing changes.
    fn finish(mut self) -> Option<BytesMut> {
        self.parts.first()?;
        self.parts.sort_by_key(|(old, _)| old.as_ptr());
        let mut changed = BytesMut::new();
        let mut kept_from = 0;
        for (old, new) in self.parts {
            let start = old.as_ptr() as usize - self.content.as_ptr() as usize;
            changed.put_slice(&self.content[kept_from..start]);
            changed.put_slice(new.as_bytes());
            kept_from = start + old.len();
        }
        changed.put_slice(&self.content[kept_from..]);
        Some(changed)
    }
}
