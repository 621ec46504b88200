//! The first frame of each side, with which a node introduces itself, and the reasons to refuse
//! one.
//!
//! Body: `u16` protocol version (big-endian), then postcard. The version comes first and is not
//! part of the postcard data. So a later protocol may change everything behind it, and is still
//! refused with the right reason.

use serde::{Deserialize, Serialize};
use xmpp_node_api::config::validate_name;

use super::frame::MAX_HELLO_BYTES;
use super::identity::Certified;

/// Version of the protocol between nodes; both sides must speak the same one.
pub const PROTOCOL_VERSION: u16 = 1;

/// How a node introduces itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hello {
    /// The cluster it belongs to for life; `None` before it was initialised or joined.
    pub cluster_id: Option<String>,
    /// Random number on its volume.
    pub node_id: u64,
    /// The node's name, which must be that in its certificate if that carries one; at most 253
    /// bytes.
    pub name: String,
    /// The number of the node's start: it grows by one each time.
    pub run: u64,
}

impl Hello {
    /// The frame's body; `wanted` is the id that the dialling side expects to find, if it knows
    /// one.
    pub(super) fn encode(&self, wanted: Option<u64>) -> Vec<u8> {
        let start = PROTOCOL_VERSION.to_be_bytes().to_vec();
        // Serialising a struct of strings and integers into a growing vector has no way to fail.
        postcard::to_extend(
            &Body {
                hello: self.clone(),
                wanted,
            },
            start,
        )
        .unwrap_or_default()
    }

    /// Reads a frame's body: the hello, and the id that the other side expects to find here.
    ///
    /// # Errors
    /// [`Refusal::Version`] and [`Refusal::Malformed`].
    pub(super) fn decode(body: &[u8]) -> Result<(Self, Option<u64>), Refusal> {
        let (version, rest) = body.split_first_chunk().ok_or(Refusal::Malformed)?;
        let theirs = u16::from_be_bytes(*version);
        if theirs != PROTOCOL_VERSION {
            return Err(Refusal::Version {
                ours: PROTOCOL_VERSION,
                theirs,
            });
        }
        let (body, rest) =
            postcard::take_from_bytes::<Body>(rest).map_err(|_| Refusal::Malformed)?;
        let well_formed = rest.is_empty() && (1..=MAX_NAME_BYTES).contains(&body.hello.name.len());
        if well_formed {
            Ok((body.hello, body.wanted))
        } else {
            Err(Refusal::Malformed)
        }
    }

    /// Whether `self` may talk to `other`, whose certificate says this about its name.
    ///
    /// # Errors
    /// [`Refusal::Role`], [`Refusal::Name`], [`Refusal::Cluster`] and [`Refusal::Myself`].
    pub(super) fn check(&self, other: &Self, certified: &Certified) -> Result<(), Refusal> {
        match certified {
            Certified::Name(name) if other.name != *name => {
                return Err(Refusal::Role {
                    certified: name.clone(),
                    claimed: other.name.clone(),
                });
            }
            // A name in a certificate was checked when that was issued. This one was not.
            Certified::Any if validate_name(&other.name).is_some() => {
                return Err(Refusal::Name(other.name.clone()));
            }
            Certified::Name(_) | Certified::Any => {}
        }

        if let (Some(ours), Some(theirs)) = (&self.cluster_id, &other.cluster_id)
            && ours != theirs
        {
            return Err(Refusal::Cluster {
                ours: ours.clone(),
                theirs: theirs.clone(),
            });
        }
        if other.node_id == self.node_id {
            return Err(Refusal::Myself);
        }
        Ok(())
    }
}

/// Why a node refuses another one. The text is sent to the other side.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// The protocols differ.
    #[error("protocol version {theirs} is not supported; this node uses version {ours}")]
    Version {
        /// [`PROTOCOL_VERSION`].
        ours: u16,
        /// The peer's version.
        theirs: u16,
    },
    /// The hello cannot be read.
    #[error("the hello frame is malformed")]
    Malformed,
    /// The certificate has no node role.
    #[error("the certificate does not have the node role")]
    NoRole,
    /// The certificate belongs to another node.
    #[error(
        "the certificate is for node '{certified}', but the peer identified itself as '{claimed}'"
    )]
    Role {
        /// Name in the certificate.
        certified: String,
        /// Name in the hello.
        claimed: String,
    },
    /// The hello says a name that no node can have.
    #[error("{0:?} is not a valid node name")]
    Name(String),
    /// Another cluster.
    #[error("cluster id '{theirs}' does not match this cluster ('{ours}')")]
    Cluster {
        /// Cluster of the refusing node.
        ours: String,
        /// Cluster of the refused node.
        theirs: String,
    },
    /// A node reached itself.
    #[error("both ends have the same node id")]
    Myself,
    /// The node at this address is not the one that was looked for.
    #[error("{FOUND_NODE}{found} ('{name}'){WANTED_NODE}{wanted}")]
    NotWanted {
        /// The id found there.
        found: u64,
        /// The node's name.
        name: String,
        /// The id, and for members the name, that was looked for.
        wanted: String,
    },
    /// A connection of a later start of this node exists.
    #[error("run {theirs} is older than {known}")]
    Outdated {
        /// The peer's run.
        theirs: u64,
        /// The run that is connected.
        known: u64,
    },
    /// The node accepts no more connections.
    #[error("too many connections")]
    TooMany,
    /// The service does not admit it.
    #[error("{0}")]
    NotAdmitted(String),
}

// A refusal crosses the wire only as text. Released nodes write and match these two parts of
// `Refusal::NotWanted`, so never reword them.
const FOUND_NODE: &str = "this is node ";
const WANTED_NODE: &str = ", not the wanted ";

impl Refusal {
    /// Whether the text in a frame is that of [`Refusal::NotWanted`].
    pub(super) fn is_not_wanted(text: &str) -> bool {
        text.starts_with(FOUND_NODE) && text.contains(WANTED_NODE)
    }

    /// The text for the frame, cut to [`MAX_HELLO_BYTES`].
    pub(super) fn to_wire(&self) -> String {
        let mut text = self.to_string();
        text.truncate(text.floor_char_boundary(MAX_HELLO_BYTES));
        text
    }
}

#[derive(Serialize, Deserialize)]
struct Body {
    hello: Hello,
    wanted: Option<u64>,
}

/// Bound of a node name: that of a DNS name.
const MAX_NAME_BYTES: usize = 253;

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn hello(name: &str, id: u64, cluster: Option<&str>) -> Hello {
        Hello {
            cluster_id: cluster.map(Into::into),
            node_id: id,
            name: name.into(),
            run: 3,
        }
    }

    fn named(name: &str) -> Certified {
        Certified::Name(name.to_owned())
    }

    #[test]
    fn a_hello_survives_the_wire() {
        let sent = hello("xmpp-0", u64::MAX, Some("c1"));
        assert_eq!(Hello::decode(&sent.encode(Some(9))), Ok((sent, Some(9))));
    }

    #[test]
    fn another_protocol_version_is_named_whatever_follows_it() {
        let refusal = Refusal::Version {
            ours: PROTOCOL_VERSION,
            theirs: 0x0200,
        };
        assert_eq!(Hello::decode(&[2, 0, 255, 255, 255]), Err(refusal));
    }

    #[test]
    fn cluster_ids_must_agree_only_when_both_have_one() {
        let ours = hello("a", 1, Some("c1"));
        assert_eq!(ours.check(&hello("b", 2, Some("c1")), &named("b")), Ok(()));
        assert_eq!(ours.check(&hello("b", 2, None), &named("b")), Ok(()));
        let refused = ours.check(&hello("b", 2, Some("c2")), &named("b"));
        assert!(
            matches!(refused, Err(Refusal::Cluster { .. })),
            "{refused:?}"
        );
    }

    #[test]
    fn a_certificate_for_another_name_and_our_own_id_are_refused() {
        let ours = hello("a", 1, None);
        assert!(matches!(
            ours.check(&hello("b", 2, None), &named("c")),
            Err(Refusal::Role { .. })
        ));
        assert_eq!(
            ours.check(&hello("b", 1, None), &named("b")),
            Err(Refusal::Myself)
        );
    }

    #[test]
    fn a_certificate_without_a_name_lets_a_node_say_any_name_that_a_node_can_have() {
        let ours = hello("a", 1, None);
        assert_eq!(ours.check(&hello("b", 2, None), &Certified::Any), Ok(()));
        for name in ["B", "b\n", "-", "node/b", &"b".repeat(64)] {
            let refused = ours.check(&hello(name, 2, None), &Certified::Any);
            assert_eq!(refused, Err(Refusal::Name(name.to_owned())));
        }
    }

    #[test]
    fn a_node_that_is_not_the_wanted_one_is_told_from_other_refusals() {
        let refusal = Refusal::NotWanted {
            found: 1,
            name: "a".to_owned(),
            wanted: "2".to_owned(),
        };
        assert!(Refusal::is_not_wanted(&refusal.to_wire()));
        assert!(!Refusal::is_not_wanted(&Refusal::Myself.to_wire()));
    }

    #[test]
    fn a_long_refusal_is_cut_at_a_character() {
        let text = Refusal::NotAdmitted("ü".repeat(MAX_HELLO_BYTES)).to_wire();
        assert_eq!(text.len(), MAX_HELLO_BYTES);
    }

    proptest! {
        #[test]
        fn no_bytes_make_decoding_panic(
            mut bytes in prop::collection::vec(any::<u8>(), 0..1024),
            valid in any::<bool>(),
        ) {
            if valid && bytes.len() >= 2 {
                bytes[..2].copy_from_slice(&PROTOCOL_VERSION.to_be_bytes());
            }
            let _ = Hello::decode(&bytes);
        }
    }
}
