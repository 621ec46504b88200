//! What remains of a stanza from another server that cannot be passed on whole.
//!
//! Only addresses, `id`, `type` and an error of at most [`MAX_TEXT_CHARS`] enter the log.

use bytes::Bytes;

use super::{Kind, RoutedStanza, Stanza};
use crate::error::StanzaCondition;
use crate::ns;
use crate::xml::{Xml, element};

/// A longer `id` is not repeated in an error.
const MAX_ID_BYTES: u32 = 4096;
const MAX_TEXT_CHARS: usize = 300;

impl Stanza {
    /// Keeps only what an error reply needs: addresses, `id` and `type`.
    pub fn truncate(&mut self) {
        let values = [self.id, self.stanza_type];
        self.kept.retain(|attribute| {
            let mut values = values.iter().flatten();
            attribute.len() <= MAX_ID_BYTES && values.any(|value| value.end + 1 == attribute.end)
        });
        self.content = Bytes::from_static(self.kind.end_tag());
        self.children = 0;
    }

    /// Whether this is an error or the result of an IQ, for which its recipient may wait.
    pub fn is_answer(&self) -> bool {
        let is_addressed = self.from_error.is_none() && self.to_error.is_none();
        is_addressed
            && match self.kind {
                Kind::Iq => !self.answerable && self.id.is_some(),
                Kind::Message | Kind::Presence => self.stanza_type().as_deref() == Some("error"),
            }
    }

    /// Reduces an error to its condition and its text, without the stanza that it quotes. `false`
    /// if it has no `<error/>`.
    pub fn keep_only_error(&mut self) -> bool {
        // The quoted stanza comes first, and may have such a child too.
        let error = self.children().filter(|it| it.name == "error").last();
        let Some(error) = error.filter(|_| self.stanza_type().as_deref() == Some("error")) else {
            return false;
        };

        let mut known = StanzaCondition::ALL.iter().copied();
        let condition = known.find(|it| error.child(it.as_str()).is_some());
        let text = error.text_of("text").unwrap_or_default();
        let text: String = text.chars().take(MAX_TEXT_CHARS).collect();
        self.become_error(
            condition.unwrap_or(StanzaCondition::UndefinedCondition),
            &text,
        );
        true
    }

    /// Replaces the stanza with an error that has the same addresses and the same `id`.
    pub fn become_error(&mut self, condition: StanzaCondition, text: &str) {
        let id = self.id().filter(|it| it.len() <= MAX_ID_BYTES as usize);
        let start = element(self.kind.as_str()).attr_if("id", id);
        let tag = start.attr("type", "error").start_tag();

        self.kept = Vec::new();
        self.id = None;
        self.read_attributes(&tag)
            .expect("the writer makes well-formed tags");
        self.tag = tag.into();
        self.content = [error(condition, text).as_bytes(), self.kind.end_tag()]
            .concat()
            .into();
        self.children = 1;
    }
}

impl RoutedStanza {
    /// The error that takes the place of the answer to an IQ; `None` for any other stanza.
    #[must_use]
    pub fn error_instead(&self, condition: StanzaCondition, text: &str) -> Option<Self> {
        let is_answer = matches!(self.stanza_type().as_deref(), Some("result" | "error"));
        if self.kind != Kind::Iq || !is_answer {
            return None;
        }

        let from = self.from()?;
        let to = self.to()?;
        let id = self.id()?;
        let attributes = [
            ("from", &*from),
            ("to", &to),
            ("id", &id),
            ("type", "error"),
        ];
        let mut stanza = Self::made(Kind::Iq, &attributes, &error(condition, text));
        stanza.answerable = false;
        Some(stanza)
    }
}

fn error(condition: StanzaCondition, text: &str) -> Xml {
    let text = (!text.is_empty()).then(|| element("text").ns(ns::STANZA_ERRORS).text(text));
    element("error")
        .attr("type", condition.error_type().as_str())
        .child(element(condition.as_str()).ns(ns::STANZA_ERRORS).empty() + text.unwrap_or_default())
}
