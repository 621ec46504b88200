//! Reads start tags attribute by attribute. What elements contain is read by quick-xml, in
//! [`content`].
//!
//! This code runs twice on each tag: when the bytes of a peer are checked, and later when a checked
//! stanza is read. It knows names as written, but no namespaces.

mod children;
mod content;

use std::borrow::Cow;
use std::str;

use memchr::{memchr, memchr3};

use crate::framer::FrameError;
use crate::ns;
use crate::text::{self, CLASS, PLAIN, is_space, qualified_name, unescape_attribute};

pub use self::children::parsed;
pub use self::children::{Child, Children};
pub use self::content::{Piece, Pieces, text_at};

/// A name as written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Name<'a> {
    /// The prefix; empty if there is none.
    pub prefix: &'a str,
    /// The part after the prefix.
    pub local: &'a str,
}

impl<'a> Name<'a> {
    fn new(whole: &'a str, prefix_len: usize) -> Self {
        match prefix_len {
            0 => Self {
                prefix: "",
                local: whole,
            },
            _ => Self {
                prefix: &whole[..prefix_len],
                local: &whole[prefix_len + 1..],
            },
        }
    }

    /// The length as written, with prefix and colon, in bytes.
    #[expect(clippy::len_without_is_empty, reason = "a name is never empty")]
    pub fn len(self) -> usize {
        match self.prefix.len() {
            0 => self.local.len(),
            prefix => prefix + 1 + self.local.len(),
        }
    }

    /// Whether this is the name `local` without a prefix.
    pub fn is(self, local: &str) -> bool {
        self.prefix.is_empty() && self.local == local
    }
}

/// An attribute or namespace declaration as written.
#[derive(Debug, Clone, Copy)]
pub struct Attribute<'a> {
    /// The attribute's name.
    pub name: Name<'a>,
    /// The value with its quotes.
    pub quoted: &'a str,
    /// The position in the tag where the name begins.
    pub start: usize,
    /// The position in the tag after the closing quote.
    pub end: usize,
}

impl<'a> Attribute<'a> {
    /// The value as written.
    pub fn raw(&self) -> &'a str {
        &self.quoted[1..self.quoted.len() - 1]
    }

    /// The value as XML defines it: unescaped and normalised.
    pub fn value(&self) -> Cow<'a, str> {
        unescape_attribute(self.raw())
    }
}

/// Reads the attributes of one start tag in order.
#[derive(Debug)]
pub struct TagReader<'a> {
    tag: &'a str,
    at: usize,
    name: Name<'a>,
}

impl<'a> TagReader<'a> {
    /// `tag` extends from `<` to the first `>` outside quotes.
    ///
    /// # Errors
    /// `NotWellFormed` if the tag does not begin with a name, or contains a character that XML does
    /// not allow.
    pub fn new(tag: &'a str) -> Result<Self, FrameError> {
        if !tag.is_ascii() {
            text::check_noncharacters(tag.as_bytes())?;
        }
        let (length, prefix) = qualified_name(tag.get(1..).unwrap_or_default())?;
        Ok(Self {
            tag,
            at: 1 + length,
            name: Name::new(&tag[1..=length], prefix),
        })
    }

    /// The name of the element.
    pub fn name(&self) -> Name<'a> {
        self.name
    }

    /// The next attribute; `None` at the end of the tag.
    ///
    /// # Errors
    /// `NotWellFormed` or `RestrictedXml`, see [`text::reference`].
    pub fn next_attribute(&mut self) -> Result<Option<Attribute<'a>>, FrameError> {
        let bytes = self.tag.as_bytes();
        let start = skip_space(bytes, self.at);
        match &bytes[start.min(bytes.len())..] {
            b">" | b"/>" => return Ok(None),
            _ if start == self.at => {
                return Err(FrameError::NotWellFormed("space or end of tag expected"));
            }
            _ => {}
        }
        let (length, prefix) = qualified_name(&self.tag[start..])?;
        let name = Name::new(&self.tag[start..start + length], prefix);
        let equals = skip_space(bytes, start + length);
        if bytes.get(equals) != Some(&b'=') {
            return Err(FrameError::NotWellFormed("attribute without a value"));
        }
        let open = skip_space(bytes, equals + 1);
        let end = end_of_value(self.tag, open)?;
        self.at = end;
        Ok(Some(Attribute {
            name,
            quoted: &self.tag[open..end],
            start,
            end,
        }))
    }

    /// The first attribute that `wanted` accepts. Only for checked tags, because the search stops
    /// at a fault.
    pub fn find(mut self, wanted: impl Fn(Name<'a>) -> bool) -> Option<Attribute<'a>> {
        while let Ok(Some(attribute)) = self.next_attribute() {
            if wanted(attribute.name) {
                return Some(attribute);
            }
        }
        None
    }
}

/// Whether this is the tag of an empty element, `<name/>`.
pub fn is_empty_tag(tag: &[u8]) -> bool {
    tag.ends_with(b"/>")
}

/// Checks the quoted value that begins at `open`. Returns the position after its closing quote.
fn end_of_value(tag: &str, open: usize) -> Result<usize, FrameError> {
    let bytes = tag.as_bytes();
    let quote = match bytes.get(open) {
        Some(quote @ (b'\'' | b'"')) => *quote,
        _ => return Err(FrameError::NotWellFormed("attribute value without quotes")),
    };
    let mut at = open + 1;
    while let Some(&byte) = bytes.get(at) {
        if CLASS[usize::from(byte)] & PLAIN != 0 || byte >= 0x80 {
            at += 1;
        } else if byte == quote {
            return Ok(at + 1);
        } else {
            at += match byte {
                b'&' => text::reference(&tag[at..])?.1,
                b'>' | b'\'' | b'"' => 1,
                byte if is_space(byte) => 1,
                b'<' => return Err(FrameError::NotWellFormed("`<` in an attribute value")),
                _ => return Err(FrameError::NotWellFormed("control character")),
            };
        }
    }
    Err(FrameError::NotWellFormed("attribute value without an end"))
}

fn skip_space(bytes: &[u8], mut at: usize) -> usize {
    while bytes.get(at).is_some_and(|byte| is_space(*byte)) {
        at += 1;
    }
    at
}

/// The start tag of a checked element.
pub fn first_tag(element: &str) -> &str {
    &element[..end_of_tag(element.as_bytes()).unwrap_or(0)]
}

/// The position after the tag at the start of `bytes`: after the first `>` outside quotes.
pub fn end_of_tag(bytes: &[u8]) -> Option<usize> {
    let mut at = 0;
    loop {
        at += memchr3(b'>', b'\'', b'"', &bytes[at..])? + 1;
        let byte = bytes[at - 1];
        if byte == b'>' {
            return Some(at);
        }
        at += memchr(byte, &bytes[at..])? + 1;
    }
}

/// The value as written of the attribute with this name and no prefix, in a checked tag. Each node
/// asks that several times of each stanza, so nothing is checked again.
pub(crate) fn raw_attribute<'a>(mut tag: &'a [u8], name: &str) -> Option<&'a [u8]> {
    loop {
        let open = tag.iter().position(|it| matches!(it, b'\'' | b'"'))?;
        let before = &tag[..open];
        let value = &tag[open + 1..];
        let length = memchr(tag[open], value)?;
        let written = before.trim_ascii_end().strip_suffix(b"=")?.trim_ascii_end();
        if written
            .strip_suffix(name.as_bytes())
            .is_some_and(|it| it.last().is_some_and(|it| is_space(*it)))
        {
            return Some(&value[..length]);
        }
        tag = &value[length + 1..];
    }
}

/// The namespace of an element with the tag `child` inside an element with the tag `parent`.
/// `prefix` is the prefix of the child's name. `None` if neither of the two tags declares the
/// namespace.
pub(crate) fn namespace_of<'a>(
    child: &'a str,
    parent: &'a str,
    prefix: &str,
) -> Option<Cow<'a, str>> {
    let declared = namespace_in(child, prefix).or_else(|| namespace_in(parent, prefix));
    declared.or_else(|| implied_namespace(prefix).map(Cow::Borrowed))
}

/// The namespace that a start tag declares for a prefix, which may be empty.
pub fn namespace_in<'a>(tag: &'a str, prefix: &str) -> Option<Cow<'a, str>> {
    let declares = |name: Name<'_>| match prefix {
        "" => name.is("xmlns"),
        _ => name.prefix == "xmlns" && name.local == prefix,
    };
    Some(TagReader::new(tag).ok()?.find(declares)?.value())
}

/// The namespace of a prefix that needs no declaration in a stanza.
fn implied_namespace(prefix: &str) -> Option<&'static str> {
    match prefix {
        "xml" => Some(ns::XML),
        "stream" => Some(ns::STREAMS),
        _ => None,
    }
}

/// Whether a start tag declares a prefix.
pub fn declares_prefix(tag: &str) -> bool {
    let reader = TagReader::new(tag).ok();
    reader.is_some_and(|reader| reader.find(|name| name.prefix == "xmlns").is_some())
}

/// Bytes that passed the check, as text. Empty if they cannot have passed it.
pub fn checked(bytes: &[u8]) -> &str {
    str::from_utf8(bytes).unwrap_or_default()
}

/// The beginning of a CDATA section.
pub const CDATA: &[u8] = b"<![CDATA[";

#[cfg(test)]
mod tests {
    use super::*;

    fn read(tag: &str) -> Result<Vec<(String, String)>, FrameError> {
        let mut reader = TagReader::new(tag)?;
        let mut attributes = Vec::new();
        while let Some(attribute) = reader.next_attribute()? {
            let Name { prefix, local } = attribute.name;
            attributes.push((format!("{prefix}|{local}"), attribute.value().into_owned()));
        }
        Ok(attributes)
    }

    #[test]
    fn an_attribute_is_found_as_the_reader_finds_it() {
        for tag in [
            "<message>",
            "<to to='a'/>",
            "<message auto='a' x:to='b' to=''>",
            "<message id=\" to='a'\" to\n=\t\"it's > &lt;\">",
            "<message id='to' type='='>",
            "<message é='é' to='é' >",
        ] {
            let found = TagReader::new(tag).expect("a tag").find(|it| it.is("to"));
            assert_eq!(
                raw_attribute(tag.as_bytes(), "to"),
                found.map(|it| it.raw().as_bytes()),
                "{tag}"
            );
        }
    }

    #[test]
    fn attributes_are_read_in_order_with_their_values_unescaped() {
        let attributes = read("<a:b c='1'\n d:e = \"it's &lt;\" />").expect("well-formed");
        assert_eq!(
            attributes,
            [
                ("|c".to_owned(), "1".to_owned()),
                ("d|e".to_owned(), "it's <".to_owned())
            ]
        );
        assert_eq!(read("<a>"), Ok(Vec::new()));
        assert_eq!(read("<a/>"), Ok(Vec::new()));
    }

    #[test]
    fn ill_formed_tags_are_refused() {
        for tag in [
            "<>",
            "</>",
            "< a>",
            "<1>",
            "<a:b:c>",
            "<a<b>",
            "<a b>",
            "<a b=>",
            "<a b=c>",
            "<a b='c'd='e'>",
            "<a b='<'>",
            "<a b='&'>",
            "<a b='\u{1}'>",
            "<a b='\u{ffff}'>",
            "<a / >",
            "<a b='c'/ >",
            "<a /b='c'>",
            "<a ='c'>",
            "<a b 'c'>",
            "<a b='&#1;'>",
            "<a/a>",
        ] {
            assert!(read(tag).is_err(), "{tag}");
        }
    }
}
