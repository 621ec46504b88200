//! Writes XML. Values and texts are escaped, and names are constants, so no user's text can become markup.
//!
//! Queued stanzas are part of the replicated state. The form of the output is therefore fixed: attributes in the given order and in
//! single quotes, and `<a/>` only from [`Element::empty`].

use std::fmt::{self, Display, Write as _};
use std::ops::{Add, AddAssign, Deref};

use crate::tag::Child;
use crate::text::escape;

/// A well-formed sequence of elements, which may be empty.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Xml(String);

/// An element whose start tag is being written.
#[must_use]
pub(crate) struct Element<'a> {
    name: &'a str,
    out: String,
}

/// Begins an element.
pub(crate) fn element(name: &'static str) -> Element<'static> {
    Element::new(name)
}

impl<'a> Element<'a> {
    fn new(name: &'a str) -> Self {
        let mut out = String::with_capacity(128);
        out.extend(["<", name]);
        Self { name, out }
    }

    /// Begins an element with the name and the namespace of one that was received.
    pub(crate) fn like(child: &Child<'a>) -> Self {
        Self::new(child.name).ns(child.namespace().unwrap_or_default())
    }

    pub(crate) fn ns(self, namespace: &str) -> Self {
        self.attr("xmlns", namespace)
    }

    pub(crate) fn attr(mut self, name: &str, value: impl Display) -> Self {
        self.out.extend([" ", name, "='"]);
        let _ = write!(Escaping(&mut self.out), "{value}");
        self.out.push('\'');
        self
    }

    /// Adds an attribute if it has a value.
    pub(crate) fn attr_if(self, name: &str, value: Option<impl Display>) -> Self {
        match value {
            Some(value) => self.attr(name, value),
            None => self,
        }
    }

    pub(crate) fn empty(self) -> Xml {
        Xml(self.out + "/>")
    }

    pub(crate) fn text(mut self, text: impl Display) -> Xml {
        self.out.push('>');
        let _ = write!(Escaping(&mut self.out), "{text}");
        self.end()
    }

    pub(crate) fn child(self, child: Xml) -> Xml {
        self.children([child])
    }

    pub(crate) fn children(mut self, children: impl IntoIterator<Item = Xml>) -> Xml {
        self.out.push('>');
        self.out.extend(children.into_iter().map(|child| child.0));
        self.end()
    }

    /// The start tag alone, as the header of a stream.
    pub(crate) fn start_tag(self) -> String {
        self.out + ">"
    }

    /// The XML declaration and the start tag.
    pub(crate) fn document_start(self) -> String {
        "<?xml version='1.0'?>".to_owned() + &self.start_tag()
    }

    fn end(mut self) -> Xml {
        self.out.extend(["</", self.name, ">"]);
        Xml(self.out)
    }
}

impl Xml {
    /// XML that the framer has checked, or that this module has written.
    pub(crate) fn checked(text: &str) -> Self {
        Self(text.to_owned())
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
