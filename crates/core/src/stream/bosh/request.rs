//! Reads the `<body/>` of a request (XEP-0124, 6 to 8 and 13; XEP-0206, 3 and 5).
//!
//! Bounds: the start tag must end within [`MAX_HEAD_BYTES`], and `rid` is below 2^53 (XEP-0124,
//! 14.1).

use serde::{Deserialize, Serialize};

use super::{Condition, MAX_WAIT, Sid};
use crate::ns;
use crate::tag::{TagReader, first_tag, is_empty_tag, namespace_in};
use crate::xml::stream_header;

/// A request, as the node that has its session needs it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    /// The request's number.
    pub rid: u64,
    /// What the request asks for.
    pub purpose: Purpose,
    /// The text between the tags of `<body/>`, unchecked.
    pub payload: String,
}

/// What a request asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Purpose {
    /// To send its payload, and to get what waits.
    Exchange,
    /// To begin the stream, at first or after authentication.
    Open,
    /// To send its payload, and to end the session.
    Terminate,
    /// The request is faulty, which ends its session.
    Invalid(Condition),
}

/// What a session creation request asks for, within the limits of the server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Creation {
    /// The header of the stream that it stands for.
    pub header: String,
    /// How long a request may be held, in seconds.
    pub wait: u16,
    /// How many requests may be held: 0 or 1.
    pub hold: u16,
    /// The client's version of XEP-0124.
    pub version: (u32, u32),
}

/// The start tag of a request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Head {
    /// The session that it names, or the one that it asks for.
    pub session: Result<Sid, Creation>,
    rid: u64,
    purpose: Purpose,
    /// Where the tag ends in the body.
    end: usize,
    is_empty: bool,
}

impl Head {
    /// Reads the start tag from a body, or from its beginning.
    ///
    /// # Errors
    /// The condition for the response.
    pub fn parse(body: &[u8]) -> Result<Self, Condition> {
        let first = body.get(..MAX_HEAD_BYTES).unwrap_or(body);
        let text = first.utf8_chunks().next().map_or("", |it| it.valid());
        let rest = match text.strip_prefix("<?xml ") {
            Some(rest) => rest.split_once("?>").ok_or(Condition::BadRequest)?.1,
            None => text,
        };
        let rest = rest.trim_ascii_start();
        let tag = first_tag(rest);
        let attributes = Attributes::read(tag).ok_or(Condition::BadRequest)?;
        let rid = attributes.number("rid")?.filter(|rid| *rid < 1 << 53);
        let (session, purpose) = match attributes.get("sid") {
            Some(sid) => (
                Ok(Sid::parse(sid).ok_or(Condition::ItemNotFound)?),
                attributes.purpose(),
            ),
            None => (Err(attributes.creation()?), Purpose::Open),
        };
        Ok(Self {
            session,
            rid: rid.ok_or(Condition::BadRequest)?,
            purpose,
            end: text.len() - rest.len() + tag.len(),
            is_empty: is_empty_tag(tag.as_bytes()),
        })
    }

    /// The request whose whole body this is.
    pub fn request(&self, body: &[u8]) -> Request {
        let rest = body.get(self.end..).and_then(|it| str::from_utf8(it).ok());
        let payload = rest.and_then(|rest| {
            if self.is_empty {
                rest.trim_ascii().is_empty().then_some("")
            } else {
                let rest = rest.trim_ascii().strip_suffix('>')?;
                rest.trim_ascii_end().strip_suffix("</body")
            }
        });
        match (payload, self.purpose) {
            (None, _) => self.invalid(Condition::BadRequest),
            // Stanzas in such a request are ignored (XEP-0206, 5).
            (Some(_), Purpose::Open) => self.with(Purpose::Open, ""),
            (Some(payload), purpose) => self.with(purpose, payload),
        }
    }

    /// The request that ends the session because of an error in its body.
    pub fn invalid(&self, condition: Condition) -> Request {
        self.with(Purpose::Invalid(condition), "")
    }

    fn with(&self, purpose: Purpose, payload: &str) -> Request {
        Request {
            rid: self.rid,
            purpose,
            payload: payload.to_owned(),
        }
    }
}

/// The attributes of `<body/>` by their names. Those of XEP-0206 have the prefix `xmpp`, whichever
/// the client chose.
struct Attributes(Vec<(String, String)>);

impl Attributes {
    /// `None` unless `tag` is a well-formed start tag of `<body/>`.
    fn read(tag: &str) -> Option<Self> {
        tag.starts_with('<').then_some(())?;
        let mut reader = TagReader::new(tag).ok()?;
        let mut all = Self(Vec::new());
        while let Some(attribute) = reader.next_attribute().ok()? {
            let name = match (attribute.name.prefix, attribute.name.local) {
                ("", local) => local.to_owned(),
                (prefix @ ("xml" | "xmlns"), local) => format!("{prefix}:{local}"),
                (prefix, local) => match namespace_in(tag, prefix)?.as_ref() {
                    ns::XBOSH => format!("xmpp:{local}"),
                    other => format!("{{{other}}}{local}"),
                },
            };
            (all.0.len() < MAX_ATTRIBUTES && all.get(&name).is_none()).then_some(())?;
            all.0.push((name, attribute.value().into_owned()));
        }
        (reader.name().is("body") && all.get("xmlns") == Some(ns::BOSH)).then_some(all)
    }

    fn get(&self, name: &str) -> Option<&str> {
        let found = self.0.iter().find(|(own, _)| own == name);
        found.map(|(_, value)| value.as_str())
    }

    fn number(&self, name: &str) -> Result<Option<u64>, Condition> {
        let number = self.get(name).map(str::parse).transpose();
        number.map_err(|_| Condition::BadRequest)
    }

    /// The number, or `max` if it is missing or greater.
    fn at_most(&self, name: &str, max: u16) -> Result<u16, Condition> {
        let asked = self.number(name)?.and_then(|it| u16::try_from(it).ok());
        Ok(asked.map_or(max, |asked| asked.min(max)))
    }

    fn purpose(&self) -> Purpose {
        match (self.get("type"), self.get("xmpp:restart")) {
            (Some("terminate"), _) => Purpose::Terminate,
            (_, Some("true" | "1")) => Purpose::Open,
            _ => Purpose::Exchange,
        }
    }

    fn creation(&self) -> Result<Creation, Condition> {
        let to = self.get("to").filter(|to| !to.is_empty());
        let header = stream_header(ns::CLIENT)
            .attr("to", to.ok_or(Condition::ImproperAddressing)?)
            .attr_if("from", self.get("from"))
            .attr("version", self.get("xmpp:version").unwrap_or("1.0"))
            .attr_if("xml:lang", self.get("xml:lang"));
        let version = self.get("ver").unwrap_or("1.0").split_once('.');
        let version = version.and_then(|(major, minor)| major.parse().ok().zip(minor.parse().ok()));
        let hold = self.at_most("hold", 1)?;
        Ok(Creation {
            header: header.start_tag(),
            wait: self.at_most("wait", hold * MAX_WAIT)?,
            hold,
            version: version.ok_or(Condition::BadRequest)?,
        })
    }
}

/// The bytes of a body in which its start tag must end.
const MAX_HEAD_BYTES: usize = 4096;
/// XEP-0124 and XEP-0206 define fewer.
const MAX_ATTRIBUTES: usize = 32;
