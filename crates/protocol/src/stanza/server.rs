//! Converts stanzas between the content namespace of server streams and the stored form (RFC 6120,
//! 4.8.3).
//!
//! A stored stanza does not declare its content namespace, but a child such as `<body/>` may. Such
//! a declaration is removed, so that the child takes the namespace of the next stream. That applies
//! only while all ancestors are in the content namespace too. So the stanza inside `<forwarded/>`
//! keeps its namespace (XEP-0297, 3).

use bytes::{BufMut, Bytes, BytesMut};
use memchr::memmem;

use super::{RoutedStanza, Stanza};
use crate::ns;
use crate::tag::{Piece, Pieces, TagReader, checked, is_empty_tag};

impl Stanza {
    /// Converts a stanza from a remote server to the stored form.
    pub fn leave_server_namespace(&mut self) {
        if let Some(content) = undeclared(&self.content, ns::SERVER, &[ns::SERVER]) {
            self.content = content;
        }
    }
}

impl RoutedStanza {
    /// Appends the stanza for a stream to a remote server, with the same arguments as
    /// [`Self::write_delivery`].
    pub fn write_to_server(&self, out: &mut BytesMut, to: Option<&str>, insert: &[u8]) {
        let content = self.bytes.get(self.tag_len as usize..).unwrap_or_default();
        self.write_delivery(out, to, insert);
        if let Some(converted) =
            undeclared(content, "jabber:c", &[ns::CLIENT, ns::COMPONENT_ACCEPT])
        {
            out.truncate(out.len() - content.len());
            out.put_slice(&converted);
        }
    }
}

/// The content of a stanza without the declarations of these content namespaces, which all begin
/// with `common`; `None` if it has none.
fn undeclared(content: &[u8], common: &str, namespaces: &[&str]) -> Option<Bytes> {
    memmem::find(content, common.as_bytes())?;

    let mut out = BytesMut::new();
    let mut kept_from = 0;
    // The depth inside an element of another namespace, where declarations must stay.
    let mut foreign_depth = 0_usize;
    for piece in Pieces::new(checked(content)) {
        let tag = match piece {
            Piece::Start(tag) => tag,
            Piece::End => {
                foreign_depth = foreign_depth.saturating_sub(1);
                continue;
            }
            Piece::Text(_) | Piece::CData(_) => continue,
        };

        let opens = usize::from(!is_empty_tag(tag.as_bytes()));
        let reader = (foreign_depth == 0)
            .then(|| TagReader::new(tag).ok())
            .flatten();
        let Some(reader) = reader.filter(|it| it.name().prefix.is_empty()) else {
            foreign_depth += opens;
            continue;
        };

        match reader.find(|name| name.is("xmlns")) {
            Some(declaration) if namespaces.contains(&&*declaration.value()) => {
                let at = tag.as_ptr().addr() - content.as_ptr().addr();
                // White space precedes each attribute.
                out.put_slice(&content[kept_from..at + declaration.start - 1]);
                kept_from = at + declaration.end;
            }
            Some(_) => foreign_depth += opens,
            None => {}
        }
    }

    (kept_from > 0).then(|| {
        out.put_slice(&content[kept_from..]);
        out.freeze()
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stanza::Kind;

    /// Content with `@` for a declaration that is removed, and `#` for one that stays.
    const CASES: [&str; 7] = [
        "<body@>a</body><subject@/>",
        "<body xml:lang='de'@ a='b'>jabber:client jabber:server</body>",
        "<error@><text@/></error>",
        "<forwarded xmlns='urn:xmpp:forward:0'><message#><body#/></message></forwarded><body@/>",
        "<x xmlns='x'/><body@/><x xmlns='x'><y/><y><z#/></y></x><body@/>",
        "<p:x xmlns:p='x'><body#/></p:x>",
        "<body><![CDATA[<b#/>]]></body>",
    ];

    fn cases(namespace: &str) -> impl Iterator<Item = (String, String)> {
        let declaration = format!(" xmlns='{namespace}'");
        CASES.into_iter().map(move |case| {
            let kept = case.replace('#', &declaration);
            (kept.replace('@', &declaration), kept.replace('@', ""))
        })
    }

    #[test]
    fn rfc_6120_4_8_3_children_take_the_namespace_of_the_server_stream() {
        for (stored, sent) in cases(ns::CLIENT).chain(cases(ns::COMPONENT_ACCEPT)) {
            let mut out = BytesMut::from("<r/>");
            let stanza = RoutedStanza::made(Kind::Message, &[], &stored);
            stanza.write_to_server(&mut out, Some("b.test"), b"<i/>");
            let expected = format!("<r/><message to='b.test'><i/>{sent}</message>");
            assert_eq!(checked(&out), expected);
        }
    }

    #[test]
    fn rfc_6120_4_8_3_children_lose_the_namespace_of_the_server_stream() {
        for (received, stored) in cases(ns::SERVER) {
            let converted = undeclared(received.as_bytes(), ns::SERVER, &[ns::SERVER]);
            assert_eq!(converted.as_deref().map_or(&*received, checked), stored);
        }
    }
}
