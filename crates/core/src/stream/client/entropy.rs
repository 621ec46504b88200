//! Stream ids, nonces and names for a machine that has no randomness of its own.

use aws_lc_rs::digest::{SHA256, digest};
use data_encoding::HEXLOWER;

/// Derives unpredictable texts from one random number, which is never shown.
pub(super) struct Entropy {
    pub(super) entropy: [u8; 32],
    pub(super) drawn: u64,
}

impl std::fmt::Debug for Entropy {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("entropy")
    }
}

impl Entropy {
    /// 128 bits as hexadecimal digits, different in each call.
    pub(super) fn draw(&mut self) -> String {
        self.drawn += 1;
        let mut input = self.entropy.to_vec();
        input.extend_from_slice(&self.drawn.to_be_bytes());
        let digest = digest(&SHA256, &input);
        HEXLOWER.encode(&digest.as_ref()[..16])
    }
}
