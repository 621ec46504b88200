//! Names the limit that a stanza has exceeded, for the text of its error.

use std::fmt;

/// The limit for which a stanza is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Shortage {
    /// The pool with this name is full, except perhaps for its reserve.
    Full(&'static str),
    /// Whose share of which pool is used up.
    Share(&'static str, &'static str),
    /// The share of a tenant in the pool with this name is used up.
    Tenant(&'static str),
    /// A registered user has stored too much today.
    DailyQuota,
    /// Another limit, with the whole text.
    Limit(&'static str),
}

impl Shortage {
    /// The name of the pool that lacks space.
    pub(crate) const fn pool(self) -> Option<&'static str> {
        match self {
            Self::Full(pool) | Self::Share(_, pool) | Self::Tenant(pool) => Some(pool),
            Self::DailyQuota | Self::Limit(_) => None,
        }
    }
}

impl fmt::Display for Shortage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Full(pool @ ("roster" | "pep" | "muc" | "rooms")) => write!(
                f,
                "The budget `{pool}` of the server is full; an administrator can raise it, or the expected number of users"
            ),
            Self::Full(pool) => write!(f, "The budget `{pool}` of the server is full"),
            Self::Share(who, pool) => {
                write!(f, "The share of {who} in the budget `{pool}` is used up")
            }
            Self::Tenant(pool) => Self::Share("one domain", pool).fmt(f),
            Self::DailyQuota => {
                f.write_str("Your daily quota of stored data is used up. It is reset at 00:00 UTC")
            }
            Self::Limit(text) => f.write_str(text),
        }
    }
}
