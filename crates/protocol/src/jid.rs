//! XMPP addresses: `local@domain/resource` (RFC 7622).
//!
//! A [`Jid`] is normalised once, when it is parsed. Two addresses can then be compared byte by
//! byte. This module does not know which addresses are served.

mod bare;
mod foreign;
mod nodeprep;
mod parts;
mod precis;
mod url;

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

pub use self::bare::BareJid;
pub use self::nodeprep::{changed_by_nodeprep, nodeprep};
pub use self::nodeprep::{other_spellings, resourceprep};
pub use self::url::percent_encoded;
pub use self::url::url_localpart;

/// The most bytes of a localpart, domainpart or resourcepart (RFC 7622, 3.1).
pub const MAX_PART_BYTES: usize = 1023;

/// A normalised address. Cloning copies no text.
///
/// Addresses are sorted by their text, so a bare JID comes before its full JIDs.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Jid {
    text: Arc<str>,
    /// The start of the domainpart: 0, or one more than the position of `@`.
    domain_start: u16,
    /// The end of the domainpart: `domain_start < domain_end <= text.len()`.
    domain_end: u16,
}

impl Jid {
    /// Reads and normalises an address. PRECIS profiles apply to localpart and resourcepart, and
    /// IDNA to the domainpart, whose trailing dot is dropped. IPv4 addresses, and IPv6 addresses in
    /// brackets, are valid domainparts too.
    ///
    /// # Errors
    /// [`JidError`] names the part that is missing, too long, or contains a character that is not
    /// allowed.
    pub fn parse(text: &str) -> Result<Self, JidError> {
        let given @ (local, domain, resource) = split(text);
        let local = local.map(parts::local).transpose()?;
        let domain = parts::domain(domain)?;
        let resource = resource.map(parts::resource).transpose()?;

        let normalized = (local.as_deref(), &*domain, resource.as_deref());
        Ok(if normalized == given {
            Self::copy(text, given.0, given.1)
        } else {
            Self::join(local.as_deref(), &domain, resource.as_deref())
        })
    }

    /// Reads and normalises an address at another server, which may follow RFC 6122: see `foreign`.
    ///
    /// # Errors
    /// [`JidError`] names the part that neither standard allows.
    pub fn parse_foreign(text: &str) -> Result<Self, JidError> {
        Self::parse_for(text, |_| false)
    }

    /// [`Self::parse`] for an address at a domain that `is_own` accepts, and
    /// [`Self::parse_foreign`] for any other.
    ///
    /// # Errors
    /// [`JidError`] names the part that is not valid.
    pub fn parse_for(text: &str, is_own: impl Fn(&str) -> bool) -> Result<Self, JidError> {
        let (local, domain, resource) = split(text);
        let domain = parts::domain(domain)?;
        if is_own(&domain) {
            return Self::parse(text);
        }

        let local = local.map(foreign::local).transpose()?;
        let resource = resource.map(foreign::resource).transpose()?;
        Ok(Self::join(local.as_deref(), &domain, resource.as_deref()))
    }

    /// Reads what is valid of an address: without its resourcepart if that is not allowed, and
    /// without its localpart if that is not. An error for a sender with a wrong address can then be
    /// sent at least to whoever serves the domain.
    pub fn parse_valid(text: &str) -> Option<Self> {
        let (local, domain, _) = split(text);
        let Ok(domain) = parts::domain(domain) else {
            // A gateway may have put a foreign address with `@` or `/` in front of its domain.
            let (_, domain, _) = split(text.rsplit_once('@')?.1);
            return Some(Self::join(None, &parts::domain(domain).ok()?, None));
        };
        let local = local.and_then(|local| parts::local(local).ok());
        Some(Self::join(local.as_deref(), &domain, None))
    }

    /// Normalises a localpart alone, such as the name of a user.
    ///
    /// # Errors
    /// [`JidError`] if it is empty, too long, or contains a character that is not allowed.
    pub fn localpart(text: &str) -> Result<std::borrow::Cow<'_, str>, JidError> {
        parts::local(text)
    }

    /// Normalises a resourcepart alone.
    ///
    /// # Errors
    /// [`JidError`] if it is empty, too long, or contains a character that is not allowed.
    pub fn resourcepart(text: &str) -> Result<std::borrow::Cow<'_, str>, JidError> {
        parts::resource(text)
    }

    /// Reads an address that was normalised before, for example by another node. It is only split
    /// into its parts.
    ///
    /// # Errors
    /// [`JidError`] if a part is empty or too long.
    pub fn from_normalized(text: &str) -> Result<Self, JidError> {
        let (local, domain, resource) = split(text);
        for (part, text) in [
            (Part::Local, local),
            (Part::Domain, Some(domain)),
            (Part::Resource, resource),
        ] {
            match text.map(str::len) {
                Some(0) => return Err(JidError::Empty(part)),
                Some(length) if length > MAX_PART_BYTES => return Err(JidError::TooLong(part)),
                _ => {}
            }
        }
        Ok(Self::copy(text, local, domain))
    }

    /// The whole address.
    #[inline]
    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// The part before `@`.
    #[inline]
    pub fn local(&self) -> Option<&str> {
        self.domain_start
            .checked_sub(1)
            .map(|end| &self.text[..usize::from(end)])
    }

    /// The domainpart without a trailing dot. Internationalised labels are in Unicode.
    #[inline]
    pub fn domain(&self) -> &str {
        &self.text[usize::from(self.domain_start)..usize::from(self.domain_end)]
    }

    /// The part after the first `/`.
    #[inline]
    pub fn resource(&self) -> Option<&str> {
        self.text.get(usize::from(self.domain_end) + 1..)
    }

    /// Whether there is a localpart. Unlike [`Self::local`], this does not read the text, which is
    /// rarely in the CPU's cache.
    pub const fn has_local(&self) -> bool {
        self.domain_start > 0
    }

    /// Whether there is no resourcepart.
    #[inline]
    pub fn is_bare(&self) -> bool {
        usize::from(self.domain_end) == self.text.len()
    }

    /// The address without its resourcepart.
    pub fn bare(&self) -> Self {
        if self.is_bare() {
            return self.clone();
        }
        Self {
            text: self.bare_str().into(),
            ..*self
        }
    }

    /// The text of [`bare`](Self::bare), borrowed.
    #[inline]
    pub fn bare_str(&self) -> &str {
        &self.text[..usize::from(self.domain_end)]
    }

    /// Joins normalised parts.
    fn join(local: Option<&str>, domain: &str, resource: Option<&str>) -> Self {
        let mut text = String::with_capacity(
            local.map_or(0, |local| local.len() + 1)
                + domain.len()
                + resource.map_or(0, |resource| resource.len() + 1),
        );
        if let Some(local) = local {
            text.push_str(local);
            text.push('@');
        }
        text.push_str(domain);
        if let Some(resource) = resource {
            text.push('/');
            text.push_str(resource);
        }
        Self::copy(&text, local, domain)
    }

    /// Copies a normalised address that begins with these parts. Each has at most
    /// [`MAX_PART_BYTES`], so the offsets fit into 16 bits.
    fn copy(text: &str, local: Option<&str>, domain: &str) -> Self {
        let domain_start = local.map_or(0, |it| it.len() + 1);
        Self {
            text: text.into(),
            domain_start: offset(domain_start),
            domain_end: offset(domain_start + domain.len()),
        }
    }
}

impl FromStr for Jid {
    type Err = JidError;

    fn from_str(text: &str) -> Result<Self, JidError> {
        Self::parse(text)
    }
}

impl fmt::Display for Jid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl fmt::Debug for Jid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Jid({})", self.text)
    }
}

impl Serialize for Jid {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.text)
    }
}

/// The text is not normalised again. Whatever version of Unicode a node knows, it must read an
/// address of another node without a change.
impl<'de> Deserialize<'de> for Jid {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = <std::borrow::Cow<'de, str>>::deserialize(deserializer)?;
        Self::from_normalized(&text).map_err(serde::de::Error::custom)
    }
}

/// Why a text is not a valid address.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, thiserror::Error)]
pub enum JidError {
    /// A part is empty. Only localpart and resourcepart may be missing altogether.
    #[error("{0} is empty")]
    Empty(Part),
    /// A normalised part has more than [`MAX_PART_BYTES`], or a label of the domain has more than
    /// 63 bytes.
    #[error("{0} is too long")]
    TooLong(Part),
    /// A part contains characters that are not allowed.
    #[error("{0} has characters that are not allowed")]
    Disallowed(Part),
}

/// A part of an address.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Part {
    /// Before `@`.
    Local,
    /// Between the localpart and the resourcepart.
    Domain,
    /// After `/`.
    Resource,
}

impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Local => "localpart",
            Self::Domain => "domainpart",
            Self::Resource => "resourcepart",
        })
    }
}

/// Splits an address as in RFC 7622, 3.2: first the resourcepart is removed, then the localpart.
fn split(text: &str) -> (Option<&str>, &str, Option<&str>) {
    let (bare, resource) = match text.split_once('/') {
        Some((bare, resource)) => (bare, Some(resource)),
        None => (text, None),
    };
    match bare.split_once('@') {
        Some((local, domain)) => (Some(local), domain, resource),
        None => (None, bare, resource),
    }
}

fn offset(bytes: usize) -> u16 {
    u16::try_from(bytes).unwrap_or(u16::MAX)
}

#[cfg(test)]
mod tests;
