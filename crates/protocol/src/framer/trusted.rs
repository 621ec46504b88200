//! Skips the content of elements that the server has written itself.
//!
//! A stanza was checked when it arrived. Checking it again for each browser in a large room would
//! cost more than routing it.

use super::scan::TokenKind;
use super::{Framer, Limits};
use crate::tag::is_empty_tag;

impl Framer {
    /// A framer without limits for the server's own output. It checks only the outermost tags of
    /// an element, and records nothing about its children.
    #[must_use]
    pub fn for_output() -> Self {
        Self {
            trusted: Some(Content::default()),
            ..Self::new(Limits::NONE)
        }
    }
}

/// The position inside a child of the stream.
#[derive(Debug, Default)]
pub(super) struct Content {
    open_elements: u32,
}

impl Content {
    /// Takes the next token, unless it is the end tag that follows the content.
    pub(super) fn skips(&mut self, kind: TokenKind, bytes: &[u8]) -> bool {
        match kind {
            TokenKind::StartTag => self.open_elements += u32::from(!is_empty_tag(bytes)),
            TokenKind::EndTag if self.open_elements == 0 => return false,
            TokenKind::EndTag => self.open_elements -= 1,
            TokenKind::Text | TokenKind::CData | TokenKind::Declaration => {}
        }
        true
    }
}
