//! An invitation, by which a host that has no certificate yet gets one:
//! `<host>:<port>/<fingerprint>/<secret>`.
//!
//! The address is the peer port of the member that made it. The fingerprint is the SHA-256 of the
//! certificate of the internal CA, by which the host recognises that member before it shows the
//! secret. [`enrolment`] is their exchange, and `register` what the member remembers.

pub mod enrolment;
mod register;

use std::str::FromStr;

use aws_lc_rs::digest::{SHA256, digest};
use data_encoding::HEXLOWER;
use xmpp_node_api::address::HostPort;
use xmpp_node_api::admin::Secret;

pub use self::register::{InvitationError, Register};

/// An invitation. `Debug` never prints its secret.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Invitation {
    /// The peer port of the member that made it.
    pub address: HostPort,
    fingerprint: String,
    secret: Secret,
}

/// Why a text is no invitation. No message quotes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Malformed {
    /// The text does not begin with an address.
    #[error(
        "invalid invitation: it must begin with the address of a member, such as 192.0.2.30:7222/"
    )]
    Foreign,
    /// The end of the text is missing.
    #[error("the invitation is truncated")]
    Truncated,
    /// Something was inserted, or left out in the middle.
    #[error("the invitation is damaged: characters are invalid or missing")]
    Damaged,
}

impl Invitation {
    /// An invitation to the member at `address`, which the host verifies by the certificate `ca`.
    pub fn new(address: HostPort, ca: &[u8], secret: Secret) -> Self {
        Self {
            address,
            fingerprint: fingerprint(ca),
            secret,
        }
    }

    /// Whether the invitation is one of the cluster whose internal CA has this certificate.
    pub fn pins(&self, ca: &[u8]) -> bool {
        self.fingerprint == fingerprint(ca)
    }

    /// The text that people copy.
    pub fn text(&self) -> Secret {
        let address = &self.address;
        let secret = self.secret.expose();
        Secret::new(format!("{address}/{}/{secret}", self.fingerprint))
    }
}

impl FromStr for Invitation {
    type Err = Malformed;

    fn from_str(text: &str) -> Result<Self, Malformed> {
        let (address, rest) = text.split_once('/').ok_or(Malformed::Foreign)?;
        let address = address.parse().map_err(|_| Malformed::Foreign)?;
        let fits = |(at, byte): (usize, u8)| match at {
            ..FINGERPRINT_CHARS => matches!(byte, b'0'..=b'9' | b'a'..=b'f'),
            FINGERPRINT_CHARS => byte == b'/',
            _ => at < REST_CHARS && byte.is_ascii_alphanumeric(),
        };
        if !rest.bytes().enumerate().all(fits) {
            return Err(Malformed::Damaged);
        }
        let whole = rest.split_once('/').filter(|_| rest.len() == REST_CHARS);
        let (fingerprint, secret) = whole.ok_or(Malformed::Truncated)?;
        Ok(Self {
            address,
            fingerprint: fingerprint.to_owned(),
            secret: Secret::new(secret.to_owned()),
        })
    }
}

fn fingerprint(certificate: &[u8]) -> String {
    HEXLOWER.encode(digest(&SHA256, certificate).as_ref())
}

const FINGERPRINT_CHARS: usize = 64;
/// The fingerprint, a slash, and what `new_secret` makes.
const REST_CHARS: usize = FINGERPRINT_CHARS + 1 + 32;

#[cfg(test)]
mod tests {
    use xmpp_net::secret::new_secret;

    use super::*;

    #[test]
    fn an_invitation_is_read_as_it_was_written() -> anyhow::Result<()> {
        for address in ["192.0.2.30:7222", "[2001:db8::1]:7322", "xmpp1.test:7222"] {
            let made = Invitation::new(address.parse()?, b"CA", new_secret()?);
            let read: Invitation = made.text().expose().parse()?;
            assert_eq!(read, made);
            assert!(read.pins(b"CA") && !read.pins(b"another CA"));
            assert!(!format!("{read:?}").contains(made.secret.expose()));
        }
        Ok(())
    }

    #[test]
    fn every_fault_of_copying_is_named() -> anyhow::Result<()> {
        let made = Invitation::new("192.0.2.30:7222".parse()?, b"CA", new_secret()?).text();
        let whole = made.expose();
        let fault = |text: &str| text.parse::<Invitation>().err();
        for end in "192.0.2.30:7222/".len()..whole.len() {
            assert_eq!(fault(&whole[..end]), Some(Malformed::Truncated), "{end}");
        }
        let (head, tail) = whole.split_at(40);
        for (text, expected) in [
            (String::new(), Malformed::Foreign),
            ("192.0.2.30".to_owned(), Malformed::Foreign),
            (tail.to_owned(), Malformed::Foreign),
            (format!("https://{whole}"), Malformed::Foreign),
            (format!("{whole}x"), Malformed::Damaged),
            (format!("{head}\n{tail}"), Malformed::Damaged),
            (format!("{head}é{tail}"), Malformed::Damaged),
            (format!("{head}{}", &tail[1..]), Malformed::Damaged),
        ] {
            assert_eq!(fault(&text), Some(expected), "{text}");
        }
        Ok(())
    }
}
