//! The identity of a node.

use std::fmt;
use std::str::FromStr;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The Raft ID of a node, generated randomly and stored on its volume. It is written as 16
/// hexadecimal digits, since many JSON readers round numbers of this size.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeId(pub u64);

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl FromStr for NodeId {
    type Err = NodeIdError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let digits = text.len() == 16 && text.bytes().all(|b| b.is_ascii_hexdigit());
        let value = u64::from_str_radix(text, 16).map_err(|_| NodeIdError)?;
        if digits {
            Ok(Self(value))
        } else {
            Err(NodeIdError)
        }
    }
}

impl Serialize for NodeId {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for NodeId {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?
            .parse()
            .map_err(D::Error::custom)
    }
}

/// The text is not 16 hexadecimal digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodeIdError;

impl fmt::Display for NodeIdError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a node ID must be 16 hexadecimal digits")
    }
}

impl std::error::Error for NodeIdError {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_id_survives_json_in_all_its_bits() {
        let id = NodeId(u64::MAX - 1);
        let json = serde_json::to_string(&id).expect("an id is a string");
        assert_eq!(json, "\"fffffffffffffffe\"");
        assert_eq!(
            serde_json::from_str::<NodeId>(&json).expect("what we wrote"),
            id
        );
        for text in [
            "",
            "1",
            "+ffffffffffffffe",
            "fffffffffffffffff",
            "zzzzzzzzzzzzzzzz",
        ] {
            assert_eq!(text.parse::<NodeId>(), Err(NodeIdError), "{text}");
        }
    }
}
