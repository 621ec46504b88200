//! Removes the secrets from URLs. Services put them into any part but the origin: the user, the
//! query, and for webhooks mostly the path.

/// The text with only the origin of each URL.
#[must_use]
pub fn with_origins(text: &str) -> String {
    redacted(text, |rest| rest.find(char::is_whitespace))
}

/// Like [`with_origins`], for a log. There a URL also ends with its quoted value, in which other
/// quotes are escaped.
#[must_use]
pub fn log_with_origins(log: &str) -> String {
    redacted(log, |rest| {
        let ends = |&(at, it): &(usize, char)| {
            it.is_whitespace() || (it == '"' && !rest[..at].ends_with('\\'))
        };
        Some(rest.char_indices().find(ends)?.0)
    })
}

fn redacted(text: &str, end_of_url: impl Fn(&str) -> Option<usize>) -> String {
    let mut clean = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once("://") {
        let (url, after) = after.split_at(end_of_url(after).unwrap_or(after.len()));
        clean.extend([before, "://", &origin(url)]);
        rest = after;
    }
    clean + rest
}

/// Redacts what follows the scheme of a URL.
fn origin(url: &str) -> String {
    let (authority, tail) = url.split_at(url.find(['/', '?', '#']).unwrap_or(url.len()));
    // An unescaped password can contain a slash, so what looks like the host may be a part of it.
    if tail.contains('@') {
        return "REDACTED".to_owned();
    }

    let (user, host) = match authority.rsplit_once('@') {
        Some((_, host)) => ("REDACTED@", host),
        None => ("", authority),
    };
    match tail {
        "" | "/" => format!("{user}{host}{tail}"),
        _ => format!("{user}{host}/REDACTED"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_origins_remain() {
        for (text, expected) in [
            ("https://a.test:8443", "https://a.test:8443"),
            ("https://a.test/", "https://a.test/"),
            ("https://a.test/hooks/s3", "https://a.test/REDACTED"),
            ("https://a.test?s3", "https://a.test/REDACTED"),
            ("https://a.test#s3", "https://a.test/REDACTED"),
            ("ldap://ann:s3@a.test", "ldap://REDACTED@a.test"),
            ("https://ann:s3/x@a.test", "https://REDACTED"),
            ("https://a.test/ann@s3/x", "https://REDACTED"),
            ("https://a.test/a\"s3 now", "https://a.test/REDACTED now"),
            ("no URL: a/b@c", "no URL: a/b@c"),
        ] {
            assert_eq!(with_origins(text), expected);
            assert_eq!(with_origins(expected), expected);
        }
    }

    #[test]
    fn a_log_keeps_its_quotes() {
        assert_eq!(
            log_with_origins(r#"{"a":"http://a.test/a\"s3","b":"to http://b.test/s3 now"}"#),
            r#"{"a":"http://a.test/REDACTED","b":"to http://b.test/REDACTED now"}"#
        );
    }
}
