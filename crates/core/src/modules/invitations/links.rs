//! The hash of a token, and the two links that contain the token: the `xmpp:` URI (XEP-0401), and
//! the URL of the landing page.
//!
//! The sender's node replaces the token in a `<preauth/>` with its hash, so an unspent token stays
//! out of the log. A link in the text of a message is logged like any other text.

use aws_lc_rs::digest::{SHA256, digest};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::{Deserialize, Serialize};

use super::{Invitation, Kind};
use crate::modules::upload::uploads;
use crate::router::{ChecksumHasher, ChecksumInput, Router};

/// The path of a landing page, which the token follows.
pub const PAGE_PATH: &str = "/invite/";
/// All but the unreserved characters of RFC 3986.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');

/// The first half of a token's SHA-256. A token has 128 random bits, so it needs neither a salt nor
/// a slow hash function.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct TokenHash(pub u128);

impl TokenHash {
    /// The hash of a token.
    pub fn of(token: &str) -> Self {
        let whole = digest(&SHA256, token.as_bytes());
        let half = whole.as_ref().first_chunk().copied();
        Self(u128::from_be_bytes(half.unwrap_or_default()))
    }

    /// The hash of the token in a link of either form.
    pub fn of_link(link: &str) -> Option<Self> {
        let (_, rest) = link
            .rsplit_once(";preauth=")
            .or_else(|| link.rsplit_once(PAGE_PATH))?;
        Some(Self::of(leading_token(rest)))
    }

    /// The name of the invitation in lists and logs: 12 hexadecimal digits, which reveal nothing of
    /// the token.
    pub fn id(self) -> String {
        format!("{:012x}", self.0 >> 80)
    }
}

impl ChecksumInput for TokenHash {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.bytes(&self.0.to_le_bytes());
    }
}

impl Invitation {
    /// The link that apps open.
    pub fn uri(&self, token: &str) -> String {
        let local = self.address.local();
        let local = local.map(|it| format!("{}@", utf8_percent_encode(it, ESCAPED)));
        let (action, more) = match self.kind {
            Kind::Account | Kind::Reset => ("register", ""),
            Kind::Contact => ("roster", ""),
            Kind::ContactOrAccount => ("roster", ";ibr=y"),
        };
        let local = local.unwrap_or_default();
        let domain = self.address.domain();
        format!("xmpp:{local}{domain}?{action};preauth={token}{more}")
    }
}

/// The token with which a text begins. A link that is copied from a sentence often ends in
/// punctuation.
pub fn leading_token(text: &str) -> &str {
    let mut parts = text.split(|it: char| !it.is_ascii_alphanumeric());
    parts.next().unwrap_or_default()
}

/// The public URL of the HTTPS port, if the cluster knows it.
pub fn base_url(router: &Router) -> Option<&str> {
    let for_files = || uploads(router).settings().map(|it| it.url.as_str());
    super::table(router).url.as_deref().or_else(for_files)
}

/// The link that browsers open, if there is a [`base_url`].
pub fn page_url(router: &Router, token: &str) -> Option<String> {
    base_url(router).map(|base| format!("{base}{PAGE_PATH}{token}"))
}
