//! Reads a document one element at a time. A DTD and entities of its own are refused.
//!
//! The structure of a document is read as trees, whose depth and memory are limited. What users
//! have written is copied as text: it needs no such limits, and does not grow as it would if it
//! were written again.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::io::BufRead;

use quick_xml::XmlVersion;
use quick_xml::escape::resolve_xml_entity;
use quick_xml::events::{BytesCData, BytesEnd, BytesRef, BytesStart, BytesText, Event};

use super::scope::Scope;
use super::{CLIENT, Content, Element, escape};
use crate::Error;
use crate::input::{Input, MAX_DEPTH, NOT_UTF8, TOO_DEEP, TRUNCATED};

/// The maximum number of attributes of a tag, and of declarations in scope. No stream accepts
/// nearly so many.
const MAX_ATTRIBUTES: usize = 4096;
const UNDECLARED: &str = "the XML uses an undeclared namespace prefix";

pub(crate) struct Reader<'a, R> {
    events: quick_xml::Reader<&'a mut Input<R>>,
    buffer: Vec<u8>,
    scope: Scope,
    /// The last start tag.
    tag: BytesStart<'static>,
    /// Whether `tag` was that of an empty element, whose end is reported next.
    is_empty: bool,
}

/// An element as its source has it, plus the declarations that it inherits.
pub(crate) struct Verbatim {
    pub(crate) text: String,
    /// Whether the element uses a prefix that is not declared anywhere.
    is_unbound: bool,
    /// Whether the element uses a prefix of the surrounding document.
    inherits_prefix: bool,
}

enum Token<'a> {
    /// See [`Reader::tag`].
    Start,
    /// An end tag with its name, which an empty element lacks.
    End(Option<BytesEnd<'a>>),
    Text(BytesText<'a>),
    CData(BytesCData<'a>),
    Reference(BytesRef<'a>),
    /// A comment, a processing instruction or the XML declaration.
    Ignored,
    Eof,
}

impl Verbatim {
    /// Parses the only element of a text, which then fits into any document.
    pub(crate) fn parse(text: &str) -> Result<Self, Error> {
        let mut input = Input::new(text.as_bytes());
        let mut reader = Reader::new(&mut input);
        reader.child()?.ok_or(TRUNCATED)?;
        match reader.verbatim()? {
            element if element.is_unbound => Err(UNDECLARED.into()),
            element => reader.end().map(|()| element),
        }
    }

    /// The text, without the prefixes that a tool has introduced for the whole document.
    pub(crate) fn payload(self) -> String {
        let tree = self
            .inherits_prefix
            .then(|| Element::parse(&self.text).ok());
        tree.flatten().map_or(self.text, |it| it.xml())
    }

    /// The text as a stanza of `jabber:client`. `start` is its start tag.
    pub(crate) fn stanza(self, start: &Element) -> String {
        let mut name = self.text.split(['/', '>', ' ', '\t', '\r', '\n']);
        if start.namespace == CLIENT && name.next().is_some_and(|it| !it.contains(':')) {
            return self.payload();
        }
        Element::parse(&self.text).map_or(self.text, |it| it.moved_to(CLIENT).xml())
    }
}

impl<'a, R: BufRead> Reader<'a, R> {
    pub(crate) fn new(input: &'a mut Input<R>) -> Self {
        Self {
            events: quick_xml::Reader::from_reader(input),
            buffer: Vec::new(),
            scope: Scope::new(),
            tag: BytesStart::new(""),
            is_empty: false,
        }
    }

    /// The start tag of the next child of the open element, or `None` at its end.
    pub(crate) fn child(&mut self) -> Result<Option<Element>, Error> {
        self.events.get_mut().begin_unit();
        self.next_child(false)
    }

    /// Like [`Self::child`], inside a record, where text between the children is ignored.
    pub(crate) fn inner_child(&mut self) -> Result<Option<Element>, Error> {
        self.next_child(true)
    }

    fn next_child(&mut self, allows_text: bool) -> Result<Option<Element>, Error> {
        loop {
            match self.token()? {
                Token::Start => return self.element().map(Some),
                Token::End(_) => return Ok(None),
                Token::Eof => return Err(TRUNCATED.into()),
                token if token.text()?.trim().is_empty() || allows_text => {}
                _ => return Err("there is text where an element is expected".into()),
            }
        }
    }

    /// Checks that nothing follows the root.
    pub(crate) fn end(&mut self) -> Result<(), Error> {
        loop {
            match self.token()? {
                Token::Eof => return Ok(()),
                token @ (Token::Text(_) | Token::Ignored) if token.text()?.trim().is_empty() => {}
                _ => return Err("unexpected data after the end of the document".into()),
            }
        }
    }

    /// Adds its content to the element whose start tag was read last.
    pub(crate) fn fill(&mut self, mut element: Element) -> Result<Element, Error> {
        let mut parents = Vec::new();
        loop {
            match self.token()? {
                Token::Start if parents.len() >= MAX_DEPTH => return Err(TOO_DEEP.into()),
                Token::Start => parents.push(std::mem::replace(&mut element, self.element()?)),
                Token::End(_) => match parents.pop() {
                    Some(parent) => element = parent.with([element]),
                    None => return Ok(element),
                },
                Token::Eof => return Err(TRUNCATED.into()),
                Token::Ignored => {}
                token => match element.content.last_mut() {
                    Some(Content::Text(before)) => before.push_str(&token.text()?),
                    _ => element
                        .content
                        .push(Content::Text(token.text()?.into_owned())),
                },
            }
        }
    }

    /// Whether the last start tag declares a prefix.
    pub(crate) fn declares_prefix(&self) -> bool {
        self.tag
            .attributes()
            .flatten()
            .any(|it| split(it.key.0).0 == "xmlns")
    }

    /// Skips the rest of the open element.
    pub(crate) fn skip(&mut self) -> Result<(), Error> {
        let depth = self.scope.depth;
        while self.scope.depth >= depth {
            match self.token()? {
                Token::Eof => return Err(TRUNCATED.into()),
                token => drop(token.text()?),
            }
        }
        Ok(())
    }

    /// Copies the element whose start tag was read last.
    pub(crate) fn verbatim(&mut self) -> Result<Verbatim, Error> {
        self.verbatim_without("", |_| false)
    }

    /// Like [`Self::verbatim`], without the children of this name whose start tags `drops` accepts.
    pub(crate) fn verbatim_without(
        &mut self,
        name: &str,
        mut drops: impl FnMut(&Element) -> bool,
    ) -> Result<Verbatim, Error> {
        let root = self.scope.depth;
        let after_name = 1 + self.tag.name().0.len();
        let mut text = String::new();
        let mut inherited = BTreeMap::new();
        let mut is_unbound = !self.copy_tag(root, &mut text, &mut inherited);
        while self.scope.depth >= root {
            match self.token()? {
                Token::Start => {
                    let is_named =
                        self.scope.depth == root + 1 && split(self.tag.name().0).1 == name;
                    if is_named && self.element().is_ok_and(|it| drops(&it)) {
                        self.skip()?;
                    } else {
                        is_unbound |= !self.copy_tag(root, &mut text, &mut inherited);
                    }
                }
                Token::End(Some(tag)) => text.extend(["</", tag.name().0, ">"]),
                Token::Text(raw) => text.push_str(&raw),
                Token::CData(raw) => text.extend(["<![CDATA[", &raw, "]]>"]),
                Token::Reference(name) => {
                    resolve(&name)?;
                    text.extend(["&", &name, ";"]);
                }
                Token::End(None) | Token::Ignored => {}
                Token::Eof => return Err(TRUNCATED.into()),
            }
        }
        let mut declarations = String::new();
        for (prefix, namespace) in &inherited {
            declarations.extend([
                " xmlns",
                if prefix.is_empty() { "" } else { ":" },
                prefix,
                "='",
            ]);
            escape(&mut declarations, namespace, true);
            declarations.push('\'');
        }
        text.insert_str(after_name, &declarations);
        let inherits_prefix = inherited
            .keys()
            .any(|it| !["", "stream"].contains(&it.as_str()));
        Ok(Verbatim {
            text,
            is_unbound,
            inherits_prefix,
        })
    }

    /// Appends the last start tag, and notes the declarations that it needs from above the depth
    /// `root`. Returns whether all exist.
    fn copy_tag(
        &self,
        root: usize,
        text: &mut String,
        inherited: &mut BTreeMap<String, String>,
    ) -> bool {
        text.extend(["<", &self.tag, if self.is_empty { "/>" } else { ">" }]);
        let mut attributes = self.tag.attributes();
        let prefixes = attributes
            .with_checks(false)
            .flatten()
            .map(|it| split(it.key.0).0);
        let used = prefixes
            .filter(|it| !it.is_empty())
            .chain([split(self.tag.name().0).0]);
        used.filter(|it| !["xml", "xmlns"].contains(it))
            .all(|prefix| {
                let found = self.scope.resolve(prefix);
                if let Some((depth, namespace)) = found
                    && depth < root
                    && !inherited.contains_key(prefix)
                {
                    inherited.insert(prefix.to_owned(), namespace.to_owned());
                }
                found.is_some() || prefix.is_empty()
            })
    }

    fn token(&mut self) -> Result<Token<'_>, Error> {
        if std::mem::take(&mut self.is_empty) {
            self.scope.close();
            return Ok(Token::End(None));
        }
        self.buffer.clear();
        let event = self
            .events
            .read_event_into(&mut self.buffer)
            .map_err(malformed)?;
        self.is_empty = matches!(event, Event::Empty(_));
        Ok(match event {
            Event::Start(tag) | Event::Empty(tag) => {
                open(&mut self.scope, &tag)?;
                self.tag = tag.into_owned();
                Token::Start
            }
            Event::End(tag) => {
                self.scope.close();
                Token::End(Some(tag))
            }
            Event::Text(text) => Token::Text(text),
            Event::CData(text) => Token::CData(text),
            Event::GeneralRef(name) => Token::Reference(name),
            Event::DocType(_) => {
                return Err("the XML contains a DTD, which is not allowed in an export".into());
            }
            Event::Decl(declaration) => match declaration.encoding().and_then(Result::ok) {
                Some(name)
                    if !["utf-8", "utf8", "us-ascii"]
                        .iter()
                        .any(|it| name.eq_ignore_ascii_case(it)) =>
                {
                    return Err(format!("the file is encoded as {name}, but must be UTF-8").into());
                }
                _ => Token::Ignored,
            },
            Event::Comment(_) | Event::PI(_) => Token::Ignored,
            Event::Eof => Token::Eof,
        })
    }

    /// The last start tag as an element without content.
    fn element(&mut self) -> Result<Element, Error> {
        let input = self.events.get_mut();
        let namespace = |prefix| match self.scope.resolve(prefix) {
            Some((_, namespace)) => Ok(namespace),
            None if prefix.is_empty() => Ok(""),
            None => Err(UNDECLARED),
        };
        let (prefix, name) = split(self.tag.name().0);
        let mut element = Element::new(name, namespace(prefix)?);
        input.allocate(2 * size_of::<Content>() + element.namespace.len())?;
        for attribute in self.tag.attributes().with_checks(false).flatten() {
            match split(attribute.key.0) {
                ("xmlns", _) | ("", "xmlns") => continue,
                ("" | "xml", _) => {}
                (prefix, _) => {
                    input.allocate(namespace(prefix)?.len())?;
                    element =
                        element.with_attribute(&format!("xmlns:{prefix}"), namespace(prefix)?);
                }
            }
            input.allocate(2 * size_of::<(String, String)>())?;
            let value = attribute
                .normalized_value(XmlVersion::Explicit1_0)
                .map_err(malformed)?;
            element
                .attributes
                .push((attribute.key.0.to_owned(), value.into_owned()));
        }
        Ok(element)
    }
}

impl Token<'_> {
    /// The characters that it stands for; none if it is markup.
    fn text(&self) -> Result<Cow<'_, str>, Error> {
        Ok(match self {
            Self::Text(text) => text.xml10_content(),
            Self::CData(text) => text.xml10_content(),
            Self::Reference(name) => resolve(name)?,
            Self::Start | Self::End(_) | Self::Ignored | Self::Eof => "".into(),
        })
    }
}

/// Checks the attributes of a start tag, and begins its scope.
fn open(scope: &mut Scope, tag: &BytesStart<'_>) -> Result<(), Error> {
    scope.depth += 1;
    for (count, attribute) in tag.attributes().enumerate() {
        if count.max(scope.len()) >= MAX_ATTRIBUTES {
            return Err(format!(
                "an element has more than {MAX_ATTRIBUTES} attributes or namespace declarations"
            )
            .into());
        }
        let attribute = attribute.map_err(|it| malformed(it.into()))?;
        let value = attribute
            .normalized_value(XmlVersion::Explicit1_0)
            .map_err(malformed)?;
        if let ("xmlns", prefix) | (prefix @ "", "xmlns") = split(attribute.key.0) {
            scope.declare(prefix, &value);
        }
    }
    Ok(())
}

/// The prefix of a name, which may be empty, and its local part.
fn split(name: &str) -> (&str, &str) {
    name.split_once(':').unwrap_or(("", name))
}

fn resolve(name: &BytesRef<'_>) -> Result<Cow<'static, str>, Error> {
    Ok(match name.resolve_char_ref().map_err(malformed)? {
        Some(it) => it.to_string().into(),
        None => resolve_xml_entity(name)
            .ok_or("the XML uses an entity that is not predefined")?
            .into(),
    })
}

fn malformed(error: quick_xml::Error) -> Error {
    match error {
        quick_xml::Error::Encoding(_) => NOT_UTF8.into(),
        quick_xml::Error::Io(error) => Error {
            is_fatal: error.raw_os_error().is_some(),
            ..error.to_string().into()
        },
        quick_xml::Error::Syntax(error) => {
            format!("the XML is truncated or damaged: {error}").into()
        }
        // The error's own message would repeat a part of the value, which may be a password.
        quick_xml::Error::Escape(_) => {
            "an attribute contains an `&` that is not part of a valid XML entity".into()
        }
        error => format!("the XML is not well-formed: {error}").into(),
    }
}
