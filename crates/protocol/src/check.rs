//! The strict check of an element, tag by tag: well-formed according to XML 1.0 and Namespaces in
//! XML 1.0, and within the limits.
//!
//! No tree is built. The names of open elements and the declarations in scope are stored as
//! positions in the bytes. All calls for one element must therefore pass bytes that begin at the
//! same place.

mod names;
mod scope;

use std::sync::Arc;

pub(crate) use self::scope::Header;
use self::scope::{Identity, Resolved, Scope};
use crate::framer::{FrameError, Limits};
use crate::ns;
use crate::tag::{Attribute, Name, TagReader, checked, is_empty_tag};
use crate::text::is_space;

/// A range of bytes in an element: `start <= end`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Span {
    pub(crate) start: u32,
    pub(crate) end: u32,
}

impl Span {
    /// [`Limits`] ensure that an element has less than 4 GiB.
    pub(crate) fn new(start: usize, end: usize) -> Self {
        let narrow = |position| u32::try_from(position).unwrap_or(u32::MAX);
        Self {
            start: narrow(start),
            end: narrow(end),
        }
    }

    pub(crate) fn len(self) -> u32 {
        self.end - self.start
    }

    pub(crate) fn is_empty(self) -> bool {
        self.start == self.end
    }

    pub(crate) fn of(self, bytes: &[u8]) -> &[u8] {
        bytes
            .get(self.start as usize..self.end as usize)
            .unwrap_or_default()
    }
}

/// The findings of the check about a complete element.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct ElementSummary {
    /// Bytes of the start tag.
    pub(crate) tag_len: u32,
    /// Bytes of the name with its prefix.
    pub(crate) name_len: u32,
    /// Bytes of the prefix, 0 if there is none.
    pub(crate) prefix_len: u32,
    /// Namespace of the element, empty if it has none.
    pub(crate) ns: Arc<str>,
    /// Default namespace of the stream.
    pub(crate) stream_ns: Arc<str>,
    /// Number of child elements.
    pub(crate) children: u32,
    /// The positions of child elements `<stanza-id xmlns='urn:xmpp:sid:0'/>`.
    pub(crate) stanza_ids: Vec<Span>,
    /// The first limit that the element exceeds, on a server stream.
    pub(crate) excess: Option<Box<FrameError>>,
}

/// The state of the check between two tags.
#[derive(Debug)]
pub(crate) struct Checker {
    limits: Limits,
    /// Whether only [`names`] of all editions of XML pass.
    pub(crate) is_portable: bool,
    /// Whether the elements come from a remote server.
    pub(crate) is_server: bool,
    scope: Scope,
    open: Vec<Open>,
    summary: ElementSummary,
    /// The start of a child `stanza-id` that is still open.
    stanza_id: Option<u32>,
    /// The attributes of the current tag. They are a field only to reuse the allocation.
    attributes: Vec<Seen>,
}

/// An element whose end tag has not come yet.
#[derive(Debug)]
struct Open {
    name: Span,
    /// The number of declarations that were in scope outside the element.
    outer_scope: usize,
}

/// An attribute of the current tag.
#[derive(Debug)]
struct Seen {
    name: Span,
    local: Span,
    /// Set for attributes with a prefix other than `xmlns`.
    namespace: Option<Identity>,
}

impl Checker {
    pub(crate) fn new(limits: Limits) -> Self {
        Self {
            limits,
            is_portable: false,
            is_server: false,
            scope: Scope::default(),
            open: Vec::new(),
            summary: ElementSummary::default(),
            stanza_id: None,
            attributes: Vec::new(),
        }
    }

    /// Number of open elements.
    pub(crate) fn depth(&self) -> usize {
        self.open.len()
    }

    /// Begins again, for elements inside a stream with this header.
    pub(crate) fn enter(&mut self, header: Header) {
        self.scope = Scope::new(header);
        self.open.clear();
        self.take_summary();
    }

    /// Frees the memory that only unusual elements need.
    pub(crate) fn shrink(&mut self) {
        const USUAL_CAPACITY: usize = 8;
        self.open.shrink_to(USUAL_CAPACITY);
        self.attributes.shrink_to(USUAL_CAPACITY);
        self.scope.shrink_to(USUAL_CAPACITY);
    }

    /// The outline of the element that was just completed.
    pub(crate) fn take_summary(&mut self) -> ElementSummary {
        self.stanza_id = None;
        std::mem::take(&mut self.summary)
    }

    /// Reports that the element exceeds a limit. On a server stream, that is only recorded in its
    /// outline.
    pub(crate) fn exceeds(&mut self, error: FrameError) -> Result<(), FrameError> {
        if !self.is_server {
            return Err(error);
        }
        self.summary.excess.get_or_insert_with(|| Box::new(error));
        Ok(())
    }

    /// Checks a count whose cost grows faster than the input, so that a server stream tolerates
    /// only a multiple of its limit.
    fn check_count(
        &mut self,
        count: usize,
        limit: usize,
        error: FrameError,
    ) -> Result<(), FrameError> {
        match count {
            _ if count < limit => Ok(()),
            _ if count / TOLERANCE_FACTOR < limit => self.exceeds(error),
            _ => Err(error),
        }
    }

    /// Checks the start tag `bytes[span]`. Returns whether it completed the outermost element.
    pub(crate) fn start_tag(&mut self, bytes: &[u8], span: Span) -> Result<bool, FrameError> {
        self.open_tag(bytes, span)?;
        Ok(is_empty_tag(span.of(bytes)) && self.close(span.end))
    }

    /// Checks the start tag `bytes[span]` and leaves its element open, even if the tag is empty.
    pub(crate) fn open_tag(&mut self, bytes: &[u8], span: Span) -> Result<(), FrameError> {
        if self.open.len() >= self.limits.max_depth {
            self.exceeds(TOO_DEEP)?;
        }
        let tag = str::from_utf8(span.of(bytes)).map_err(|_| FrameError::UnsupportedEncoding)?;
        let base = span.start as usize;
        let outer_scope = self.scope.len();
        let mut reader = TagReader::new(tag)?;
        let name = reader.name();
        self.check_name(name)?;
        self.read_attributes(&mut reader, base, bytes)?;
        let resolved = match self.scope.resolve(name.prefix, bytes) {
            Err(_)
                if self.is_server
                    && self.open.is_empty()
                    && self.scope.is_dialback(name.prefix) =>
            {
                Resolved::Dialback
            }
            resolved => resolved?,
        };
        let element = Span::new(base + 1, base + 1 + name.len());
        match self.open.len() {
            0 => self.begin_summary(span, name, resolved, bytes),
            1 => {
                self.summary.children += 1;
                if name.local == "stanza-id" && self.scope.uri(resolved, bytes) == ns::STANZA_ID {
                    self.stanza_id = Some(span.start);
                }
            }
            _ => {}
        }
        self.open.push(Open {
            name: element,
            outer_scope,
        });
        Ok(())
    }

    /// Checks the end tag `bytes[span]`. Returns whether it completed the outermost element.
    pub(crate) fn end_tag(&mut self, bytes: &[u8], span: Span) -> Result<bool, FrameError> {
        let expected = self
            .open
            .last()
            .map(|open| open.name.of(bytes))
            .unwrap_or_default();
        if end_tag_name(span.of(bytes)) != expected {
            return Err(FrameError::NotWellFormed("end tag without its start tag"));
        }
        Ok(self.close(span.end))
    }

    /// The namespace of an attribute of the outermost start tag, for the stream header.
    pub(crate) fn attribute_ns<'a>(&'a self, name: Name<'_>, bytes: &'a [u8]) -> &'a str {
        match self.scope.resolve(name.prefix, bytes) {
            Ok(resolved) if !name.prefix.is_empty() => self.scope.uri(resolved, bytes),
            _ => "",
        }
    }

    fn begin_summary(&mut self, tag: Span, name: Name<'_>, resolved: Resolved, bytes: &[u8]) {
        self.summary.tag_len = tag.len();
        self.summary.name_len = Span::new(0, name.len()).end;
        self.summary.prefix_len = Span::new(0, name.prefix.len()).end;
        self.summary.stream_ns = Arc::clone(self.scope.header_default());
        self.summary.ns = match resolved {
            Resolved::HeaderDefault => Arc::clone(self.scope.header_default()),
            other => Arc::from(self.scope.uri(other, bytes)),
        };
    }

    /// Closes the innermost element, which ends at `end`. Returns whether it was the outermost.
    fn close(&mut self, end: u32) -> bool {
        if let Some(open) = self.open.pop() {
            self.scope.truncate(open.outer_scope);
        }
        if self.open.len() == 1
            && let Some(start) = self.stanza_id.take()
        {
            self.summary.stanza_ids.push(Span { start, end });
        }
        self.open.is_empty()
    }

    fn check_name(&mut self, name: Name<'_>) -> Result<(), FrameError> {
        if name.len() > self.limits.max_name_bytes {
            return self.exceeds(NAME_TOO_LONG);
        }
        if self.is_portable && !(names::is_portable(name.local) && names::is_portable(name.prefix))
        {
            return self.exceeds(FrameError::NotWellFormed(
                "name has a character that the fourth edition of XML 1.0 has not",
            ));
        }
        Ok(())
    }

    /// Checks the attributes of a tag that begins at `base`, and declares its namespaces.
    fn read_attributes(
        &mut self,
        reader: &mut TagReader<'_>,
        base: usize,
        bytes: &[u8],
    ) -> Result<(), FrameError> {
        self.attributes.clear();
        let mut prefixed = false;
        while let Some(attribute) = reader.next_attribute()? {
            let limit = self.limits.max_attributes;
            self.check_count(self.attributes.len(), limit, TOO_MANY_ATTRIBUTES)?;
            self.check_name(attribute.name)?;
            let start = base + attribute.start;
            let end = start + attribute.name.len();
            let name = Span::new(start, end);
            let local = Span::new(end - attribute.name.local.len(), end);
            if self
                .attributes
                .iter()
                .any(|other| other.name.of(bytes) == name.of(bytes))
            {
                return Err(FrameError::NotWellFormed("attribute occurs twice"));
            }
            match attribute.name.prefix {
                "xmlns" => self.declare(&attribute, local, base, bytes)?,
                "" if attribute.name.local == "xmlns" => {
                    self.declare(&attribute, Span::default(), base, bytes)?;
                }
                "" => {}
                _ => prefixed = true,
            }
            self.attributes.push(Seen {
                name,
                local,
                namespace: None,
            });
        }
        // Prefixes can only be resolved when all declarations of the tag are known.
        if prefixed {
            self.resolve_attributes(bytes)
        } else {
            Ok(())
        }
    }

    fn declare(
        &mut self,
        attribute: &Attribute<'_>,
        prefix: Span,
        base: usize,
        bytes: &[u8],
    ) -> Result<(), FrameError> {
        let limit = self.limits.max_declarations();
        let error = FrameError::LimitExceeded("too many namespace declarations");
        self.check_count(self.scope.len(), limit, error)?;
        let raw = attribute.raw();
        let end = base + attribute.end - 1;
        self.scope
            .declare(bytes, prefix, Span::new(end - raw.len(), end), raw)
    }

    /// Resolves the prefixes of attributes, and refuses two attributes with the same expanded name
    /// (Namespaces in XML 1.0, 6.3).
    fn resolve_attributes(&mut self, bytes: &[u8]) -> Result<(), FrameError> {
        for index in 0..self.attributes.len() {
            let (earlier, rest) = self.attributes.split_at_mut(index);
            let attribute = &mut rest[0];
            if attribute.local.start == attribute.name.start {
                continue;
            }
            let before_colon = Span {
                end: attribute.local.start - 1,
                ..attribute.name
            };
            let prefix = checked(before_colon.of(bytes));
            if prefix == "xmlns" {
                continue;
            }
            let namespace = Some(self.scope.identity(self.scope.resolve(prefix, bytes)?));
            let local = attribute.local.of(bytes);
            if earlier
                .iter()
                .any(|other| other.namespace == namespace && other.local.of(bytes) == local)
            {
                return Err(FrameError::NotWellFormed(
                    "attribute occurs twice in one namespace",
                ));
            }
            attribute.namespace = namespace;
        }
        Ok(())
    }
}

/// The multiple of the limits for attributes and declarations at which a server stream ends.
const TOLERANCE_FACTOR: usize = 4;

pub(crate) const TOO_DEEP: FrameError = FrameError::LimitExceeded("elements are nested too deeply");
pub(crate) const NAME_TOO_LONG: FrameError = FrameError::LimitExceeded("name is too long");
pub(crate) const TOO_MANY_ATTRIBUTES: FrameError = FrameError::LimitExceeded("too many attributes");

/// The name in a start tag `<name a='b'>`.
pub(crate) fn start_tag_name(tag: &[u8]) -> &[u8] {
    let name = tag.get(1..).unwrap_or_default();
    let end = name
        .iter()
        .position(|byte| is_space(*byte) || matches!(byte, b'/' | b'>'));
    &name[..end.unwrap_or(name.len())]
}

/// The name in an end tag `</name >`.
pub(crate) fn end_tag_name(tag: &[u8]) -> &[u8] {
    let name = tag.get(2..tag.len().saturating_sub(1)).unwrap_or_default();
    let end = name
        .iter()
        .rposition(|byte| !is_space(*byte))
        .map_or(0, |last| last + 1);
    &name[..end]
}
