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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ns;
    use crate::stream::websocket::from_stream;
    use crate::xml::stream_header;

    #[test]
    fn output_is_cut_as_the_strict_framer_cuts_it() {
        let stream = stream_header(ns::CLIENT).start_tag()
            + "<message><message a='/>'><b/>/></message><![CDATA[</message>]]></message>\
               <presence/> <iq><stream:x></stream:x ></iq></stream:stream>";
        let messages = |mut framer: Framer, size| {
            let mut all = Vec::new();
            for part in stream.as_bytes().chunks(size) {
                framer.buffer().extend_from_slice(part);
                while let Some(frame) = framer.next_frame().expect("well-formed") {
                    all.push(from_stream(&frame));
                }
            }
            all
        };

        let expected = messages(Framer::new(Limits::NONE), stream.len());
        assert_eq!(expected.len(), 5);
        for size in [1, 7, stream.len()] {
            assert_eq!(messages(Framer::for_output(), size), expected);
        }
    }
}
