//! Messages that say nothing in their sender's words, and so need no right to speak.

use bytes::Bytes;

use super::{Kind, RoutedStanza, Stanza};
use crate::ns;
use crate::tag::{Child, Piece};
use crate::xml::{Element, Xml, element};

/// A longer id names no message, and could hold a text.
const MAX_ID_BYTES: usize = 256;
/// More emojis than these would be a post of their own.
const MAX_REACTIONS: usize = 16;

impl RoutedStanza {
    /// Whether the stanza has only chat states, receipts and markers, with no text among them.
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

        let is_fastened = self
            .child("apply-to", ns::FASTEN)
            .is_some_and(|it| it.children().any(|it| it.is("retract", ns::RETRACT[0])));

        let new = self
            .copy_of_id("retract", ns::RETRACT[1])
            .map(|it| it.empty());
        let old = self
            .copy_of_id("apply-to", ns::FASTEN)
            .filter(|_| is_fastened)
            .map(|it| it.child(element("retract").ns(ns::RETRACT[0]).empty()));
        if new.is_none() && old.is_none() {
            return None;
        }

        let origin = self
            .copy_of_id("origin-id", ns::STANZA_ID)
            .map(|it| it.empty());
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

    /// If it only reacts to a message (XEP-0444), the children that say so: the ids, the emojis and
    /// the hints for its storage. All other children are left out, so none can carry a post.
    pub fn bare_reactions(&self) -> Option<Xml> {
        if self.kind != Kind::Message || !self.answerable {
            return None;
        }

        // Leaving out a real text would let its sender believe that it has arrived.
        let is_fallback = |it: Child<'_>| {
            it.is("fallback", ns::FALLBACK) && it.value("for").as_deref() == Some(ns::REACTIONS)
        };
        let has_post = self.has_plain_child("body") && !self.children().any(is_fallback);
        if has_post || self.has_plain_child("subject") {
            return None;
        }

        // An empty list is valid: it takes the sender's reactions back.
        let given = self.child("reactions", ns::REACTIONS)?.children();
        let emojis = Vec::from_iter(given.filter(|it| it.name == "reaction").map(|it| it.text()));
        if emojis.len() > MAX_REACTIONS || !emojis.iter().all(|it| is_emoji(it)) {
            return None;
        }

        let reactions = self
            .copy_of_id("reactions", ns::REACTIONS)?
            .children(emojis.iter().map(|it| element("reaction").text(it)));
        let origin = self
            .copy_of_id("origin-id", ns::STANZA_ID)
            .map(|it| it.empty());
        let hints = ["store", "no-store", "no-permanent-store"]
            .into_iter()
            .filter(|it| self.has_child(it, ns::HINTS))
            .map(|it| element(it).ns(ns::HINTS).empty());
        Some([reactions].into_iter().chain(origin).chain(hints).collect())
    }

    /// A new element with the name, the namespace and the `id` of a child.
    fn copy_of_id(&self, name: &'static str, namespace: &str) -> Option<Element<'static>> {
        let id = self.child(name, namespace)?.value("id");
        let id = id.filter(|it| (1..=MAX_ID_BYTES).contains(&it.len()))?;
        Some(element(name).ns(namespace).attr("id", id))
    }
}

/// Whether a text has the shape of one emoji (UTS #51).
///
/// It uses fixed ranges instead of the tables of a library, because all builds must decide alike,
/// whichever version of Unicode they know.
fn is_emoji(text: &str) -> bool {
    const ZERO_WIDTH_JOINER: char = '\u{200d}';
    const EMOJI_STYLE: char = '\u{fe0f}';

    let is_region = |it: &char| matches!(it, '\u{1f1e6}'..='\u{1f1ff}');
    let is_tag = |it: &char| matches!(it, '\u{e0061}'..='\u{e007a}');
    let is_skin_tone = |it: &char| matches!(it, '\u{1f3fb}'..='\u{1f3ff}');
    let is_picture = |part: &[char]| match part {
        [base] => is_pictograph(*base),
        [base, tone] => is_pictograph(*base) && is_skin_tone(tone),
        _ => false,
    };

    let chars = Vec::from_iter(text.chars().filter(|it| *it != EMOJI_STYLE));
    match &chars[..] {
        // No emoji has more than 35 bytes, and styles must not fill a reaction without bound.
        _ if text.len() > 64 => false,
        // A keycap.
        ['0'..='9' | '#' | '*', '\u{20e3}'] => true,
        // The flag of a country.
        [first, second] if is_region(first) => is_region(second),
        // The flag of a part of a country.
        ['\u{1f3f4}', tags @ .., '\u{e007f}'] => tags.len() <= 6 && tags.iter().all(is_tag),
        _ => {
            let mut parts = chars.split(|it| *it == ZERO_WIDTH_JOINER);
            parts.clone().count() <= 4 && parts.all(is_picture)
        }
    }
}

/// Whether a character is in a block of pictures. Enclosed alphabets, which could spell a text, are
/// left out except for their few emojis.
const fn is_pictograph(it: char) -> bool {
    matches!(
        it,
        '©' | '®' | '‼' | '⁉' | '™' | 'ℹ' | 'Ⓜ' | '⤴' | '⤵' | '〰' | '〽' | '㊗' | '㊙'
            | '\u{2194}'..='\u{21aa}'
            | '\u{231a}'..='\u{23ff}'
            | '\u{25aa}'..='\u{27bf}'
            | '\u{2b05}'..='\u{2b55}'
            | '\u{1f000}'..='\u{1f0ff}'
            | '🅰' | '🅱' | '🅾' | '🅿'
            | '\u{1f18e}'..='\u{1f19a}'
            | '\u{1f200}'..='\u{1faff}'
    )
}

impl Stanza {
    /// Keeps only its addresses, id and type, and gives it these children.
    pub fn replace_content(&mut self, children: &Xml) {
        self.truncate();
        self.content = Bytes::from([children.as_bytes(), self.kind.end_tag()].concat());
        self.children = 1;
    }
}
