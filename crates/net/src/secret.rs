//! Creates random secrets for bridges.

use rustls::Error;
use xmpp_node_api::admin::Secret;

use crate::tls::provider;

/// Creates a secret of letters and digits, since people type it and some components accept nothing
/// else.
///
/// # Errors
/// The system gave no random numbers.
pub fn new_secret() -> Result<Secret, Error> {
    let mut text = String::with_capacity(SECRET_CHARS);
    while text.len() < SECRET_CHARS {
        let mut bytes = [0; 64];
        provider().secure_random.fill(&mut bytes)?;
        // Larger bytes would make the first letters more likely.
        let fair = bytes.into_iter().filter(|byte| *byte < 248);
        let fair = fair.take(SECRET_CHARS - text.len());
        text.extend(fair.map(|byte| char::from(KINDS[usize::from(byte) % KINDS.len()])));
    }
    Ok(Secret::new(text))
}

/// This gives 190 bits. Support bundles remove every word of this length.
const SECRET_CHARS: usize = 32;
const KINDS: &[u8; 62] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_letters_and_digits_and_never_the_same() {
        let [one, other] = [(); 2].map(|()| new_secret().expect("random numbers"));
        let good = |secret: &Secret| {
            let text = secret.expose();
            text.len() == SECRET_CHARS && text.bytes().all(|byte| byte.is_ascii_alphanumeric())
        };
        assert!(good(&one) && good(&other) && one.expose() != other.expose());
    }
}
