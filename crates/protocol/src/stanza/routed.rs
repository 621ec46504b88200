//! Stanzas in the form that the log, queues and links between nodes contain.

mod replies;

use std::borrow::Cow;
use std::fmt::Display;

use bytes::{BufMut, Bytes, BytesMut};
use memchr::memmem;

use super::{Kind, put_attribute};
use crate::jid::Jid;
use crate::ns;
use crate::tag::{
    Child, Children, Piece, Pieces, TagReader, checked, declares_prefix, end_of_tag, is_empty_tag,
    namespace_of, raw_attribute,
};
use crate::text::{unescape_attribute, unescape_text};
use crate::xml::{Xml, element};

/// A stanza in the log or in a queue: `bytes[..tag_len]` is the start tag, and the rest is content
/// and end tag.
///
/// It does not declare the content namespace, so it can be written to any stream.
/// [`Stanza::write_to`](super::Stanza::write_to), [`error_reply`](Self::error_reply) and the like
/// create such stanzas. For any other bytes, the methods return nothing rather than something
/// wrong.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RoutedStanza {
    /// The kind of stanza.
    pub kind: Kind,
    /// Whether the stanza may be answered by an error: its type is neither `error` nor `result`.
    pub answerable: bool,
    /// The length of the start tag in bytes; `tag_len <= bytes.len()`.
    pub tag_len: u32,
    /// The whole stanza.
    pub bytes: Bytes,
}

impl RoutedStanza {
    /// Sender, unescaped; normalised when [`Stanza`](super::Stanza) wrote it.
    pub fn from(&self) -> Option<Cow<'_, str>> {
        self.attribute("from")
    }

    /// Recipient, unescaped; normalised when [`Stanza`](super::Stanza) wrote it.
    pub fn to(&self) -> Option<Cow<'_, str>> {
        self.attribute("to")
    }

    /// The sender and the recipient.
    pub fn parties(&self) -> Option<(Jid, Jid)> {
        let from = Jid::from_normalized(&self.from()?).ok()?;
        Some((from, Jid::from_normalized(&self.to()?).ok()?))
    }

    /// The `id`, unescaped.
    pub fn id(&self) -> Option<Cow<'_, str>> {
        self.attribute("id")
    }

    /// The `type`, unescaped.
    pub fn stanza_type(&self) -> Option<Cow<'_, str>> {
        self.attribute("type")
    }

    /// The local name and namespace of the first child element. The namespace is `None` if it is
    /// that of the stream.
    pub fn payload(&self) -> Option<(&str, Option<Cow<'_, str>>)> {
        let child = self.first_child_tag()?;
        let name = TagReader::new(child).ok()?.name();
        Some((
            name.local,
            namespace_of(child, self.start_tag(), name.prefix),
        ))
    }

    fn first_child_tag(&self) -> Option<&str> {
        // Mostly it comes at once, and a large stanza need not be read for it.
        let content = self.parts().1;
        if let [b'<', first, ..] = content
            && first.is_ascii_alphabetic()
        {
            return str::from_utf8(content.get(..end_of_tag(content)?)?).ok();
        }
        self.pieces().find_map(|piece| match piece {
            Piece::Start(tag) => Some(Some(tag)),
            // The first end tag is that of the stanza itself.
            Piece::End => Some(None),
            Piece::Text(_) | Piece::CData(_) => None,
        })?
    }

    /// The value of an attribute of the first child element, unescaped.
    pub fn payload_attribute(&self, name: &str) -> Option<Cow<'_, str>> {
        let child = self.first_child_tag()?;
        let attribute = TagReader::new(child).ok()?.find(|found| found.is(name))?;
        Some(attribute.value())
    }

    /// The text of the first child with this name in the namespace of the stream: its first piece
    /// of character data. `None` if there is no such child, or if the child does not begin with
    /// text.
    pub fn child_text(&self, name: &str) -> Option<Cow<'_, str>> {
        let mut pieces = self.pieces();
        let mut depth = 0_usize;
        while let Some(piece) = pieces.next() {
            match piece {
                Piece::Start(tag) => {
                    // The start tag of the stanza declares no default namespace, so it need not be
                    // searched for each child.
                    let plain = |reader: TagReader<'_>| {
                        reader.name().is(name) && reader.find(|name| name.is("xmlns")).is_none()
                    };
                    if depth == 0 && TagReader::new(tag).is_ok_and(plain) {
                        return match pieces.next()? {
                            Piece::Text(raw) => Some(unescape_text(raw)),
                            Piece::Start(_) | Piece::End | Piece::CData(_) => None,
                        };
                    }
                    depth += usize::from(!is_empty_tag(tag.as_bytes()));
                }
                Piece::End => depth = depth.checked_sub(1)?,
                Piece::Text(_) | Piece::CData(_) => {}
            }
        }
        None
    }

    /// Whether the start tag declares a prefix, which an element needs that is taken out of the
    /// stanza.
    pub fn declares_prefix(&self) -> bool {
        declares_prefix(self.start_tag())
    }

    /// Whether the content begins with `<body>` in the namespace of the stream. This parses
    /// nothing, so it misses other spellings.
    pub fn begins_with_body(&self) -> bool {
        self.parts().1.starts_with(b"<body>") && !self.start_tag().contains("xmlns")
    }

    /// The child elements, in order.
    pub fn children(&self) -> Children<'_> {
        Children::new(self.start_tag(), checked(self.parts().1))
    }

    /// Whether there is a child element with this name and this namespace.
    pub fn has_child(&self, name: &str, namespace: &str) -> bool {
        self.child(name, namespace).is_some()
    }

    /// The first child element with this name and this namespace.
    pub fn child(&self, name: &str, namespace: &str) -> Option<Child<'_>> {
        // Most stanzas do not even contain the text, and need not be taken apart.
        memmem::find(&self.bytes, namespace.as_bytes())?;
        self.children().find(|child| child.is(name, namespace))
    }

    /// The stanza without the child elements of this name and namespace.
    pub fn without_child(self, name: &str, namespace: &str) -> Self {
        if !self.has_child(name, namespace) {
            return self;
        }
        let content = self.parts().1;
        let mut bytes = BytesMut::with_capacity(self.bytes.len());
        bytes.put_slice(self.parts().0);
        let mut kept_from = 0;
        for child in self.children().filter(|child| child.is(name, namespace)) {
            bytes.put_slice(&content[kept_from..child.at.start]);
            kept_from = child.at.end;
        }
        bytes.put_slice(&content[kept_from..]);
        let bytes = bytes.freeze();
        Self { bytes, ..self }
    }

    /// The whole message as an element that can stand inside another one, with one more child
    /// element in front (XEP-0297).
    pub fn forwarded(&self, child: &Xml) -> Xml {
        Xml::joined(&self.forwarded_pieces(child))
    }

    /// The stanza as an element that declares the namespace of clients, as an export has it.
    pub fn exported(&self) -> String {
        self.forwarded(&Xml::default()).into()
    }

    /// The text of [`Self::forwarded`], without a copy.
    pub fn forwarded_pieces<'a>(&'a self, child: &'a str) -> [&'a str; 8] {
        let name = self.kind.as_str();
        let attributes = self.start_tag().get(1 + name.len()..).unwrap_or_default();
        let content = checked(self.parts().1);
        [
            "<",
            name,
            " xmlns='",
            ns::CLIENT,
            "'",
            attributes,
            child,
            content,
        ]
    }

    /// A stanza that a module has stored as the length of its start tag and all of its bytes.
    pub fn restored(kind: Kind, tag_len: u32, bytes: Vec<u8>) -> Self {
        Self {
            kind,
            answerable: true,
            tag_len,
            bytes: bytes.into(),
        }
    }

    /// A stanza of the server's own. `payload` is XML of child elements.
    pub fn made(kind: Kind, attributes: &[(&str, &str)], payload: &str) -> Self {
        // The exact size, unless a value must be escaped. `Bytes` needs a second allocation for a
        // buffer with spare capacity.
        let pairs = attributes.iter().map(|it| it.0.len() + it.1.len());
        let tag = kind.as_str().len() + pairs.map(|it| it + " =''".len()).sum::<usize>();
        let size = "<>".len() + tag + payload.len() + kind.end_tag().len();

        let mut out = BytesMut::with_capacity(size);
        out.put_u8(b'<');
        out.put_slice(kind.as_str().as_bytes());
        for (name, value) in attributes {
            out.put_u8(b' ');
            out.put_slice(name.as_bytes());
            put_attribute(&mut out, b"='", value);
        }
        out.put_u8(b'>');
        let tag_len = u32::try_from(out.len()).unwrap_or(u32::MAX);
        out.put_slice(payload.as_bytes());
        out.put_slice(kind.end_tag());
        Self {
            kind,
            answerable: true,
            tag_len,
            bytes: out.freeze(),
        }
    }

    /// A copy of the stanza with another sender and recipient.
    pub fn readdressed(&self, from: &str, to: &str) -> Self {
        let mut out = BytesMut::with_capacity(self.bytes.len() + from.len() + to.len() + 32);
        let tag_len = self.put_start_tag(&mut out, from, Some(to));
        out.put_slice(self.parts().1);
        Self {
            kind: self.kind,
            answerable: self.answerable,
            tag_len,
            bytes: out.freeze(),
        }
    }

    /// Appends the start tag with other addresses, and returns its length.
    pub(super) fn put_start_tag(&self, out: &mut BytesMut, from: &str, to: Option<&str>) -> u32 {
        let before = out.len();
        out.put_u8(b'<');
        out.put_slice(self.kind.as_str().as_bytes());
        put_attribute(out, b" from='", from);
        if let Some(to) = to {
            put_attribute(out, b" to='", to);
        }

        if let Ok(mut reader) = TagReader::new(self.start_tag()) {
            while let Ok(Some(attribute)) = reader.next_attribute() {
                if attribute.name.is("from") || attribute.name.is("to") {
                    continue;
                }
                out.put_u8(b' ');
                if !attribute.name.prefix.is_empty() {
                    out.put_slice(attribute.name.prefix.as_bytes());
                    out.put_u8(b':');
                }
                out.put_slice(attribute.name.local.as_bytes());
                out.put_u8(b'=');
                out.put_slice(attribute.quoted.as_bytes());
            }
        }

        out.put_u8(b'>');
        u32::try_from(out.len() - before).unwrap_or(u32::MAX)
    }

    /// The pieces of the content. The last one is the end tag of the stanza.
    pub fn pieces(&self) -> Pieces<'_> {
        Pieces::new(checked(self.parts().1))
    }

    /// Appends the stanza with additional child elements: start tag, `insert`, and the rest.
    /// `insert` is XML. If `to` is given, it replaces the recipient, or is added if there is none.
    pub fn write_delivery(&self, out: &mut BytesMut, to: Option<&str>, insert: &[u8]) {
        let (tag, rest) = self.parts();
        out.reserve(tag.len() + to.map_or(0, str::len) + 8 + insert.len() + rest.len());
        match to {
            Some(to) => self.put_start_tag_to(out, to),
            None => out.put_slice(tag),
        }
        out.put_slice(insert);
        out.put_slice(rest);
    }

    fn attribute(&self, name: &str) -> Option<Cow<'_, str>> {
        let raw = raw_attribute(self.parts().0, name)?;
        Some(unescape_attribute(str::from_utf8(raw).ok()?))
    }

    /// The value of an attribute as written, with its quotes.
    fn quoted(&self, name: &str) -> Option<&str> {
        Some(
            TagReader::new(self.start_tag())
                .ok()?
                .find(|found| found.is(name))?
                .quoted,
        )
    }

    /// Appends the start tag with another recipient.
    fn put_start_tag_to(&self, out: &mut BytesMut, to: &str) {
        let tag = self.start_tag();
        let name = 1 + self.kind.as_str().len();
        let reader = TagReader::new(tag).ok();
        let old = reader.and_then(|reader| reader.find(|found| found.is("to")));
        let (start, end) = old.map_or((name, name), |old| (old.start - 1, old.end));
        out.put_slice(tag.get(..name).unwrap_or_default().as_bytes());
        put_attribute(out, b" to='", to);
        for part in [tag.get(name..start), tag.get(end..)] {
            out.put_slice(part.unwrap_or_default().as_bytes());
        }
    }

    pub(super) fn start_tag(&self) -> &str {
        checked(self.parts().0)
    }

    fn parts(&self) -> (&[u8], &[u8]) {
        self.bytes
            .split_at((self.tag_len as usize).min(self.bytes.len()))
    }
}

/// A presence without content.
pub fn presence_of(kind: &str, from: &str, to: &str) -> RoutedStanza {
    let attributes = [("from", from), ("to", to), ("type", kind)];
    RoutedStanza::made(Kind::Presence, &attributes, "")
}

/// The element with the id that the entity `by` has assigned to a stanza (XEP-0359).
pub fn stanza_id(id: impl Display, by: impl Display) -> Xml {
    let start = element("stanza-id").ns(ns::STANZA_ID);
    start.attr("id", id).attr("by", by).empty()
}
