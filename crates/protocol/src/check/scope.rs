//! Namespace declarations in scope (Namespaces in XML 1.0, 3 to 6).

use std::borrow::Cow;
use std::sync::Arc;

use super::Span;
use crate::framer::FrameError;
use crate::ns;
use crate::tag::checked;
use crate::text::unescape_attribute;

/// The declarations of the stream header.
#[derive(Debug, Default)]
pub(crate) struct Header {
    /// Default namespace.
    pub(crate) default: Arc<str>,
    /// Whether the prefix `stream` is declared, as it is after the header.
    pub(crate) stream: bool,
    /// All other prefixes. Elements must not use them, because such an element could not be
    /// written to another stream.
    pub(crate) others: Vec<Box<str>>,
    /// The prefix among `others` that stands for dialback. On a server stream, a child of the
    /// stream may use it.
    pub(crate) dialback: Option<Box<str>>,
}

/// The declarations of the header and of the open elements.
#[derive(Debug, Default)]
pub(super) struct Scope {
    header: Header,
    bindings: Vec<Binding>,
}

/// A declaration in an element. The prefix is empty for the default namespace.
#[derive(Debug)]
struct Binding {
    prefix: Span,
    uri: Uri,
    identity: Identity,
}

/// A namespace name: its position, or its text if it was written with references.
#[derive(Debug)]
enum Uri {
    At(Span),
    Text(Box<str>),
}

/// The namespace that a prefix stands for.
#[derive(Debug, Clone, Copy)]
pub(super) enum Resolved {
    HeaderDefault,
    Xml,
    Streams,
    Dialback,
    /// Index into the declarations of elements.
    Binding(usize),
}

/// Identifies the namespace of a prefix. Two prefixes in scope have equal identities exactly if
/// their namespaces are equal. Long names are compared only once, at the declaration. Otherwise a
/// peer could cause many long comparisons with a few bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Identity {
    Default,
    Xml,
    Streams,
    /// Index of the first declaration in scope with this namespace.
    Declared(usize),
}

impl Scope {
    pub(super) fn new(header: Header) -> Self {
        Self {
            header,
            bindings: Vec::new(),
        }
    }

    /// The number of declarations in elements.
    pub(super) fn len(&self) -> usize {
        self.bindings.len()
    }

    /// Frees the unused memory beyond this many declarations.
    pub(super) fn shrink_to(&mut self, capacity: usize) {
        self.bindings.shrink_to(capacity);
    }

    /// Keeps only the first `len` declarations, because elements have ended.
    pub(super) fn truncate(&mut self, len: usize) {
        self.bindings.truncate(len);
    }

    /// Default namespace of the stream.
    pub(super) fn header_default(&self) -> &Arc<str> {
        &self.header.default
    }

    /// Adds a declaration. `at` is the position of its value `raw`. `prefix` is empty for the
    /// default namespace.
    pub(super) fn declare(
        &mut self,
        bytes: &[u8],
        prefix: Span,
        at: Span,
        raw: &str,
    ) -> Result<(), FrameError> {
        let uri = match unescape_attribute(raw) {
            Cow::Borrowed(_) => Uri::At(at),
            Cow::Owned(text) => Uri::Text(text.into()),
        };
        let name = uri.text(bytes);
        let allowed = match prefix.of(bytes) {
            b"xml" => name == ns::XML,
            b"xmlns" => false,
            [] => name != ns::XML && name != ns::XMLNS,
            _ => !name.is_empty() && name != ns::XML && name != ns::XMLNS,
        };
        if !allowed {
            return Err(FrameError::NotWellFormed(
                "namespace declaration that is not allowed",
            ));
        }
        let identity = match name {
            _ if prefix.is_empty() => Identity::Default,
            ns::XML => Identity::Xml,
            ns::STREAMS => Identity::Streams,
            _ => {
                let same = |other: &&Binding| {
                    matches!(other.identity, Identity::Declared(_)) && other.uri.text(bytes) == name
                };
                let first = self.bindings.iter().find(same);
                first.map_or(Identity::Declared(self.bindings.len()), |first| {
                    first.identity
                })
            }
        };
        self.bindings.push(Binding {
            prefix,
            uri,
            identity,
        });
        Ok(())
    }

    /// Resolves a prefix. The innermost declaration counts.
    pub(super) fn resolve(&self, prefix: &str, bytes: &[u8]) -> Result<Resolved, FrameError> {
        let declares = |binding: &Binding| binding.prefix.of(bytes) == prefix.as_bytes();
        if let Some(index) = self.bindings.iter().rposition(declares) {
            return Ok(Resolved::Binding(index));
        }
        match prefix {
            "" => Ok(Resolved::HeaderDefault),
            "xml" => Ok(Resolved::Xml),
            "stream" if self.header.stream => Ok(Resolved::Streams),
            _ if self.header.others.iter().any(|other| **other == *prefix) => {
                Err(FrameError::BadNamespacePrefix)
            }
            _ => Err(FrameError::NotWellFormed("prefix without a declaration")),
        }
    }

    /// Whether the header declares this prefix for dialback.
    pub(super) fn is_dialback(&self, prefix: &str) -> bool {
        self.header.dialback.as_deref() == Some(prefix)
    }

    /// The name of a resolved namespace.
    pub(super) fn uri<'a>(&'a self, resolved: Resolved, bytes: &'a [u8]) -> &'a str {
        match resolved {
            Resolved::HeaderDefault => &self.header.default,
            Resolved::Xml => ns::XML,
            Resolved::Streams => ns::STREAMS,
            Resolved::Dialback => ns::DIALBACK,
            Resolved::Binding(index) => self.bindings[index].uri.text(bytes),
        }
    }

    /// See [`Identity`].
    pub(super) fn identity(&self, resolved: Resolved) -> Identity {
        match resolved {
            // Neither is the namespace of an attribute.
            Resolved::HeaderDefault | Resolved::Dialback => Identity::Default,
            Resolved::Xml => Identity::Xml,
            Resolved::Streams => Identity::Streams,
            Resolved::Binding(index) => self.bindings[index].identity,
        }
    }
}

impl Uri {
    fn text<'a>(&'a self, bytes: &'a [u8]) -> &'a str {
        match self {
            Self::At(span) => checked(span.of(bytes)),
            Self::Text(text) => text,
        }
    }
}
