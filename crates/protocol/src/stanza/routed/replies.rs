//! The errors and results that answer a stanza (RFC 6120, 8.2.3 and 8.3).

use bytes::{BufMut, BytesMut};

use super::RoutedStanza;
use crate::error::{ErrorType, StanzaCondition, StanzaError};
use crate::ns;
use crate::stanza::{Kind, put_attribute};
use crate::text::escape;
use crate::xml::element;

impl RoutedStanza {
    /// The error that answers this stanza: addresses swapped, `id` kept, children not copied (RFC
    /// 6120, 8.3.1). `text` is an explanation for people, in English. `None` if the stanza may not
    /// be answered by an error.
    pub fn error_reply(&self, error: impl Into<StanzaError>, text: Option<&str>) -> Option<Self> {
        self.error_reply_with(error, text, "")
    }

    /// Like [`Self::error_reply`], with an application-specific condition, which is XML (RFC 6120,
    /// 8.3.4).
    pub fn error_reply_with(
        &self,
        error: impl Into<StanzaError>,
        text: Option<&str>,
        application: &str,
    ) -> Option<Self> {
        self.answer_by_error(self.quoted("to"), error.into(), text, application)
    }

    /// The error `<gone/>`, with the URI of the new address or an empty text (RFC 6120, 8.3.3.5).
    pub fn gone_reply(&self, uri: &str, text: &str) -> Option<Self> {
        let gone = element("gone").ns(ns::STANZA_ERRORS).text(uri);
        let explanation = element("text").ns(ns::STANZA_ERRORS).attr("xml:lang", "en");
        let error = element("error")
            .attr("type", StanzaCondition::Gone.error_type().as_str())
            .child(gone + explanation.text(text));
        self.answerable.then(|| {
            self.answer(self.quoted("to"), "error", |out| {
                out.put_slice(error.as_bytes());
            })
        })
    }

    /// The error for a stanza to an address that the sender has blocked (XEP-0191, 3.3).
    pub fn blocked_reply(&self) -> Option<Self> {
        let condition = StanzaCondition::NotAcceptable;
        self.answerable.then(|| {
            self.answer(self.quoted("to"), "error", |out| {
                put_error(out, condition.with_type(ErrorType::Cancel));
                put_attribute(out, b"<blocked xmlns='", ns::BLOCKING_ERRORS);
                out.put_slice(b"/></error>");
            })
        })
    }

    /// Like [`Self::error_reply`], sent by `from` instead of the recipient. For stanzas that have
    /// no `to`, or no valid one.
    pub fn error_reply_from(
        &self,
        from: &str,
        condition: StanzaCondition,
        text: Option<&str>,
    ) -> Option<Self> {
        let quoted = format!("'{}'", escape(from));
        self.answer_by_error(Some(&quoted), condition.into(), text, "")
    }

    /// The result that answers an IQ of type `get` or `set`; `None` for any other stanza. `payload`
    /// is XML: empty, or one element.
    pub fn result_reply(&self, payload: &str) -> Option<Self> {
        if self.kind != Kind::Iq || !matches!(self.stanza_type().as_deref(), Some("get" | "set")) {
            return None;
        }
        Some(self.answer(self.quoted("to"), "result", |out| {
            out.put_slice(payload.as_bytes())
        }))
    }

    fn answer_by_error(
        &self,
        from: Option<&str>,
        error: StanzaError,
        text: Option<&str>,
        application: &str,
    ) -> Option<Self> {
        if !self.answerable {
            return None;
        }
        Some(self.answer(from, "error", |out| {
            put_error(out, error);
            if let Some(text) = text {
                put_attribute(out, b"<text xmlns='", ns::STANZA_ERRORS);
                out.put_slice(b" xml:lang='en'>");
                out.put_slice(escape(text).as_bytes());
                out.put_slice(b"</text>");
            }
            out.put_slice(application.as_bytes());
            out.put_slice(b"</error>");
        }))
    }

    /// A stanza that goes back to the sender. `from` includes its quotes.
    fn answer(
        &self,
        from: Option<&str>,
        stanza_type: &str,
        payload: impl FnOnce(&mut BytesMut),
    ) -> Self {
        let mut out = BytesMut::with_capacity(self.tag_len as usize + 256);
        out.put_u8(b'<');
        out.put_slice(self.kind.as_str().as_bytes());
        let addresses = [(&b" from="[..], from), (&b" to="[..], self.quoted("from"))];
        for (name, quoted) in addresses
            .into_iter()
            .chain([(&b" id="[..], self.quoted("id"))])
        {
            if let Some(quoted) = quoted {
                out.put_slice(name);
                out.put_slice(quoted.as_bytes());
            }
        }
        put_attribute(&mut out, b" type='", stanza_type);
        out.put_u8(b'>');
        let tag_len = u32::try_from(out.len()).unwrap_or(u32::MAX);

        payload(&mut out);
        out.put_slice(self.kind.end_tag());
        Self {
            kind: self.kind,
            answerable: false,
            tag_len,
            bytes: out.freeze(),
        }
    }
}

/// Appends the start of an error: all but further children and the end tag.
fn put_error(out: &mut BytesMut, error: StanzaError) {
    put_attribute(out, b"<error type='", error.error_type.as_str());
    out.put_slice(b"><");
    out.put_slice(error.condition.as_str().as_bytes());
    put_attribute(out, b" xmlns='", ns::STANZA_ERRORS);
    out.put_slice(b"/>");
}
