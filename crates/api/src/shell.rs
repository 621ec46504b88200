//! Words of the commands that messages suggest. Users choose many of the names in them, and an
//! administrator pastes the command into a shell.

use std::fmt::Display;

/// Messages enclose commands in backquotes, so a word spells its own in this way.
const BACKQUOTE: &str = r#""$(printf '\140')""#;

/// A value as one word of a POSIX shell, or as a part of one.
pub fn word(value: impl Display) -> String {
    let quoter = shlex::Quoter::new().allow_nul(true);
    let value = value.to_string();
    let parts = value.split('`').map(|it| {
        quoter
            .quote(it)
            .expect("only NUL can fail, and it is allowed")
    });
    parts.collect::<Vec<_>>().join(BACKQUOTE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_value_that_needs_it_is_quoted() {
        for (value, expected) in [
            ("user/ann.lee@example.test", "user/ann.lee@example.test"),
            ("192.0.2.1:7222", "192.0.2.1:7222"),
            ("eve;{touch,ran};x", "'eve;{touch,ran};x'"),
            ("", "''"),
        ] {
            assert_eq!(word(value), expected);
        }
        assert!(!word("a`b").contains('`'));
    }
}
