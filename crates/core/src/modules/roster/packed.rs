//! A contact in one allocation. Rosters are the largest part of the state, and a [`Contact`] with
//! its strings takes four times the memory.

use serde::de::Deserialize;
use serde::ser::SerializeTuple as _;
use serde::{Serialize, Serializer};

use super::items::Contact;

/// One byte with the [`Flags`], then the bare JID and the [`Contact`] in postcard.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Packed(Box<[u8]>);

/// The fields of a [`Contact`] that routing needs. Reading them does not allocate.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Flags {
    pub(crate) listed: bool,
    pub(crate) to: bool,
    pub(crate) from: bool,
    pub(crate) pending_in: bool,
    pub(crate) approved: bool,
    pub(crate) has_groups: bool,
    pub(crate) pending_out: bool,
}

#[expect(clippy::expect_used, reason = "only `new` creates the bytes")]
impl Packed {
    pub(super) fn new(jid: &str, contact: &Contact) -> Self {
        let flags = [
            contact.listed,
            contact.to,
            contact.from,
            contact.pending_in,
            contact.approved,
            !contact.groups.is_empty(),
            contact.pending_out,
        ];
        let flags = flags.iter().rfold(0, |bits, it| bits << 1 | u8::from(*it));
        let bytes = postcard::to_stdvec(&(flags, jid, contact)).expect("it can be encoded");
        // Shrinking the vector in place would keep its spare capacity allocated.
        Self(bytes.as_slice().into())
    }

    pub(super) fn flags(&self) -> Flags {
        let [
            listed,
            to,
            from,
            pending_in,
            approved,
            has_groups,
            pending_out,
        ] = std::array::from_fn(|bit| self.0[0] >> bit & 1 == 1);
        Flags {
            listed,
            to,
            from,
            pending_in,
            approved,
            has_groups,
            pending_out,
        }
    }

    pub(super) fn jid(&self) -> &str {
        self.decode()
    }

    /// The JID without the validation of UTF-8, for searches.
    pub(super) fn key(&self) -> &[u8] {
        self.decode()
    }

    pub(super) fn contact(&self) -> Contact {
        self.decode::<(&[u8], Contact)>().1
    }

    fn decode<'a, T: Deserialize<'a>>(&'a self) -> T {
        postcard::from_bytes(&self.0[1..]).expect("`new` has encoded it")
    }
}

/// In postcard, the result is that of the pair of JID and contact.
impl Serialize for Packed {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let bytes = &self.0[1..];
        let mut tuple = serializer.serialize_tuple(bytes.len())?;
        bytes
            .iter()
            .try_for_each(|it| tuple.serialize_element(it))?;
        tuple.end()
    }
}
