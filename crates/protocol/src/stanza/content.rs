//! Makes copies of stanzas with another sender address, or with further child elements.

use bytes::{BufMut, BytesMut};

use super::RoutedStanza;
use crate::tag::Child;

impl RoutedStanza {
    /// Whether there is a child of this name in the namespace of the stream.
    pub fn has_plain_child(&self, name: &str) -> bool {
        self.children()
            .any(|child| child.name == name && child.namespace().is_none())
    }

    /// The stanza as it goes on from another sender: `insert`, which is XML, and then its children
    /// without those that `dropped` accepts.
    ///
    /// If there is no `to`, many recipients can share the copy. The node that delivers it writes
    /// the address of each.
    pub fn passed_on(
        &self,
        from: &str,
        to: Option<&str>,
        insert: &str,
        dropped: impl Fn(&Child<'_>) -> bool,
    ) -> Self {
        let mut out = BytesMut::with_capacity(self.bytes.len() + from.len() + insert.len() + 64);
        let tag_len = self.put_start_tag(&mut out, from, to);
        out.put_slice(insert.as_bytes());
        for child in self.children().filter(|child| !dropped(child)) {
            out.put_slice(child.whole.as_bytes());
        }
        out.put_slice(self.kind.end_tag());
        Self {
            kind: self.kind,
            answerable: self.answerable,
            tag_len,
            bytes: out.freeze(),
        }
    }

    /// The stanza with other addresses, and with these pieces of XML as its content.
    pub fn with_content(&self, from: &str, to: &str, content: [&str; 2]) -> Self {
        let mut out = BytesMut::new();
        let tag_len = self.put_start_tag(&mut out, from, Some(to));
        content.iter().for_each(|it| out.put_slice(it.as_bytes()));
        out.put_slice(self.kind.end_tag());
        Self {
            tag_len,
            bytes: out.freeze(),
            ..*self
        }
    }

    /// A copy with `insert`, which is XML, in front of its children, and with the recipient `to` if
    /// one is given.
    pub fn with(&self, to: Option<&str>, insert: &str) -> Self {
        let mut out = BytesMut::new();
        self.write_delivery(&mut out, to, insert.as_bytes());
        let content = insert.len() + self.bytes.len().saturating_sub(self.tag_len as usize);
        Self {
            kind: self.kind,
            answerable: self.answerable,
            tag_len: u32::try_from(out.len() - content).unwrap_or(u32::MAX),
            bytes: out.freeze(),
        }
    }
}
