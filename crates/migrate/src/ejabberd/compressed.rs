//! Decodes the archived messages that ejabberd writes with `compress_xml`.
//!
//! A value is the byte [`VERSION`] and one element. An element is a code, its attributes up to
//! [`END_OF_ATTRIBUTES`], and its content up to [`END_OF_CONTENT`]. Common elements and attributes
//! have their own codes, and all others are spelled out as strings. A string begins with its length
//! in groups of six bits, the lowest first; the seventh bit means that another group follows.

use std::io::Read as _;

use self::Value::{Any, Fixed, Owner, OwnerPrefix, Peer, PeerPrefix};
use crate::Error;
use crate::input::{Input, MAX_DEPTH, TOO_DEEP, utf8};
use crate::xml::{CLIENT, Content, DELAY, Element};

/// The first byte of a compressed value.
pub(super) const VERSION: u8 = 1;

/// A decoded message.
pub(super) enum Decoded {
    Whole(Element),
    /// The content is damaged. ejabberd itself damages every text of 64 KiB or more.
    StartTag(Element),
}

/// Decodes a row of the archive of `owner`, whose column `peer` is given.
pub(super) fn decode(bytes: &[u8], owner: &str, peer: &str) -> Result<Decoded, Error> {
    let mut decoder = Decoder {
        input: Input::new(bytes.strip_prefix(&[VERSION]).ok_or(UNKNOWN)?),
        owner,
        peer,
    };
    let code = decoder.input.byte()?;
    let mut message = decoder.start_tag(code, CLIENT)?;
    if decoder.content(&mut message, 0).is_ok() && decoder.input.peek()?.is_none() {
        return Ok(Decoded::Whole(message));
    }
    message.content.clear();
    Ok(Decoded::StartTag(message))
}

struct Decoder<'a> {
    input: Input<&'a [u8]>,
    owner: &'a str,
    peer: &'a str,
}

impl Decoder<'_> {
    fn start_tag(&mut self, code: u8, parent: &str) -> Result<Element, Error> {
        let (mut element, known): (_, Attributes) = match code {
            ELEMENT => (Element::new(&self.string()?, parent), &[]),
            ELEMENT_WITH_NAMESPACE => {
                let namespace = self.string()?;
                (Element::new(&self.string()?, &namespace), &[])
            }
            _ => {
                let (_, namespace, name, attributes) =
                    ELEMENTS.iter().find(|it| it.0 == code).ok_or(UNKNOWN)?;
                (Element::new(name, namespace), *attributes)
            }
        };
        self.input
            .allocate(size_of::<Content>() + element.namespace.len())?;
        loop {
            let attribute = match self.input.byte()? {
                END_OF_ATTRIBUTES => return Ok(element),
                STRING => (self.string()?, self.string()?),
                code => {
                    let index = code.checked_sub(FIRST_ATTRIBUTE).ok_or(UNKNOWN)?;
                    let (name, value) = known.get(usize::from(index)).ok_or(UNKNOWN)?;
                    ((*name).to_owned(), self.value(*value)?)
                }
            };
            self.input
                .allocate(size_of::<(String, String)>() + attribute.1.len())?;
            element.attributes.push(attribute);
        }
    }

    fn value(&mut self, value: Value) -> Result<String, Error> {
        Ok(match value {
            Any => self.string()?,
            Fixed(text) => text.to_owned(),
            Owner => self.owner.to_owned(),
            Peer => self.peer.to_owned(),
            OwnerPrefix => self.owner.to_owned() + &self.string()?,
            PeerPrefix => self.peer.to_owned() + &self.string()?,
        })
    }

    fn content(&mut self, element: &mut Element, depth: usize) -> Result<(), Error> {
        if depth >= MAX_DEPTH {
            return Err(TOO_DEEP.into());
        }
        loop {
            self.input
                .allocate(size_of::<Content>() + OMEMO_HINT.len())?;
            let content = match self.input.byte()? {
                END_OF_CONTENT => return Ok(()),
                STRING => Content::Text(self.string()?),
                OMEMO_HINT_CODE => Content::Text(OMEMO_HINT.to_owned()),
                code => {
                    let mut child = self.start_tag(code, &element.namespace)?;
                    self.content(&mut child, depth + 1)?;
                    Content::Element(child)
                }
            };
            element.content.push(content);
        }
    }

    fn string(&mut self) -> Result<String, Error> {
        let mut length = 0;
        for shift in [0, 6, 12] {
            let byte = self.input.byte()?;
            length |= usize::from(byte & 63) << shift;
            if byte & 64 == 0 {
                let mut bytes = vec![0; length];
                self.input.read_exact(&mut bytes)?;
                return utf8(bytes);
            }
        }
        Err(UNKNOWN.into())
    }
}

/// What the code of an attribute says about its value.
#[derive(Clone, Copy)]
enum Value {
    /// A string follows.
    Any,
    Fixed(&'static str),
    /// The bare address of the archive's owner.
    Owner,
    Peer,
    /// The bare address of the archive's owner, and then the string that follows.
    OwnerPrefix,
    PeerPrefix,
}

/// In the order of their codes, from [`FIRST_ATTRIBUTE`] on.
type Attributes = &'static [(&'static str, Value)];

const UNKNOWN: &str = "the compressed XML has an unknown code";

/// Text in content; a name and a value among attributes.
const STRING: u8 = 1;
const END_OF_ATTRIBUTES: u8 = 2;
const FIRST_ATTRIBUTE: u8 = 3;
const ELEMENT: u8 = 2;
const ELEMENT_WITH_NAMESPACE: u8 = 3;
const END_OF_CONTENT: u8 = 4;
const OMEMO_HINT_CODE: u8 = 9;
/// The only text that has a code.
const OMEMO_HINT: &str = "I sent you an OMEMO encrypted message but your client doesn\u{2019}t seem to support that. \
     Find more information on https://conversations.im/omemo";

const ADDRESS: &str = "http://jabber.org/protocol/address";
const EVENT: &str = "http://jabber.org/protocol/pubsub#event";
const MARKERS: &str = "urn:xmpp:chat-markers:0";
const OMEMO: &str = "eu.siacs.conversations.axolotl";
const RECEIPTS: &str = "urn:xmpp:receipts";
const SID: &str = "urn:xmpp:sid:0";
const STATES: &str = "http://jabber.org/protocol/chatstates";
const ID: Attributes = &[("id", Any)];
const BY_AND_ID: Attributes = &[("by", Any), ("id", Any)];

/// The code, the namespace, the name and the attributes of each common element.
#[rustfmt::skip]
const ELEMENTS: &[(u8, &str, &str, Attributes)] = &[
    (5, OMEMO, "key", &[("prekey", Fixed("true")), ("prekey", Any), ("rid", Any)]),
    (6, CLIENT, "message", &[
        ("from", Peer), ("from", OwnerPrefix), ("from", Any),
        ("id", Any),
        ("to", Owner), ("to", Peer), ("to", OwnerPrefix), ("to", Any),
        ("type", Fixed("chat")), ("type", Fixed("groupchat")), ("type", Fixed("normal")), ("type", Any),
        ("xml:lang", Fixed("en")), ("xml:lang", Any),
    ]),
    (7, "urn:xmpp:hints", "store", &[]),
    (8, CLIENT, "body", &[]),
    (10, SID, "origin-id", ID),
    (11, MARKERS, "markable", &[]),
    (12, OMEMO, "encrypted", &[]),
    (13, OMEMO, "header", &[("sid", Any)]),
    (14, OMEMO, "iv", &[]),
    (15, OMEMO, "payload", &[]),
    (16, "urn:xmpp:eme:0", "encryption", &[("name", Fixed("OMEMO")), ("name", Any), ("namespace", Fixed(OMEMO)), ("namespace", Any)]),
    (17, DELAY, "delay", &[("from", Owner), ("from", Any), ("stamp", Any)]),
    (18, ADDRESS, "address", &[("jid", OwnerPrefix), ("jid", Any), ("type", Fixed("ofrom")), ("type", Any)]),
    (19, ADDRESS, "addresses", &[]),
    (20, MARKERS, "displayed", &[("id", Any), ("sender", OwnerPrefix), ("sender", PeerPrefix), ("sender", Any)]),
    (21, "urn:xmpp:mam:tmp", "archived", BY_AND_ID),
    (22, SID, "stanza-id", BY_AND_ID),
    (23, RECEIPTS, "request", &[]),
    (24, MARKERS, "received", ID),
    (25, RECEIPTS, "received", ID),
    (26, STATES, "active", &[]),
    (27, super::MUC_USER, "invite", &[("from", OwnerPrefix), ("from", Any)]),
    (28, super::MUC_USER, "reason", &[]),
    (29, super::MUC_USER, "x", &[]),
    (30, "jabber:x:conference", "x", &[("jid", Peer), ("jid", Any)]),
    (31, CLIENT, "subject", &[]),
    (32, CLIENT, "thread", &[]),
    (33, EVENT, "event", &[]),
    (34, EVENT, "item", ID),
    (35, EVENT, "items", &[("node", Fixed("urn:xmpp:mucsub:nodes:messages")), ("node", Any)]),
    (36, "p1:push:custom", "x", &[("key", Any), ("value", Any)]),
    (37, "p1:pushed", "x", &[]),
    (38, "urn:xmpp:message-correct:0", "replace", ID),
    (39, STATES, "composing", &[]),
];

#[cfg(test)]
mod tests {
    use super::*;

    const MESSAGE: &[u8] =
        b"\x01\x06\x03\x09\x02/r\x0b\x02\x08\x02\x01\x02hi\x04\x03\x01n\x01e\x01\x01a\x00\x02\x04\x04";

    fn whole(bytes: &[u8]) -> Option<String> {
        match decode(bytes, "a@x", "b@x/p").ok()? {
            Decoded::Whole(message) => Some(message.xml()),
            Decoded::StartTag(_) => None,
        }
    }

    #[test]
    fn only_a_complete_value_is_whole() {
        let expected = "<message xmlns='jabber:client' from='b@x/p' to='a@x/r' type='chat'>\
            <body>hi</body><e xmlns='n' a=''/></message>";
        assert_eq!(whole(MESSAGE).as_deref(), Some(expected));
        assert!((0..MESSAGE.len()).all(|cut| whole(&MESSAGE[..cut]).is_none()));
        assert_eq!(whole(&[MESSAGE, b"\x04"].concat()), None);
        let deep = [vec![VERSION], b"\x08\x02".repeat(100_000), vec![4; 100_000]];
        assert_eq!(whole(&deep.concat()), None);
    }
}
