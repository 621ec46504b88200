//! The user names that only an administrator can assign, because people would take their holder for
//! the server or its staff. Nodes check them, so the list can change without a level.

/// Whether a normalised localpart is reserved for administrators to give. Punctuation, trailing
/// digits, and characters that look like Latin letters make no difference.
pub fn is_reserved(name: &str) -> bool {
    let stem = name.trim_end_matches(|it: char| !it.is_alphabetic());
    let letters = stem.chars().filter(|it| it.is_alphanumeric());
    let skeleton: String = letters.map(as_latin).collect();
    NAMES.contains(&skeleton.as_str())
}

/// The Latin letter that a digit, or a Cyrillic or Greek letter, resembles.
const fn as_latin(character: char) -> char {
    match character {
        '\u{430}' | '\u{3b1}' => 'a',
        '\u{441}' => 'c',
        '\u{501}' => 'd',
        '\u{435}' => 'e',
        '\u{4bb}' => 'h',
        '1' | '\u{131}' | '\u{456}' | '\u{3b9}' => 'i',
        '0' | '\u{43e}' | '\u{3bf}' => 'o',
        '\u{440}' | '\u{3c1}' => 'p',
        '\u{455}' => 's',
        '\u{445}' => 'x',
        '\u{443}' => 'y',
        other => other,
    }
}

/// Role addresses of RFC 2142 and XEP-0157, and usual names of administrators.
const NAMES: &[&str] = &[
    "abuse",
    "admin",
    "administrator",
    "admins",
    "help",
    "helpdesk",
    "hostmaster",
    "info",
    "moderator",
    "noreply",
    "operator",
    "postmaster",
    "root",
    "security",
    "server",
    "support",
    "sysadmin",
    "system",
    "webmaster",
    "xmpp",
];

#[cfg(test)]
mod tests {
    use super::is_reserved;

    #[test]
    fn variants_of_a_role_are_reserved_and_names_that_contain_one_are_not() {
        for name in [
            "admin",
            "admin2",
            "_admin_",
            "help-desk",
            "r00t",
            "\u{430}dmin",
        ] {
            assert!(is_reserved(name), "{name}");
        }
        for name in ["ann", "padmini", "joe.root", "42", ""] {
            assert!(!is_reserved(name), "{name}");
        }
    }
}
