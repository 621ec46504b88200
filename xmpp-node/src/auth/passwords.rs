//! Prepares passwords before they are hashed, in the same way as clients do (RFC 5802, 2.2; RFC
//! 4013).

use xmpp_core::modules::password::MIN_CHARACTERS;
use xmpp_core::password::prepared;
use xmpp_core::scram::Password;
use xmpp_core::stream::client::registration::Refusal;
use xmpp_node_api::admin::MAX_SECRET_BYTES;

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
}
