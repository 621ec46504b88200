//! The limits that the lists of a user share: the roster, shared groups and the blocklist.

/// The maximum size of a list, which clients get in one stanza. This is half of the default limit
/// for the stanza of a client.
pub(crate) const MAX_LIST_BYTES: u64 = 128 << 10;
/// The longest name of a contact or group, in bytes (RFC 6121, 2.1.2.3, 2.1.2.6).
pub(crate) const MAX_TEXT_BYTES: usize = 1023;
/// The bytes that an element counts for in addition to its text.
pub(crate) const OVERHEAD: u64 = 128;

/// Counts the elements of a list towards its bounds.
#[derive(Debug, Default)]
pub struct Tally {
    count: usize,
    bytes: u64,
}

impl Tally {
    /// Counts an element if it fits into so many elements and bytes.
    pub(crate) fn add(&mut self, bytes: u64, max: (usize, u64)) -> bool {
        let fits = self.count < max.0 && self.bytes + bytes <= max.1;
        if fits {
            self.count += 1;
            self.bytes += bytes;
        }
        fits
    }
}
