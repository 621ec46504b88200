//! What clients store at their server (XEP-0049), such as the rooms that they enter by themselves (XEP-0048).
//!
//! The server keeps each element as it was sent, by its name and namespace, and never looks into it.
//!
//! # Bounds
//! A user stores at most [`ELEMENTS`] elements of [`STORED_BYTES`] together. They count towards the
//! same limit as contacts. A temporary user stores none.

use std::sync::Arc;

use crate::error::StanzaCondition;
use crate::ns;
use crate::router::{ChecksummedMap, Context, Router, SessionId};
use crate::stanza::Routed;
use crate::tag::Child;
use crate::text::escape;

/// The most elements of a user.
const ELEMENTS: usize = 100;
/// The most bytes of them.
const STORED_BYTES: u64 = 128 << 10;
/// The bytes that an element counts for in addition to its text.
const OVERHEAD: u64 = 128;

/// The elements that the clients of a user have stored.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Storage {
    /// The elements by their names and namespaces. Clones share them until one changes.
    elements: Arc<ChecksummedMap<String, String>>,
}

impl Storage {
    /// Stands for all elements in the digest; 0 if there are none.
    pub(crate) fn checksum(&self) -> u64 {
        self.elements.checksum()
    }

    /// The bytes that the elements count for in the state.
    pub(crate) fn cost(&self) -> u64 {
        let cost = |(key, element): (&String, &String)| (key.len() + element.len()) as u64;
        self.iter().map(|entry| cost(entry) + OVERHEAD).sum()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&String, &String)> {
        self.elements.iter()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.elements.is_empty()
    }

    fn put(&mut self, key: String, element: &str) {
        Arc::make_mut(&mut self.elements).insert(key, element.to_owned());
    }
}

impl FromIterator<(String, String)> for Storage {
    fn from_iter<T: IntoIterator<Item = (String, String)>>(elements: T) -> Self {
        let mut new = Self::default();
        for (key, element) in elements {
            new.put(key, &element);
        }
        new
    }
}

impl Router {
    /// Answers a client's request to store or read an element. Returns `false` if the stanza is no such request.
    pub(crate) fn storage_request(
        &mut self,
        sender: SessionId,
        username: &str,
        stanza: &Routed,
        context: &mut Context<'_>,
    ) -> bool {
        let query = stanza.children().next();
        let Some(query) = query.filter(|query| query.is("query", ns::PRIVATE)) else {
            return false;
        };
        let answer = match stanza.stanza_type().as_deref() {
            Some("get") => self.stored(sender, username, &query),
            Some("set") if stanza.declares_prefix() => Err(StanzaCondition::BadRequest),
            Some("set") => self.store(username, &query),
            _ => return false,
        };
        self.answer(sender, stanza, answer, context);
        true
    }

    fn stored(
        &self,
        sender: SessionId,
        username: &str,
        query: &Child<'_>,
    ) -> Result<String, StanzaCondition> {
        let wanted = query.children().next();
        let wanted = wanted.ok_or(StanzaCondition::BadRequest)?;
        let key = key(&wanted).ok_or(StanzaCondition::BadRequest)?;
        let user = self.users.get(username);
        let found = user.and_then(|user| user.storage.elements.get(&key));
        let element = match found {
            Some(element) => element.clone(),
            // XEP-0049, 2.2: what was never stored is empty.
            None => format!(
                "<{} xmlns='{}'/>",
                wanted.name,
                escape(wanted.namespace().unwrap_or_default())
            ),
        };
        if !self.has_space_for_reply(sender, element.len() as u64) {
            return Err(StanzaCondition::ResourceConstraint);
        }
        Ok(format!("<query xmlns='{}'>{element}</query>", ns::PRIVATE))
    }

    fn store(&mut self, username: &str, query: &Child<'_>) -> Result<String, StanzaCondition> {
        let user = self.users.get(username);
        let user = user.ok_or(StanzaCondition::ItemNotFound)?;
        if user.is_temporary() {
            return Err(StanzaCondition::NotAllowed);
        }
        let mut new = user.storage.clone();
        let old = new.cost();
        // What stands outside of an element is not stored with it, so it must not need a prefix from there.
        if query.declares_prefix() || query.children().next().is_none() {
            return Err(StanzaCondition::BadRequest);
        }
        for element in query.children() {
            let key = key(&element).ok_or(StanzaCondition::BadRequest)?;
            new.put(key, element.whole);
        }
        let cost = new.cost();
        let fits = cost <= STORED_BYTES && self.kept_bytes - old + cost <= self.limits.kept_bytes();
        if new.elements.len() > ELEMENTS || cost > old && !fits {
            return Err(StanzaCondition::ResourceConstraint);
        }
        self.users.change(username, |user| user.storage = new);
        self.kept_bytes = self.kept_bytes - old + cost;
        Ok(String::new())
    }
}

/// The name and the namespace of an element; `None` if it has no namespace of its own.
fn key(element: &Child<'_>) -> Option<String> {
    let namespace = element.namespace().filter(|it| *it != ns::PRIVATE)?;
    Some(format!("{{{namespace}}}{}", element.name))
}
