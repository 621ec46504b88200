//! The limits of the framer: for input, for stored data, and none for output.

/// Limits on what a peer may send. They are checked before anything is built from the bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// The bytes of one child of the stream, from 10 000 (RFC 6120, 13.12) to 1 GiB; by default
    /// 262 144. A value outside this range counts as the nearer bound.
    pub max_stanza_bytes: usize,
    /// The levels of elements inside the stream, where a stanza is level 1; by default 64.
    pub max_depth: usize,
    /// The attributes and namespace declarations of one start tag; by default 64. Twice as many
    /// declarations, and at least 128, may be in scope.
    pub max_attributes: usize,
    /// The bytes of one name with its prefix; by default 256.
    pub max_name_bytes: usize,
    /// The bytes of the stream header, and of the XML declaration; at most 1 GiB, by default 4096.
    pub max_header_bytes: usize,
}

impl Limits {
    /// No limits, for everything that the server writes. It wraps and extends what it has accepted,
    /// so no limit for input applies to its output.
    pub const NONE: Self = Self {
        max_stanza_bytes: usize::MAX,
        max_depth: usize::MAX,
        max_attributes: usize::MAX,
        max_name_bytes: usize::MAX,
        max_header_bytes: usize::MAX,
    };

    /// For stored XML that is imported: the highest limits that a node can have for input, plus
    /// what the server adds before it stores it.
    pub const STORED: Self = Self {
        max_stanza_bytes: (1 << 20) + (16 << 10),
        max_depth: 512,
        max_attributes: 256,
        max_name_bytes: 256,
        max_header_bytes: 4096,
    };

    /// The maximum number of namespace declarations in scope. Each use of a prefix costs a search
    /// among them.
    pub(crate) fn max_declarations(&self) -> usize {
        self.max_attributes.saturating_mul(2).max(128)
    }
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            max_stanza_bytes: 262_144,
            max_depth: 64,
            max_attributes: 64,
            max_name_bytes: 256,
            max_header_bytes: 4096,
        }
    }
}
