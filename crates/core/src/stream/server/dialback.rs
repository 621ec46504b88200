//! The keys of server dialback (XEP-0220), generated as XEP-0185 recommends.
//!
//! A key is a MAC of the two domains and the stream id. All nodes have the same secret, so any node
//! can verify a key that another node has sent.

use aws_lc_rs::{digest, hmac};
use data_encoding::HEXLOWER;
use subtle::ConstantTimeEq as _;

/// The secret from which dialback keys are derived. `Debug` does not show it.
#[derive(Debug, Clone)]
pub struct DialbackSecret(hmac::Key);

impl DialbackSecret {
    /// `secret` must be unpredictable, and equal on all nodes.
    pub fn new(secret: &[u8]) -> Self {
        let hashed = HEXLOWER.encode(digest::digest(&digest::SHA256, secret).as_ref());
        Self(hmac::Key::new(hmac::HMAC_SHA256, hashed.as_bytes()))
    }

    /// The key for a stream from `originating` to `receiving`, which has assigned `stream_id` to
    /// it. The domains are normalised.
    pub fn key(&self, receiving: &str, originating: &str, stream_id: &str) -> String {
        let text = format!("{receiving} {originating} {stream_id}");
        HEXLOWER.encode(hmac::sign(&self.0, text.as_bytes()).as_ref())
    }

    /// Whether `presented` is that key. The comparison takes constant time.
    pub fn verify(
        &self,
        receiving: &str,
        originating: &str,
        stream_id: &str,
        presented: &str,
    ) -> bool {
        let expected = self.key(receiving, originating, stream_id);
        let presented = presented.trim_ascii().as_bytes();
        expected.as_bytes().ct_eq(presented).into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn xep_0185_3_the_key_is_that_of_the_example() {
        let secret = DialbackSecret::new(b"s3cr3tf0rd14lb4ck");
        let receiving = "xmpp.example.com";
        let originating = "example.org";
        let id = "D60000229F";
        let key = secret.key(receiving, originating, id);
        assert_eq!(
            key,
            "37c69b1cf07a3f67c04a5ef5902fa5114f2c76fe4a2686482ba5b89323075643"
        );
        assert!(secret.verify(receiving, originating, id, &format!("\n {key}\n")));
        assert!(!secret.verify(originating, receiving, id, &key));
        assert!(!secret.verify(receiving, originating, "another", &key));
        assert!(!secret.verify(receiving, originating, id, ""));
    }
}
