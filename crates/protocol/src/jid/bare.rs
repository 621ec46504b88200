//! Bare JIDs with a localpart, which identify users and rooms.

use std::fmt;

use super::Jid;

/// `local@domain`, borrowed from a whole JID. A localpart alone never yields one, so namesakes in
/// two domains cannot be confused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BareJid<'a> {
    text: &'a str,
    at: usize,
}

impl<'a> BareJid<'a> {
    /// The bare part of a normalised JID; `None` if the JID has no localpart.
    #[must_use]
    pub fn of(jid: &'a str) -> Option<Self> {
        let text = jid.split('/').next()?;
        Some(Self {
            text,
            at: text.find('@')?,
        })
    }

    /// `local@domain`.
    #[must_use]
    pub const fn as_str(self) -> &'a str {
        self.text
    }

    /// The localpart.
    #[must_use]
    #[inline]
    pub fn local(self) -> &'a str {
        &self.text[..self.at]
    }

    /// The domainpart.
    #[must_use]
    #[inline]
    pub fn domain(self) -> &'a str {
        &self.text[self.at + 1..]
    }

    /// This JID with the resource of another, if that has one.
    pub fn with_resource_of(self, jid: &str) -> String {
        [self.text, jid.find('/').map_or("", |at| &jid[at..])].concat()
    }

    /// An owned copy.
    #[must_use]
    pub fn to_jid(self) -> Jid {
        Jid::copy(self.text, Some(self.local()), self.domain())
    }
}

impl Jid {
    /// The user or room that this JID belongs to; `None` if it has no localpart.
    #[must_use]
    #[inline]
    pub fn entity(&self) -> Option<BareJid<'_>> {
        let at = usize::from(self.domain_start.checked_sub(1)?);
        Some(BareJid {
            text: self.bare_str(),
            at,
        })
    }
}

impl fmt::Display for BareJid<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.text)
    }
}
