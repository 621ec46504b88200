//! The child elements of a checked element.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;

use memchr::memmem::find;

use super::{
    Attribute, CDATA, Name, Piece, Pieces, TagReader, declares_prefix, implied_namespace,
    is_empty_tag, namespace_in, text_at,
};
use crate::check::start_tag_name;
use crate::ns;

/// From here on, it is faster to search for the end tag of a child than to read all its pieces.
const MANY_PIECES: u32 = 32;

/// A child element of a checked element.
#[derive(Debug, Clone)]
pub struct Child<'a> {
    /// The name without its prefix.
    pub name: &'a str,
    /// `None` if neither the child nor its parent declares the namespace.
    namespace: Option<Rc<str>>,
    tag: &'a str,
    /// Everything after the start tag, end tag included; empty for an empty element.
    content: &'a str,
    /// The element as it was sent.
    pub whole: &'a str,
    /// The position in the content of the parent.
    pub at: Range<usize>,
}

impl<'a> Child<'a> {
    /// Whether the child has this name and this namespace.
    pub fn is(&self, name: &str, namespace: &str) -> bool {
        self.name == name && self.namespace() == Some(namespace)
    }

    /// Whether the child has this name and no children but texts of its own: see
    /// [`Self::children`].
    pub fn is_plain(&self, name: &str) -> bool {
        self.name == name && self.children().next().is_none()
    }

    /// The namespace; `None` if it is that of the stream.
    pub fn namespace(&self) -> Option<&str> {
        self.namespace
            .as_deref()
            .filter(|namespace| *namespace != ns::CLIENT)
    }

    /// The namespace, if the child or its parent declares it.
    pub fn declared_namespace(&self) -> Option<&str> {
        self.namespace.as_deref()
    }

    /// Whether the child declares a prefix.
    pub fn declares_prefix(&self) -> bool {
        declares_prefix(self.tag)
    }

    /// The value of an attribute without prefix, unescaped.
    pub fn value(&self, name: &str) -> Option<Cow<'a, str>> {
        self.attribute(name).map(|found| found.value())
    }

    /// What stands between the start tag and the end tag, as it was sent.
    pub fn inner(&self) -> &'a str {
        let end = self.content.rfind("</").unwrap_or_default();
        &self.content[..end]
    }

    /// The character data directly inside the child.
    pub fn text(&self) -> String {
        text_at(self.whole, &[]).unwrap_or_default().into_owned()
    }

    /// The first element of this name inside the child.
    pub fn child(&self, name: &str) -> Option<Self> {
        self.children().find(|child| child.name == name)
    }

    /// The text of the first element of this name inside the child.
    pub fn text_of(&self, name: &str) -> Option<String> {
        self.child(name).map(|child| child.text())
    }

    /// An attribute without prefix.
    pub fn attribute(&self, name: &str) -> Option<Attribute<'a>> {
        TagReader::new(self.tag).ok()?.find(|found| found.is(name))
    }

    /// The child elements of this child.
    pub fn children(&self) -> Children<'a> {
        Children::new(self.tag, self.content)
    }
}

/// The child elements of a checked element, in order.
#[derive(Debug, Clone)]
pub struct Children<'a> {
    /// The namespaces that the parent declares, by prefix. A long tag must not be read again for
    /// each of many children.
    declared: BTreeMap<&'a str, Rc<str>>,
    content: &'a str,
    pieces: Pieces<'a>,
}

impl<'a> Children<'a> {
    /// `parent` is the start tag of the element, and `content` everything after it.
    pub fn new(parent: &'a str, content: &'a str) -> Self {
        let mut declared = BTreeMap::new();
        if parent.contains("xmlns")
            && let Ok(mut reader) = TagReader::new(parent)
        {
            while let Ok(Some(attribute)) = reader.next_attribute() {
                if let ("xmlns", prefix) | (prefix @ "", "xmlns") =
                    (attribute.name.prefix, attribute.name.local)
                {
                    declared.insert(prefix, attribute.value().into());
                }
            }
        }
        Self {
            declared,
            content,
            pieces: Pieces::new(content),
        }
    }

    fn consumed(&self) -> usize {
        self.content.len() - self.pieces.rest.len()
    }
}

impl<'a> Iterator for Children<'a> {
    type Item = Child<'a>;

    fn next(&mut self) -> Option<Child<'a>> {
        let (start, tag) = loop {
            let start = self.consumed();
            match self.pieces.next()? {
                Piece::Start(tag) => break (start, tag),
                // The end tag of the parent.
                Piece::End => return None,
                Piece::Text(_) | Piece::CData(_) => {}
            }
        };
        let mut depth = usize::from(!is_empty_tag(tag.as_bytes()));
        let mut count = 0_u32;
        while depth > 0 {
            count += 1;
            if count == MANY_PIECES
                && let Some(rest) = after_end(tag, &self.content[start + tag.len()..])
            {
                self.pieces = Pieces::new(rest);
                break;
            }
            match self.pieces.next()? {
                Piece::Start(tag) => depth += usize::from(!is_empty_tag(tag.as_bytes())),
                Piece::End => depth -= 1,
                Piece::Text(_) | Piece::CData(_) => {}
            }
        }
        let at = start..self.consumed();
        let Name { prefix, local } = TagReader::new(tag).ok()?.name();
        // Most tags declare nothing, and need not be read attribute by attribute.
        let own = (tag.len() > "<a xmlns=''".len() && tag.contains("xmlns"))
            .then(|| namespace_in(tag, prefix));
        let inherited = || self.declared.get(prefix).cloned();
        Some(Child {
            name: local,
            namespace: own
                .flatten()
                .map(Rc::from)
                .or_else(inherited)
                .or_else(|| implied_namespace(prefix).map(Rc::from)),
            tag,
            content: &self.content[start + tag.len()..at.end],
            whole: &self.content[at.clone()],
            at,
        })
    }
}

/// What follows the element that has this start tag before `content`; `None` if a search could find
/// the wrong end tag.
fn after_end<'a>(tag: &str, content: &'a str) -> Option<&'a str> {
    let name = start_tag_name(tag.as_bytes());
    let end = find(content.as_bytes(), &[b"</", name].concat())?;
    let has = |text: &[u8]| find(&content.as_bytes()[..end], text).is_some();
    let (_, rest) = content[end..].split_once('>')?;
    (!has(&[b"<", name].concat()) && !has(CDATA)).then_some(rest)
}

/// The first element of a checked text.
pub fn parsed(text: &str) -> Option<Child<'_>> {
    Children::new("<a>", text).next()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn children_are_found_with_their_namespaces_and_places() {
        let parent = "<m xmlns:p='urn:p'>";
        let content = "text<a xmlns='urn:a'><b/><![CDATA[</a>]]></a><p:c d='>'/><body>x</body></m>";
        let children: Vec<Child<'_>> = Children::new(parent, content).collect();
        let found: Vec<_> = children
            .iter()
            .map(|child| (child.name, child.namespace(), &content[child.at.clone()]))
            .collect();
        assert_eq!(
            found,
            [
                (
                    "a",
                    Some("urn:a"),
                    "<a xmlns='urn:a'><b/><![CDATA[</a>]]></a>"
                ),
                ("c", Some("urn:p"), "<p:c d='>'/>"),
                ("body", None, "<body>x</body>"),
            ]
        );
        let inner: Vec<_> = children[0].children().map(|child| child.name).collect();
        assert_eq!(inner, ["b"]);
        assert_eq!(children[2].children().count(), 0);
        assert_eq!(children[1].value("d").expect("there"), ">");
        let text = "<m><x>a<b>c</b><![CDATA[<]]>&amp;</x></m>";
        let child = Children::new("<m>", &text[3..]).next().expect("there");
        assert_eq!(child.text(), "a<&");
        assert_eq!(child.text_of("b").as_deref(), Some("c"));
    }

    #[test]
    fn a_long_child_ends_at_its_own_end_tag() {
        for inner in [
            "",
            "<a></a>",
            "<ab></ab>",
            "<p:a></p:a>",
            "<![CDATA[</a>]]>",
            "<b c='/a>'/>&lt;/a>",
        ] {
            for count in [0, 29, 30, 31, 32, 99] {
                let many = "<b/>".repeat(count);
                for inner in [format!("{inner}{many}"), format!("<c>{many}{inner}</c>")] {
                    let child = format!("<a\nx='>'>{inner}</a >");
                    let content = format!("{child}\u{feff}{child}<z/></a>");
                    let found: Vec<_> = Children::new("<a>", &content).map(|it| it.whole).collect();
                    assert_eq!(found, [child.as_str(), &child, "<z/>"]);
                }
            }
        }
    }

    #[test]
    fn the_tag_of_the_parent_is_read_once_for_all_children() {
        let children: Vec<_> = Children::new("<p xmlns='a&amp;b'>", "<c/><c/></p>").collect();
        let [one, other] = [0, 1].map(|at| children[at].namespace().expect("inherited"));
        assert_eq!((one, one.as_ptr()), ("a&b", other.as_ptr()));
    }
}
