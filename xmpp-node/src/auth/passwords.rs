//! Prepares passwords before they are hashed, in the same way as clients do (RFC 5802, 2.2; RFC
//! 4013).

use std::borrow::Cow;

use xmpp_core::modules::password::MIN_CHARACTERS;
use xmpp_core::scram::Password;
use xmpp_core::stream::client::registration::Refusal;
use xmpp_node_api::admin::MAX_SECRET_BYTES;

/// The prepared password; `None` if it has characters that no password may have, or if nothing is
/// left of it.
pub fn prepared(text: &str) -> Option<Cow<'_, str>> {
    // ASCII text without control characters needs no preparation.
    let plain = |byte: u8| byte == b' ' || byte.is_ascii_graphic();
    if text.bytes().all(plain) {
        return Some(Cow::Borrowed(text));
    }
    let prepared = stringprep::saslprep(text).ok()?;
    (!prepared.is_empty()).then_some(prepared)
}

/// Prepares a password that a user has chosen. The characters that this drops do not count.
pub(crate) fn chosen(typed: &Password) -> Result<Password, Refusal> {
    let prepared = prepared(typed.expose()).filter(|it| it.len() <= MAX_SECRET_BYTES);
    let prepared = prepared.ok_or(Refusal::InvalidPassword)?;
    if prepared.chars().count() < MIN_CHARACTERS {
        return Err(Refusal::ShortPassword);
    }

    Ok(Password::new(prepared.into_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_length_of_a_chosen_password_is_that_of_its_prepared_characters() {
        let refusal = |text: &str| chosen(&Password::new(text.to_owned())).err();
        assert_eq!(refusal("12345678"), None);
        for short in ["", "1234567", "123456\u{e4}", "1234567\u{ad}"] {
            assert_eq!(refusal(short), Some(Refusal::ShortPassword), "{short}");
        }
    }

    #[test]
    fn rfc_4013_passwords_are_prepared_as_clients_prepare_them() {
        assert_eq!(prepared("pass word!").as_deref(), Some("pass word!"));
        assert_eq!(prepared("I\u{ad}X").as_deref(), Some("IX"));
        assert_eq!(prepared("\u{2168}").as_deref(), Some("IX"));
        for bad in ["\u{7}", "\u{627}1", "\u{ad}"] {
            assert_eq!(prepared(bad), None, "{bad:?}");
        }
    }
}
