//! Elements in memory. `reader` makes them of a document.

mod reader;
mod scope;

pub(crate) use self::reader::{Reader, Verbatim};
use crate::Error;
use crate::input::{Input, TRUNCATED};

pub(crate) const CLIENT: &str = "jabber:client";
pub(crate) const DELAY: &str = "urn:xmpp:delay";
pub(crate) const MAM: &str = "urn:xmpp:mam:2";

#[derive(Clone, Debug, Default)]
pub(crate) struct Element {
    pub(crate) name: String,
    pub(crate) namespace: String,
    /// The attributes, with the declarations of their prefixes.
    pub(crate) attributes: Vec<(String, String)>,
    pub(crate) content: Vec<Content>,
}

#[derive(Clone, Debug)]
pub(crate) enum Content {
    Element(Element),
    Text(String),
}

impl Element {
    pub(crate) fn new(name: &str, namespace: &str) -> Self {
        Self {
            name: name.to_owned(),
            namespace: namespace.to_owned(),
            ..Self::default()
        }
    }

    /// Parses the only element of a text.
    pub(crate) fn parse(text: &str) -> Result<Self, Error> {
        let mut input = Input::new(text.as_bytes());
        let mut reader = Reader::new(&mut input);
        let start = reader.child()?.ok_or(TRUNCATED)?;
        let element = reader.fill(start)?;
        reader.end().map(|()| element)
    }

    pub(crate) fn with(mut self, children: impl IntoIterator<Item = Self>) -> Self {
        self.content
            .extend(children.into_iter().map(Content::Element));
        self
    }

    pub(crate) fn with_text(mut self, text: &str) -> Self {
        self.content.push(Content::Text(text.to_owned()));
        self
    }

    /// Replaces an attribute. An empty value removes it.
    pub(crate) fn with_attribute(mut self, name: &str, value: &str) -> Self {
        self.attributes.retain(|it| it.0 != name);
        self.attributes
            .extend((!value.is_empty()).then(|| (name.to_owned(), value.to_owned())));
        self
    }

    /// The element in another namespace, with the descendants that share its own.
    pub(crate) fn moved_to(mut self, namespace: &str) -> Self {
        if self.namespace != namespace {
            let old = std::mem::replace(&mut self.namespace, namespace.to_owned());
            for content in &mut self.content {
                if let Content::Element(child) = content
                    && child.namespace == old
                {
                    *child = std::mem::take(child).moved_to(namespace);
                }
            }
        }
        self
    }

    pub(crate) fn remove_children(&mut self, is_meant: impl Fn(&Self) -> bool) {
        self.content
            .retain(|it| !matches!(it, Content::Element(it) if is_meant(it)));
    }

    pub(crate) fn is(&self, name: &str, namespace: &str) -> bool {
        self.name == name && self.namespace == namespace
    }

    pub(crate) fn attribute(&self, name: &str) -> Option<&str> {
        self.attributes
            .iter()
            .find(|it| it.0 == name)
            .map(|it| it.1.as_str())
    }

    pub(crate) fn required(&self, name: &str) -> Result<&str, Error> {
        self.attribute(name)
            .ok_or_else(|| format!("<{}/> lacks the attribute `{name}`", self.name).into())
    }

    pub(crate) fn children(&self) -> impl Iterator<Item = &Self> {
        self.content.iter().filter_map(|it| {
            if let Content::Element(it) = it {
                Some(it)
            } else {
                None
            }
        })
    }

    pub(crate) fn named<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a Self> {
        self.children().filter(move |it| it.name == name)
    }

    pub(crate) fn child(&self, name: &str) -> Option<&Self> {
        self.children().find(|it| it.name == name)
    }

    pub(crate) fn text(&self) -> String {
        self.content
            .iter()
            .filter_map(|it| {
                if let Content::Text(it) = it {
                    Some(it.as_str())
                } else {
                    None
                }
            })
            .collect()
    }

    /// The text of a child; empty if there is none.
    pub(crate) fn text_of(&self, name: &str) -> String {
        self.child(name).map(Self::text).unwrap_or_default()
    }

    /// The element as a text that declares its namespace.
    pub(crate) fn xml(&self) -> String {
        let mut out = String::with_capacity(256);
        self.write(&mut out, None);
        out
    }

    pub(crate) fn start_tag(&self) -> String {
        let mut out = String::new();
        self.write_start(&mut out, None);
        out + ">"
    }

    fn write_start(&self, out: &mut String, parent: Option<&str>) {
        out.extend(["<", &self.name]);
        let declaration = (parent != Some(&self.namespace)).then_some(("xmlns", &self.namespace));
        for (name, value) in declaration
            .into_iter()
            .chain(self.attributes.iter().map(|it| (it.0.as_str(), &it.1)))
        {
            out.extend([" ", name, "='"]);
            escape(out, value, true);
            out.push('\'');
        }
    }

    fn write(&self, out: &mut String, parent: Option<&str>) {
        self.write_start(out, parent);
        if self.content.is_empty() {
            return out.push_str("/>");
        }
        out.push('>');
        for content in &self.content {
            match content {
                Content::Element(child) => child.write(out, Some(&self.namespace)),
                Content::Text(text) => escape(out, text, false),
            }
        }
        out.extend(["</", &self.name, ">"]);
    }
}

fn escape(out: &mut String, text: &str, is_attribute: bool) {
    let mut start = 0;
    for (at, byte) in text.bytes().enumerate() {
        let escaped = match byte {
            b'&' => "&amp;",
            b'<' => "&lt;",
            b'>' => "&gt;",
            b'\r' => "&#13;",
            b'\'' if is_attribute => "&apos;",
            b'\n' if is_attribute => "&#10;",
            b'\t' if is_attribute => "&#9;",
            _ => continue,
        };
        out.extend([&text[start..at], escaped]);
        start = at + 1;
    }
    out.push_str(&text[start..]);
}
