//! One complete child of the stream, and what it contains as quick-xml reads it.

use std::borrow::Cow;

use bytes::Bytes;
use quick_xml::XmlVersion;
use quick_xml::events::attributes::Attributes;
use quick_xml::name::QName;

use super::FrameError;
use crate::check::{ElementSummary, Span};
use crate::tag::{Children, checked, text_at};

/// A complete element that has been checked. It is namespace-well-formed XML 1.0 in UTF-8 and
/// contains nothing that RFC 6120, 11.1 forbids. It uses no prefix that only the stream header
/// declares, except `stream`, and that of dialback on a server stream.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Element {
    bytes: Bytes,
    summary: ElementSummary,
}

impl Element {
    pub(super) fn new(bytes: Bytes, summary: ElementSummary) -> Self {
        Self { bytes, summary }
    }

    /// The element as it was sent: a slice of the bytes that the framer received.
    pub fn bytes(&self) -> &Bytes {
        &self.bytes
    }

    /// Name without prefix.
    pub fn name(&self) -> &str {
        let start = match self.summary.prefix_len {
            0 => 1,
            prefix => prefix + 2,
        };
        checked(
            Span {
                start,
                end: self.summary.name_len + 1,
            }
            .of(&self.bytes),
        )
    }

    /// Whether the name was sent with a prefix.
    pub fn has_prefix(&self) -> bool {
        self.summary.prefix_len != 0
    }

    /// Namespace of the element; empty when it has none.
    pub fn ns(&self) -> &str {
        &self.summary.ns
    }

    /// Whether the element has this name and this namespace.
    pub fn is(&self, name: &str, ns: &str) -> bool {
        self.name() == name && self.ns() == ns
    }

    /// Value of the attribute of this name without prefix, unescaped.
    pub fn attribute(&self, name: &str) -> Option<Cow<'_, str>> {
        let tag = self.start_tag().trim_end_matches(['/', '>']);
        let mut attributes = Attributes::new(tag, self.summary.name_len as usize + 1);
        let mut named = attributes.with_checks(false).map_while(Result::ok);
        let found = named.find(|attribute| attribute.key == QName(name))?;
        found.normalized_value(XmlVersion::Explicit1_0).ok()
    }

    /// The character data directly inside the element, unescaped and joined. Text of child elements
    /// is not included.
    pub fn text(&self) -> Cow<'_, str> {
        self.text_at(&[]).unwrap_or_default()
    }

    /// The text of a descendant. `path` names a child, then a child of that, and so on; at each
    /// step the first one with the name counts, whatever its namespace.
    pub fn text_at(&self, path: &[&str]) -> Option<Cow<'_, str>> {
        text_at(checked(&self.bytes), path)
    }

    /// The first limit that the element exceeds. Only
    /// [`Framer::for_server`](super::Framer::for_server) returns such elements.
    pub fn excess(&self) -> Option<FrameError> {
        self.summary.excess.as_deref().copied()
    }

    /// Number of child elements.
    pub fn child_count(&self) -> usize {
        self.summary.children as usize
    }

    /// Local name and namespace of each child element, in order.
    pub fn children(&self) -> impl Iterator<Item = (&str, Cow<'_, str>)> {
        let tag = self.start_tag();
        let content = checked(self.bytes.get(tag.len()..).unwrap_or_default());
        Children::new(tag, content).map(|child| {
            let declared = child.declared_namespace().map(str::to_owned);
            let inherited = Cow::Borrowed(&*self.summary.stream_ns);
            (child.name, declared.map_or(inherited, Cow::Owned))
        })
    }

    /// The start tag as sent.
    pub fn start_tag(&self) -> &str {
        checked(
            Span {
                start: 0,
                end: self.summary.tag_len,
            }
            .of(&self.bytes),
        )
    }

    /// Everything after the start tag, end tag included; empty for an empty element.
    pub fn content(&self) -> Bytes {
        self.bytes
            .slice((self.summary.tag_len as usize).min(self.bytes.len())..)
    }

    /// The positions of children `<stanza-id xmlns='urn:xmpp:sid:0'/>`.
    pub(crate) fn stanza_ids(&self) -> &[Span] {
        &self.summary.stanza_ids
    }
}
