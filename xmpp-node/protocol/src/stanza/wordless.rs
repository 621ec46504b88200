//! Messages that say nothing in their sender's words, and so need no right to speak.

use bytes::Bytes;

use super::{Kind, RoutedStanza, Stanza};
use crate::ns;
use crate::tag::{Child, Piece};
use crate::xml::{Xml, element};

/// A longer id names no message, and could hold a text.
const MAX_ID_BYTES: usize = 256;

impl RoutedStanza {
    /// Whether it has only chat states, receipts and markers, with no text among them.
    pub fn is_signal(&self) -> bool {
        let is_bare = |child: Child<'_>| {
            let is_known = matches!(
                child.namespace(),
                Some(ns::CHAT_STATES | ns::RECEIPTS | ns::CHAT_MARKERS | ns::HINTS | ns::STANZA_ID)
            );
            is_known && child.inner().is_empty()
        };
        let is_blank = |piece| match piece {
            Piece::Text(text) | Piece::CData(text) => text.trim().is_empty(),
            Piece::Start(_) | Piece::End => true,
        };

        self.children().all(is_bare) && self.pieces().all(is_blank)
    }

    /// If it is a retraction (XEP-0424), the children that say so, with nothing but their ids.
    pub fn bare_retraction(&self) -> Option<Xml> {
        if self.kind != Kind::Message || !self.answerable {
            return None;
        }

        let copy = |name: &'static str, namespace: &str| {
            let id = self.child(name, namespace)?.value("id");
            let id = id.filter(|it| (1..=MAX_ID_BYTES).contains(&it.len()))?;
            Some(element(name).ns(namespace).attr("id", id))
        };
        let is_fastened = self
            .child("apply-to", ns::FASTEN)
            .is_some_and(|it| it.children().any(|it| it.is("retract", ns::RETRACT[0])));

        let new = copy("retract", ns::RETRACT[1]).map(|it| it.empty());
        let old = copy("apply-to", ns::FASTEN)
            .filter(|_| is_fastened)
            .map(|it| it.child(element("retract").ns(ns::RETRACT[0]).empty()));
        if new.is_none() && old.is_none() {
            return None;
        }

        let origin = copy("origin-id", ns::STANZA_ID).map(|it| it.empty());
        let in_room = self
            .has_child("x", ns::MUC_USER)
            .then(|| element("x").ns(ns::MUC_USER).empty());
        let store = Some(element("store").ns(ns::HINTS).empty());
        Some(
            [new, old, origin, in_room, store]
                .into_iter()
                .flatten()
                .collect(),
        )
    }
}

impl Stanza {
    /// Keeps only its addresses, id and type, and gives it these children.
    pub fn replace_content(&mut self, children: &Xml) {
        self.truncate();
        self.content = Bytes::from([children.as_bytes(), self.kind.end_tag()].concat());
        self.children = 1;
    }
}
