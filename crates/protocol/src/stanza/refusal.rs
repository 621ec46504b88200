//! A stanza that its sender's node refuses with a text. Only `apply` sends errors, so the text goes
//! through the log, in place of the content.

use super::{RoutedStanza, Stanza};
use crate::ns;
use crate::xml::element;

const MAX_TEXT_CHARS: usize = 300;

impl Stanza {
    /// Keeps only what an error reply needs, and a text for that reply. The text is cut, and loses
    /// the characters that XML forbids.
    pub fn refuse(&mut self, text: &str) {
        let allowed = text
            .chars()
            .filter(|it| !matches!(it, '\u{fffe}' | '\u{ffff}'))
            .map(|it| if it.is_control() { ' ' } else { it });
        let text: String = allowed.take(MAX_TEXT_CHARS).collect();
        let refusal = element("refusal").ns(ns::REFUSAL).text(text);

        self.replace_content(&refusal);
    }
}

impl RoutedStanza {
    /// The text that [`Stanza::refuse`] has left.
    pub fn refusal_text(&self) -> Option<String> {
        Some(self.child("refusal", ns::REFUSAL)?.text())
    }
}
