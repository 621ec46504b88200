//! Elements in memory, and a reader that makes them of a document one at a time. A DTD and entities of its own are refused.

use std::borrow::Cow;
use std::io::BufRead;

use quick_xml::escape::{resolve_xml_entity, unescape};
use quick_xml::events::{BytesStart, Event};
use quick_xml::name::ResolveResult;
use quick_xml::{NsReader, XmlVersion};

use crate::Error;
use crate::input::{DEPTH, Input, NOT_UTF8, TOO_DEEP, TRUNCATED};

pub(crate) const CLIENT: &str = "jabber:client";
pub(crate) const DELAY: &str = "urn:xmpp:delay";
pub(crate) const MAM: &str = "urn:xmpp:mam:2";

#[derive(Clone, Debug, Default)]
pub(crate) struct Element {
    pub(crate) name: String,
    pub(crate) namespace: String,
    /// With the declarations of their prefixes.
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

    /// The one element of a text.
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

    /// As a text that declares its namespace.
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

pub(crate) struct Reader<'a, R> {
    events: NsReader<&'a mut Input<R>>,
    buffer: Vec<u8>,
}

enum Token {
    Start(Element),
    Text(String),
    End,
    Eof,
}

impl<'a, R: BufRead> Reader<'a, R> {
    pub(crate) fn new(input: &'a mut Input<R>) -> Self {
        let mut events = NsReader::from_reader(input);
        events.config_mut().expand_empty_elements = true;
        Self {
            events,
            buffer: Vec::new(),
        }
    }

    /// The start tag of the next child of the open element, or `None` at its end.
    pub(crate) fn child(&mut self) -> Result<Option<Element>, Error> {
        self.events.get_mut().begin_unit();
        match self.markup()? {
            Token::Start(element) => Ok(Some(element)),
            Token::End => Ok(None),
            Token::Text(_) | Token::Eof => Err(TRUNCATED.into()),
        }
    }

    /// The next child with its content.
    pub(crate) fn whole_child(&mut self) -> Result<Option<Element>, Error> {
        self.child()?.map(|it| self.fill(it)).transpose()
    }

    /// Checks that nothing follows the root.
    pub(crate) fn end(&mut self) -> Result<(), Error> {
        match self.markup()? {
            Token::Eof => Ok(()),
            _ => Err("something follows the end of the document".into()),
        }
    }

    /// Adds its content to the element whose start tag was read last.
    pub(crate) fn fill(&mut self, mut element: Element) -> Result<Element, Error> {
        let mut parents = Vec::new();
        loop {
            match self.token()? {
                Token::Start(_) if parents.len() >= DEPTH => return Err(TOO_DEEP.into()),
                Token::Start(child) => parents.push(std::mem::replace(&mut element, child)),
                Token::Text(text) => match element.content.last_mut() {
                    Some(Content::Text(before)) => before.push_str(&text),
                    _ => element.content.push(Content::Text(text)),
                },
                Token::End => match parents.pop() {
                    Some(parent) => element = parent.with([element]),
                    None => return Ok(element),
                },
                Token::Eof => return Err(TRUNCATED.into()),
            }
        }
    }

    fn markup(&mut self) -> Result<Token, Error> {
        loop {
            match self.token()? {
                Token::Text(text) if text.trim().is_empty() => {}
                Token::Text(_) => return Err("there is text where an element is expected".into()),
                token => return Ok(token),
            }
        }
    }

    fn token(&mut self) -> Result<Token, Error> {
        loop {
            self.buffer.clear();
            return Ok(
                match self
                    .events
                    .read_event_into(&mut self.buffer)
                    .map_err(malformed)?
                {
                    Event::Start(start) | Event::Empty(start) => {
                        Token::Start(element(&self.events, &start)?)
                    }
                    Event::End(_) => Token::End,
                    Event::Text(text) => Token::Text(text.xml10_content().into_owned()),
                    Event::CData(text) => Token::Text(text.xml10_content().into_owned()),
                    Event::GeneralRef(name) => {
                        Token::Text(match name.resolve_char_ref().map_err(malformed)? {
                            Some(it) => it.into(),
                            None => resolve_xml_entity(&name)
                                .ok_or("it uses an entity that XML does not predefine")?
                                .to_owned(),
                        })
                    }
                    Event::DocType(_) => {
                        return Err("it has a DTD, which an export may not have".into());
                    }
                    Event::Decl(declaration) => match declaration.encoding().and_then(Result::ok) {
                        Some(name)
                            if !["utf-8", "utf8", "us-ascii"]
                                .iter()
                                .any(|it| name.eq_ignore_ascii_case(it)) =>
                        {
                            return Err(
                                format!("it is encoded as {name}, and must be UTF-8").into()
                            );
                        }
                        _ => continue,
                    },
                    Event::Comment(_) | Event::PI(_) => continue,
                    Event::Eof => Token::Eof,
                },
            );
        }
    }
}

fn element<R>(reader: &NsReader<R>, start: &BytesStart<'_>) -> Result<Element, Error> {
    let uri = |resolved: ResolveResult<'_>| match resolved {
        ResolveResult::Bound(it) => Ok(unescape(it.0).unwrap_or(Cow::Borrowed(it.0)).into_owned()),
        ResolveResult::Unbound => Ok(String::new()),
        ResolveResult::Unknown(_) => Err(Error::from("it uses a prefix that it does not declare")),
    };
    let (namespace, name) = reader.resolver().resolve_element(start.name());
    let mut element = Element {
        name: name.as_ref().to_owned(),
        namespace: uri(namespace)?,
        ..Element::default()
    };
    for attribute in start.attributes() {
        let attribute = attribute.map_err(|it| malformed(it.into()))?;
        if attribute.key.as_namespace_binding().is_some() {
            continue;
        }
        if let Some(prefix) = attribute.key.prefix().filter(|it| it.as_ref() != "xml") {
            let namespace = uri(reader.resolver().resolve_attribute(attribute.key).0)?;
            element = element.with_attribute(&format!("xmlns:{}", prefix.as_ref()), &namespace);
        }
        let value = attribute
            .normalized_value(XmlVersion::Explicit1_0)
            .map_err(malformed)?;
        element
            .attributes
            .push((attribute.key.0.to_owned(), value.into_owned()));
    }
    Ok(element)
}

fn malformed(error: quick_xml::Error) -> Error {
    match error {
        quick_xml::Error::Encoding(_) => NOT_UTF8.into(),
        quick_xml::Error::Io(error) => error.to_string().into(),
        quick_xml::Error::Syntax(error) => format!("the XML is cut off or damaged: {error}").into(),
        // Its message would repeat a part of the value, which may be a password.
        quick_xml::Error::Escape(_) => {
            "an attribute has an `&` that begins no entity of XML".into()
        }
        error => format!("the XML is not well-formed: {error}").into(),
    }
}
