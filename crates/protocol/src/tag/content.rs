//! Reads the content of checked elements with quick-xml.
//!
//! The router decides by what it reads here, so all builds must read alike, whichever release of
//! quick-xml they have. XML leaves no choice for content that passed the check. The tests here and
//! those against rxml (`framer::property_tests`) notice a release that reads it differently.

use std::borrow::Cow;

use quick_xml::Reader;
use quick_xml::escape::resolve_predefined_entity;
use quick_xml::events::Event;
use quick_xml::parser::{ElementParser, Parser as _};

use super::CDATA;

/// A piece of content.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Piece<'a> {
    /// A start tag, or an empty element's tag.
    Start(&'a str),
    /// An end tag.
    End,
    /// Character data as written.
    Text(&'a str),
    /// The content of a CDATA section.
    CData(&'a str),
}

/// Splits checked content into pieces, which are slices of it. Stops at anything that cannot have
/// passed the check.
#[derive(Debug, Clone)]
pub struct Pieces<'a> {
    /// The content after the last piece.
    pub(super) rest: &'a str,
}

impl<'a> Pieces<'a> {
    /// `content` must begin with a tag or with text.
    pub fn new(content: &'a str) -> Self {
        Self { rest: content }
    }

    /// A `Reader` would copy the name of each open element to the heap.
    fn tag(&mut self) -> Option<&'a str> {
        let last = ElementParser::Outside.feed(self.rest.as_bytes())?;
        self.cut(last + 1)
    }

    fn text(&mut self) -> Option<&'a str> {
        // Here U+FEFF is text. quick-xml would skip it as a byte order mark, and read the next tag.
        let mut reader = Reader::from_str(self.rest.trim_start_matches('\u{feff}'));

        // quick-xml reports each reference by itself.
        while reader.get_ref().first().is_some_and(|byte| *byte != b'<') {
            let event = reader.read_event().ok();
            event.filter(|it| !matches!(it, Event::Eof))?;
        }
        self.cut(self.rest.len() - reader.get_ref().len())
    }

    fn cdata(&mut self) -> Option<&'a str> {
        let mut reader = Reader::from_str(self.rest);
        let Ok(Event::CData(_)) = reader.read_event() else {
            return None;
        };

        let written = self.cut(self.rest.len() - reader.get_ref().len())?;
        written.get(CDATA.len()..)?.strip_suffix("]]>")
    }

    fn cut(&mut self, length: usize) -> Option<&'a str> {
        let (piece, rest) = self.rest.split_at_checked(length)?;
        self.rest = rest;
        Some(piece)
    }
}

impl<'a> Iterator for Pieces<'a> {
    type Item = Piece<'a>;

    fn next(&mut self) -> Option<Piece<'a>> {
        match self.rest.as_bytes() {
            [] | [b'<', b'?', ..] => None,
            [b'<', b'!', ..] => self.cdata().map(Piece::CData),
            [b'<', b'/', ..] => self.tag().map(|_| Piece::End),
            [b'<', ..] => self.tag().map(Piece::Start),
            _ => self.text().map(Piece::Text),
        }
    }
}

/// The character data directly inside a checked element, or inside the descendant to which the
/// names of `path` lead.
pub fn text_at<'a>(element: &'a str, path: &[&str]) -> Option<Cow<'a, str>> {
    let mut reader = Reader::from_str(element);
    let config = reader.config_mut();
    config.check_end_names = false;
    config.expand_empty_elements = true;
    // The start tag of the element itself.
    reader.read_event().ok()?;
    // Names of the path that are found, and elements that are open below the last of them.
    let mut found = 0_usize;
    let mut depth = 0_usize;
    let mut text = Cow::Borrowed("");
    loop {
        let wanted = path.get(found).filter(|_| depth == 0);
        let inside = depth == 0 && found == path.len();
        match reader.read_event().ok()? {
            Event::Start(tag) if wanted == Some(&tag.local_name().into_inner()) => found += 1,
            Event::Start(_) => depth += 1,
            Event::End(_) if depth > 0 => depth -= 1,
            Event::End(_) => return inside.then_some(text),
            Event::Text(part) if inside => text += part.xml10_content(),
            Event::CData(part) if inside => text += part.xml10_content(),
            Event::GeneralRef(name) if inside => match name.resolve_char_ref().ok()? {
                Some(c) => text.to_mut().push(c),
                None => text += resolve_predefined_entity(&name)?,
            },
            Event::Eof => return None,
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Piece::{CData, End, Start, Text};
    use super::*;

    #[test]
    fn content_has_the_pieces_that_every_release_finds() {
        let table: [(&str, &[Piece<'_>]); 9] = [
            ("", &[]),
            ("a<b c='>'/></m>", &[Text("a"), Start("<b c='>'/>"), End]),
            (
                "<d><![CDATA[<e>]]></d\n>",
                &[Start("<d>"), CData("<e>"), End],
            ),
            ("<![CDATA[]]><![CDATA[\r]]]]>", &[CData(""), CData("\r]]")]),
            ("&amp;a&#13;&lt;b</m>", &[Text("&amp;a&#13;&lt;b"), End]),
            (
                " \r\n<b c=\"'/\" >",
                &[Text(" \r\n"), Start("<b c=\"'/\" >")],
            ),
            ("\u{feff}<b/>", &[Text("\u{feff}"), Start("<b/>")]),
            ("\u{feff}\u{feff}a</m>", &[Text("\u{feff}\u{feff}a"), End]),
            ("<b>\u{feff}></b>", &[Start("<b>"), Text("\u{feff}>"), End]),
        ];
        for (content, pieces) in table {
            assert_eq!(
                Pieces::new(content).collect::<Vec<_>>(),
                pieces,
                "{content:?}"
            );
        }
    }

    #[test]
    fn pieces_end_before_what_cannot_have_passed_the_check() {
        for fault in ["<!--a-->", "<?a?>", "<![CDATA[", "<a b='>", "a&b"] {
            let content = format!("<m>{fault}<z/></m>");
            let pieces: Vec<_> = Pieces::new(&content).collect();
            assert_eq!(pieces, [Start("<m>")], "{fault}");
        }
    }
}
