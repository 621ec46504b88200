//! A file: its id, its URLs, its rows, and its object in a bucket.
//!
//! All rows of a file have one time. Their tags begin with the same 44 bits; 4 bits of the attempt
//! and 16 of the part's index follow. The head has the attempt 0.

use std::hash::Hasher as _;

use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::{Deserialize, Serialize};
use siphasher::sip128::{Hasher128 as _, SipHasher24};
use subtle::ConstantTimeEq as _;

use super::usage::{DAY, Deletion, day_of};
use crate::modules::store::{Change, Collection, Content, Data, Query, Row, RowId};

/// The bytes of each part of a file but the last.
pub const PART_BYTES: usize = 32 << 10;
/// The longest name, in bytes. It is that of most file systems.
const MAX_NAME_BYTES: usize = 255;
/// The longest media type, in bytes.
const MAX_TYPE_BYTES: usize = 255;
/// All but the unreserved characters (RFC 3986, 2.3).
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'_')
    .remove(b'.')
    .remove(b'~');
const LOW_48_BITS: u64 = (1 << 48) - 1;

/// The id of a file. The ids of one user are neighbours in their order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct FileId {
    pub(in crate::modules) collection: u64,
    pub(in crate::modules) time: u64,
    pub(super) secret: u128,
}

/// All that is known of a file beside its content.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Head {
    /// The file's name: not empty, and without control characters and separators of paths.
    pub name: String,
    /// The file's media type as the client has declared it, in visible ASCII and blanks.
    pub content_type: Option<String>,
    /// The file's size in bytes; more than 0.
    pub size: u64,
    /// Whether the file's content is in the bucket.
    pub in_bucket: bool,
    /// The attempt whose parts count; 0 before the first.
    pub attempt: u8,
}

/// A random number of the cluster, from which the secrets in URLs and the names of objects are
/// derived.
#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Keys(pub u128);

/// What a derived number is for.
#[derive(Clone, Copy)]
enum Purpose {
    Mask,
    Put,
    Cluster,
    Folder,
    Object,
}

impl FileId {
    /// Asks for the head. [`Self::head`] reads the row.
    pub fn head_query(self) -> Query {
        self.parts_query(0, 0..1)
    }

    /// Asks for parts, by their indexes.
    pub fn parts_query(self, attempt: u8, indexes: std::ops::Range<u16>) -> Query {
        Query {
            times: self.time..=self.time,
            ids: indexes.map(|index| self.row_id(attempt, index)).collect(),
            ..Query::of(self.rows())
        }
    }

    /// The head in a row, if it is that of this id. The tag of a row has only some bits of the
    /// secret.
    pub fn head(self, row: &Row) -> Option<Head> {
        let (secret, head): (u128, Head) = postcard::from_bytes(&row.data.0).ok()?;
        bool::from(secret.to_le_bytes().ct_eq(&self.secret.to_le_bytes())).then_some(head)
    }

    /// The file whose head is in this row of a collection; `None` for the row of a part.
    pub(in crate::modules) fn of_row(collection: Collection, row: &Row) -> Option<(Self, Head)> {
        let (secret, head) = postcard::from_bytes(&row.data.0).ok()?;
        let file = Self {
            collection: collection.number,
            time: row.id.time,
            secret,
        };
        (file.row_id(0, 0) == row.id).then_some((file, head))
    }

    /// Whether a change erases the file.
    pub fn is_erased_by(self, change: &Change) -> bool {
        change.erases(self.rows(), self.row_id(0, 0))
    }

    pub(super) fn put_head(self, head: &Head) -> Change {
        let data = postcard::to_stdvec(&(self.secret, head)).unwrap_or_default();
        self.put_part(0, 0, Data(data.into()))
    }

    pub(super) fn put_part(self, attempt: u8, index: u16, data: Data) -> Change {
        let id = self.row_id(attempt, index);
        let peer = String::new();
        Change::Put(self.rows(), Row { id, peer, data })
    }

    pub(super) fn erase_parts(self, attempt: u8) -> Change {
        let last = self.row_id(attempt, u16::MAX).tag;
        Change::Erase(self.rows(), self.row_id(attempt, 0), last)
    }

    /// The ids of all files in a collection.
    pub(super) fn all_of(collection: u64) -> std::ops::RangeInclusive<Self> {
        let id = |time, secret| Self {
            collection,
            time,
            secret,
        };
        id(0, 0)..=id(u64::MAX, u128::MAX)
    }

    fn rows(self) -> Collection {
        Collection {
            content: Content::Files,
            number: self.collection,
        }
    }

    fn row_id(self, attempt: u8, index: u16) -> RowId {
        let tag = (self.secret as u64) << 20 | u64::from(attempt & 15) << 16 | u64::from(index);
        RowId {
            time: self.time,
            tag,
        }
    }
}

impl Head {
    /// Makes a harmless name of any other. A type that no header can hold counts as not declared.
    pub(in crate::modules) fn new(
        name: &str,
        content_type: Option<&str>,
        size: u64,
        in_bucket: bool,
    ) -> Self {
        // The marks of direction could make `gpj.exe` look like `exe.jpg`.
        let is_harmful = |it: char| {
            it.is_control()
                || matches!(it, '/' | '\\' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
        };
        let mut name = name.replace(is_harmful, "_");
        // The end stays, since clients judge a file by its extension.
        name.drain(..name.ceil_char_boundary(name.len().saturating_sub(MAX_NAME_BYTES)));
        if matches!(name.as_str(), "." | "..") {
            name.insert(0, '_');
        }
        let is_type = |it: &&str| {
            it.len() <= MAX_TYPE_BYTES
                && it.contains('/')
                && it.bytes().all(|it| matches!(it, b' '..=b'~'))
        };
        let content_type = content_type
            .map(str::trim)
            .filter(is_type)
            .map(str::to_owned);
        Self {
            name,
            content_type,
            size,
            in_bucket,
            attempt: 0,
        }
    }

    /// The name as a segment of a path, or as the value of `filename*` (RFC 8187).
    pub fn encoded_name(&self) -> String {
        utf8_percent_encode(&self.name, RESERVED).to_string()
    }

    /// The bytes of the part with this index; 0 behind the last one.
    pub fn part_bytes(&self, index: u16) -> usize {
        let rest = self
            .size
            .saturating_sub(u64::from(index) * PART_BYTES as u64);
        rest.min(PART_BYTES as u64) as usize
    }
}

impl Keys {
    /// The id in the segment of a path that follows `/upload/`. Of segments that were made up, one
    /// in 2^32 has one.
    pub fn file(self, segment: &str) -> Option<FileId> {
        let bytes = BASE64_URL_SAFE_NO_PAD.decode(segment).ok()?;
        let (secret, masked) = bytes.split_first_chunk()?;
        let secret = u128::from_le_bytes(*secret);
        let both =
            u128::from_le_bytes(masked.try_into().ok()?) ^ self.derive(Purpose::Mask, secret);
        let collection = (both >> 64) as u64;
        let time = both as u64;
        (collection.max(time) <= LOW_48_BITS).then_some(FileId {
            collection,
            time,
            secret,
        })
    }

    /// Whether this is the query of the URL for the PUT.
    pub fn allows_put(self, file: FileId, query: &str) -> bool {
        query
            .as_bytes()
            .ct_eq(self.put_query(file).as_bytes())
            .into()
    }

    /// How the keys of all objects of this cluster begin. So several clusters can share a bucket.
    pub fn root(self) -> String {
        format!(
            "xmpp-upload/{:016x}/",
            self.derive(Purpose::Cluster, 0) as u64
        )
    }

    /// The key of a file's object. Keys are ordered by their days.
    pub fn object(self, file: FileId) -> String {
        let folder = self.folder(day_of(file.time), file.collection);
        format!("{folder}{:032x}", self.derive(Purpose::Object, file.secret))
    }

    /// How the keys of the objects of a deletion begin, and a key that follows them all.
    pub fn objects(self, deletion: Deletion) -> (String, String) {
        match deletion {
            Deletion::Before(day) => (self.root(), self.day(day)),
            Deletion::Object(file) => (self.object(file), self.object(file) + "~"),
            Deletion::Folder(day, collection) => {
                let folder = self.folder(day, collection);
                (folder.clone(), folder + "~")
            }
        }
    }

    /// The URL for the GET. Collection and time are masked, or they would show which files are of
    /// one user.
    pub(super) fn url(self, base: &str, file: FileId, head: &Head) -> String {
        format!(
            "{base}/upload/{}/{}",
            self.segment(file),
            head.encoded_name()
        )
    }

    /// The part of the URL that [`Self::file`] reads.
    fn segment(self, file: FileId) -> String {
        let both = u128::from(file.collection) << 64 | u128::from(file.time);
        let masked = both ^ self.derive(Purpose::Mask, file.secret);
        let bytes = [file.secret.to_le_bytes(), masked.to_le_bytes()];
        BASE64_URL_SAFE_NO_PAD.encode(bytes.as_flattened())
    }

    pub(super) fn put_query(self, file: FileId) -> String {
        format!("key={:032x}", self.derive(Purpose::Put, file.secret))
    }

    fn day(self, day: u32) -> String {
        let time = jiff::Timestamp::from_millisecond((u64::from(day) * DAY).cast_signed());
        let date = time.unwrap_or(jiff::Timestamp::MAX).strftime("%Y-%m-%d");
        format!("{}{date}/", self.root())
    }

    fn folder(self, day: u32, collection: u64) -> String {
        let name = self.derive(
            Purpose::Folder,
            u128::from(day) << 64 | u128::from(collection),
        );
        format!("{}{:016x}/", self.day(day), name as u64)
    }

    fn derive(self, purpose: Purpose, number: u128) -> u128 {
        let mut hasher = SipHasher24::new_with_key(&self.0.to_le_bytes());
        hasher.write(&[purpose as u8]);
        hasher.write(&number.to_le_bytes());
        hasher.finish128().as_u128()
    }
}

impl std::fmt::Debug for Keys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Keys")
    }
}
