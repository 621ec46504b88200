//! Lines of a list of users that are very likely not meant as they are read. They are imported all
//! the same, since a password can be any text.

/// Words in the first line of a table, beside those that are refused.
const HEADINGS: [[&str; 8]; 2] = [
    [
        "name", "user", "username", "login", "jid", "email", "account", "benutzer",
    ],
    [
        "password", "pass", "passwd", "pw", "pwd", "secret", "passwort", "kennwort",
    ],
];

/// Why the user of a line will probably not be able to log in. `name` is normalised.
pub(super) fn doubt(name: &str, password: &str, is_first: bool) -> Option<&'static str> {
    let quoted = |(open, close): (char, char)| {
        password.chars().count() > 2 && password.starts_with(open) && password.ends_with(close)
    };
    let quotes = [
        ('"', '"'),
        ('\'', '\''),
        ('\u{201c}', '\u{201d}'),
        ('\u{201e}', '\u{201c}'),
        ('\u{2018}', '\u{2019}'),
    ];
    if is_first
        && HEADINGS[0].contains(&name)
        && HEADINGS[1].contains(&password.trim().to_lowercase().as_str())
    {
        Some("the line looks like a header, but was imported as a user with a guessable password")
    } else if password.trim() != password {
        Some("the password includes a leading or trailing space")
    } else if quotes.into_iter().any(quoted) {
        Some("the password includes the surrounding quotation marks")
    } else if is_hash(password) {
        Some("the password looks like a hash; the user would have to type the hash itself")
    } else if matches!(password, "*" | "!" | "!!" | "!*" | "x") {
        Some(
            "this value marks a locked account in /etc/shadow, but was imported as a guessable password",
        )
    } else if password.starts_with("{PLAIN}") {
        Some("the prefix {PLAIN} was imported as part of the password")
    } else if password.contains(" #") || password.contains("\t#") {
        Some("the password includes text that looks like a comment")
    } else if password.split(':').count() >= 6 {
        Some(
            "the line looks like an entry of /etc/passwd or /etc/shadow; everything after the first colon became the password",
        )
    } else {
        None
    }
}

/// Whether a text has the form of crypt(3), of LDAP and htpasswd, of Django, of htdigest, of MySQL,
/// or of ejabberd's SCRAM keys.
fn is_hash(text: &str) -> bool {
    let schemes = [
        "$1$",
        "$2a$",
        "$2b$",
        "$2x$",
        "$2y$",
        "$5$",
        "$6$",
        "$7$",
        "$y$",
        "$apr1$",
        "$argon2",
        "$pbkdf2",
        "$scrypt$",
        "$P$",
        "pbkdf2_",
        "scram:",
        "SCRAM-SHA-",
    ];
    let in_braces = text.strip_prefix('{').and_then(|rest| rest.split_once('}'));
    let is_scheme = |(name, _): (&str, &str)| {
        name.len() > 2
            && name
                .bytes()
                .all(|it| it.is_ascii_uppercase() || it.is_ascii_digit() || b"-_".contains(&it))
    };
    let is_hex = |digits: &str, count| {
        digits.len() == count && digits.bytes().all(|it| it.is_ascii_hexdigit())
    };
    text.rsplit_once(':').is_some_and(|(_, digest)| is_hex(digest, 32))
|| text.strip_prefix('*').is_some_and(|digest| is_hex(digest, 40))
|| text.len() >= 20 && (schemes.iter().any(|it| text.starts_with(it)) || in_braces.is_some_and(is_scheme))
        // Random passwords often have 32 hexadecimal digits too, such as those of Jitsi.
        || [40, 64, 128].into_iter().any(|count| is_hex(text, count))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_hardly_a_password_raises_a_doubt() {
        let long = "x".repeat(30);
        for (name, password, word) in [
            ("jid", "Pass", "header"),
            ("romeo", " horse", "space"),
            ("romeo", "horse\u{a0}", "space"),
            ("romeo", "\"horse\"", "quotation"),
            ("romeo", "\u{201c}horse\u{201d}", "quotation"),
            ("romeo", &format!("$2y$05${long}"), "hash"),
            ("romeo", &format!("{{SSHA}}{long}"), "hash"),
            ("romeo", &"0a".repeat(20), "hash"),
            ("romeo", &format!("realm:{}", "0a".repeat(16)), "hash"),
            ("romeo", &format!("*{}", "0A".repeat(20)), "hash"),
            ("romeo", "!", "locked"),
            ("romeo", "{PLAIN}horse", "PLAIN"),
            ("romeo", "horse # of sales", "comment"),
            ("romeo", "x:1000:1000::/home/romeo:/bin/sh", "/etc/passwd"),
        ] {
            assert!(
                doubt(name, password, true).is_some_and(|it| it.contains(word)),
                "{name}:{password}"
            );
        }
        for (name, password) in [
            ("user", "secret"),
            ("m\u{fc}ller", "horse battery"),
            ("romeo", "a:b\""),
            ("romeo", "$5$"),
            ("jvb", &"0a".repeat(16)),
        ] {
            assert_eq!(doubt(name, password, false), None, "{name}:{password}");
        }
    }
}
