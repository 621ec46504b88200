//! Writes XML. Values and texts are escaped, and names are constants, so no user's text can become
//! markup.
//!
//! Queued stanzas are part of the replicated state. The form of the output is therefore fixed:
//! attributes in the given order and in single quotes, and `<a/>` only from [`Element::empty`]. A
//! library could change these bytes from one version to the next.

use std::fmt::{self, Display, Write as _};
use std::ops::{Add, AddAssign, Deref};

pub use crate::tag::{Child, Children};
use crate::text::escape;

/// A well-formed sequence of elements, which may be empty.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Xml(String);

/// An element whose start tag is being written.
#[derive(Debug)]
#[must_use]
pub struct Element<'a> {
    name: &'a str,
    out: String,
}

/// Begins the header of a stream with this content namespace.
pub fn stream_header(namespace: &str) -> Element<'static> {
    element("stream:stream")
        .ns(namespace)
        .attr("xmlns:stream", crate::ns::STREAMS)
}

/// Begins an element.
pub fn element(name: &'static str) -> Element<'static> {
    Element::new(name)
}

impl<'a> Element<'a> {
    fn new(name: &'a str) -> Self {
        let mut out = String::with_capacity(128);
        out.extend(["<", name]);
        Self { name, out }
    }

    /// Begins an element with the name and the namespace of one that was received.
    pub fn like(child: &Child<'a>) -> Self {
        Self::new(child.name).ns(child.namespace().unwrap_or_default())
    }

    /// Begins an element whose name is no constant; `None` unless the name is a plain one of ASCII.
    pub fn named(name: &'a str) -> Option<Self> {
        let is_plain = name
            .bytes()
            .all(|it| it.is_ascii_alphanumeric() || b"-_".contains(&it));
        (is_plain && name.starts_with(|first: char| first.is_ascii_alphabetic()))
            .then(|| Self::new(name))
    }

    /// Declares the default namespace.
    pub fn ns(mut self, namespace: &str) -> Self {
        self.out.extend([" xmlns='", &escape(namespace), "'"]);
        self
    }

    /// Adds an attribute.
    pub fn attr(mut self, name: &'static str, value: impl Display) -> Self {
        self.out.extend([" ", name, "='"]);
        let _ = write!(Escaping(&mut self.out), "{value}");
        self.out.push('\'');
        self
    }

    /// Adds an attribute if it has a value.
    pub fn attr_if(self, name: &'static str, value: Option<impl Display>) -> Self {
        match value {
            Some(value) => self.attr(name, value),
            None => self,
        }
    }

    /// Ends the element without content.
    pub fn empty(self) -> Xml {
        Xml(self.out + "/>")
    }

    /// Ends the element with a text.
    pub fn text(mut self, text: impl Display) -> Xml {
        self.out.push('>');
        let _ = write!(Escaping(&mut self.out), "{text}");
        self.end()
    }

    /// Ends the element with a text whose quotes stay as they are. JSON would otherwise take twice
    /// the bytes.
    pub fn json(mut self, text: &str) -> Xml {
        self.out.push('>');
        for part in text.split_inclusive('"') {
            let (text, quote) = part.split_at(part.len() - usize::from(part.ends_with('"')));
            let _ = Escaping(&mut self.out).write_str(text);
            self.out.push_str(quote);
        }
        self.end()
    }

    /// Ends the element with a child.
    pub fn child(self, child: Xml) -> Xml {
        self.children([child])
    }

    /// Ends the element with children.
    pub fn children(mut self, children: impl IntoIterator<Item = Xml>) -> Xml {
        self.out.push('>');
        for child in children {
            // Otherwise a long child would fill the buffer, and the end tag would move it again.
            self.out
                .reserve(child.len() + "</>".len() + self.name.len());
            self.out.push_str(&child);
        }
        self.end()
    }

    /// The start tag alone, as the header of a stream.
    pub fn start_tag(self) -> String {
        self.out + ">"
    }

    /// The XML declaration and the start tag.
    pub fn document_start(self) -> String {
        "<?xml version='1.0'?>".to_owned() + &self.start_tag()
    }

    fn end(mut self) -> Xml {
        self.out.extend(["</", self.name, ">"]);
        Xml(self.out)
    }
}

impl Xml {
    /// XML that the framer has checked, or that this module has written.
    pub fn checked(text: &str) -> Self {
        Self(text.to_owned())
    }

    /// Like [`Self::checked`], from pieces.
    pub fn joined(pieces: &[&str]) -> Self {
        Self(pieces.concat())
    }
}

struct Escaping<'a>(&'a mut String);

impl fmt::Write for Escaping<'_> {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        self.0.write_str(&escape(text))
    }
}

impl Deref for Xml {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

impl From<Xml> for String {
    fn from(xml: Xml) -> Self {
        xml.0
    }
}

impl AddAssign for Xml {
    fn add_assign(&mut self, other: Self) {
        self.0.push_str(&other);
    }
}

impl Add for Xml {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self(self.0 + &other)
    }
}

impl FromIterator<Self> for Xml {
    fn from_iter<T: IntoIterator<Item = Self>>(parts: T) -> Self {
        Self(parts.into_iter().map(|part| part.0).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_and_texts_stay_text() {
        let text = "'/><b>&";
        let inner = element("t").text(text) + element("e").attr_if("no", None::<u8>).empty();
        let escaped = "&apos;/&gt;&lt;b&gt;&amp;";
        let expected = format!("<a v='{escaped}' n='7'><t>{escaped}</t><e/></a>");
        assert_eq!(
            *element("a").attr("v", text).attr("n", 7).child(inner),
            expected
        );
    }
}
