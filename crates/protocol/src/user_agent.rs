//! How a client describes its installation when it logs in (XEP-0388, 2.3).
//!
//! Bound: each text has at most [`MAX_TEXT_BYTES`].

use std::fmt;

use aws_lc_rs::hmac;
use serde::{Deserialize, Serialize};

/// A longer text is cut.
const MAX_TEXT_BYTES: usize = 64;
/// The hexadecimal digits of a [`DeviceId`].
const DIGITS: usize = 12;

/// One installation of a client.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserAgent {
    /// Identifies it among the devices of its user.
    pub id: DeviceId,
    /// The name of the software; may be empty.
    pub software: String,
    /// The name of the phone or computer; may be empty.
    pub name: String,
}

/// A keyed hash of a user and the id that its client has chosen. It can be part of a resource,
/// since it does not reveal that id.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeviceId(pub u64);

impl DeviceId {
    /// The id of the device for which a client of `user` has `chosen` this text.
    pub fn derive(key: &[u8], user: &str, chosen: &str) -> Self {
        let key = hmac::Key::new(hmac::HMAC_SHA256, key);
        let tag = hmac::sign(&key, format!("{user}/{chosen}").as_bytes());
        let first = tag.as_ref().iter().take(DIGITS / 2);
        Self(first.fold(0, |id, byte| id << 8 | u64::from(*byte)))
    }

    /// Reads an id as it is displayed.
    pub fn parse(text: &str) -> Option<Self> {
        let is_id = text.len() == DIGITS && text.bytes().all(|it| it.is_ascii_hexdigit());
        let id = u64::from_str_radix(text, 16).ok();
        id.filter(|_| is_id).map(Self)
    }
}

impl fmt::Display for DeviceId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:0DIGITS$x}", self.0)
    }
}

/// A client's text without control characters, and cut to the maximum length.
pub fn label(text: &str) -> String {
    let text: String = text.trim().chars().filter(|it| !it.is_control()).collect();
    text[..text.floor_char_boundary(MAX_TEXT_BYTES)].to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_depends_on_the_key_the_user_and_the_client() {
        let id = DeviceId::derive(b"key", "ann@a.test", "one");
        assert_eq!(DeviceId::parse(&id.to_string()), Some(id));
        for other in [
            DeviceId::derive(b"other", "ann@a.test", "one"),
            DeviceId::derive(b"key", "bob@a.test", "one"),
            DeviceId::derive(b"key", "ann@a.test", "two"),
        ] {
            assert_ne!(other, id);
        }
        for text in ["", "abc", "+0123456789a", "0123456789abc"] {
            assert_eq!(DeviceId::parse(text), None, "{text}");
        }
    }

    #[test]
    fn a_label_is_one_short_line() {
        assert_eq!(label(" Ann's\n\u{9b}phone "), "Ann'sphone");
        assert_eq!(label(&format!("a{}", "ä".repeat(99))).len(), 63);
    }
}
