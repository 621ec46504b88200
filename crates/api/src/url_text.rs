//! The parts of a URL as it is written.
//!
//! Each field has rules for its text, such as lower case or no query. A parsed URL cannot show
//! them, because the parser normalises it. These rules also apply to stored settings and
//! configuration files, so they must not become stricter: `http_url` checks new values.

/// A URL that is split, but neither validated nor normalised.
pub(crate) struct UrlText<'a> {
    pub(crate) scheme: &'a str,
    /// Everything between `://` and the next slash.
    pub(crate) before_path: &'a str,
    /// Everything after the slash that follows the host, including the query.
    pub(crate) path: Option<&'a str>,
}

impl<'a> UrlText<'a> {
    /// `None` unless the text has a scheme and at most 2048 visible ASCII characters.
    pub(crate) fn split(text: &'a str) -> Option<Self> {
        if text.len() > MAX_BYTES || !text.bytes().all(|it| it.is_ascii_graphic()) {
            return None;
        }

        let (scheme, rest) = text.split_once("://")?;
        let mut parts = rest.splitn(2, '/');
        let before_path = parts.next().filter(|it| !it.is_empty())?;
        Some(Self {
            scheme,
            before_path,
            path: parts.next(),
        })
    }

    /// Like [`Self::split`], but only for the schemes `https` and `http`.
    pub(crate) fn http(text: &'a str) -> Option<Self> {
        Self::split(text).filter(|it| matches!(it.scheme, "https" | "http"))
    }

    /// The user, host and port, without a query or fragment that follows them directly.
    pub(crate) fn authority(&self) -> &'a str {
        self.before_path
            .split(['?', '#'])
            .next()
            .unwrap_or_default()
    }
}

/// Separates the port from the host. An IPv6 address keeps its brackets.
pub(crate) fn host_and_port(authority: &str) -> (&str, Option<&str>) {
    match authority.rsplit_once(':') {
        Some((host, port)) if !authority.ends_with(']') => (host, Some(port)),
        _ => (authority, None),
    }
}

const MAX_BYTES: usize = 2048;
