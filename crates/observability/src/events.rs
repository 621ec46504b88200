//! Events of the cluster and of bridges, for the log. Each is one line, whose text and fields stay
//! the same in future versions, so that people and programs can search for them.
//!
//! This module knows neither Raft nor sockets; the code that notices an event calls
//! [`Event::tell`]. The text of an event is its `Display`, and its fields hold the same facts.
//! `docs/reference/logs.md` lists all events, which a test checks. No event contains a secret.
//!
//! Bounds: the names in an event have at most 253 bytes. [`crate::refusals`] decides
//! how many refusals are logged.

use std::fmt;
use std::time::Duration;

use xmpp_node_api::status::{Divergence, NodeId, RefusalReason};

use crate::metrics::StreamEnd;
use xmpp_base::{error, info, warn};

/// An event of the cluster, as this node sees it, or of a bridge at this node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// This node starts as a member, or became one.
    Member {
        /// All members by name, itself included.
        members: Vec<String>,
        /// Votes that a quorum needs.
        needed: usize,
    },
    /// A member leads, which a quorum confirms.
    Leads {
        /// The member's name.
        name: String,
        /// Raft term.
        term: u64,
        /// The leader is this node.
        here: bool,
    },
    /// Nobody leads any more.
    NoLeader {
        /// Name of the last leader.
        last: String,
    },
    /// A node became a member.
    Joined {
        /// The member's name.
        name: String,
        /// The member's identity.
        id: NodeId,
    },
    /// A member became a voter.
    Votes {
        /// The member's name.
        name: String,
    },
    /// A member was removed.
    Removed {
        /// The member's name.
        name: String,
        /// The identity that it had.
        id: NodeId,
    },
    /// A member is reached at another address.
    Moved {
        /// The member's name.
        name: String,
        /// The member's new address.
        address: String,
    },
    /// This node has forgotten what it had confirmed to others, and takes no part.
    Outdated {
        /// How that shows.
        why: String,
    },
    /// The state of this node differs from that of other members, and it takes no part.
    Differs(Divergence),
    /// There is no connection with a member any more.
    Unreachable {
        /// The member's name.
        name: String,
        /// The member's address.
        address: String,
    },
    /// There is a connection with a member again.
    Reachable {
        /// The member's name.
        name: String,
        /// How long there was none since this node started.
        after: Duration,
    },
    /// Too few voters are connected for a decision.
    QuorumLost {
        /// Voters that are connected.
        seen: usize,
        /// Votes that a quorum needs.
        needed: usize,
        /// Names of the voters that are not connected.
        away: Vec<String>,
    },
    /// Enough voters are connected again.
    QuorumRegained {
        /// Voters that are connected.
        seen: usize,
        /// Votes that a quorum needs.
        needed: usize,
    },
    /// The node closes its streams, so that their peers connect to other nodes, and serves no new
    /// ones.
    Shut {
        /// Why.
        reason: &'static str,
    },
    /// The node serves streams again.
    Open,
    /// A bridge has a stream at this node.
    Registered {
        /// The bridge's address.
        bridge: String,
        /// The address that it connected from, as limits count addresses.
        from: String,
    },
    /// The stream of a bridge ended.
    Detached {
        /// The bridge's address.
        bridge: String,
        /// The address that it connected from.
        from: String,
        /// How the stream ended.
        end: StreamEnd,
    },
    /// A stream was refused that gave the address of a bridge.
    Refused {
        /// The address that the stream gave.
        bridge: String,
        /// The address that it connected from.
        from: String,
        /// Why.
        reason: RefusalReason,
        /// Attempts that were refused in the same way so far.
        count: u64,
        /// Refusals of other bridges, addresses or reasons that were left out of the log since the
        /// last line.
        untold: u64,
    },
}

impl Event {
    /// Writes it to the log.
    pub fn tell(&self) {
        match self {
            Self::Member { needed, .. } => info!(needed, "{self}"),
            Self::Leads { name, term, .. } => info!(leader = name, term, "{self}"),
            Self::NoLeader { last } => warn!(last, "{self}"),
            Self::Joined { name, id } | Self::Removed { name, id } => {
                info!(member = name, id = %id, "{self}");
            }
            Self::Votes { name } => info!(member = name, "{self}"),
            Self::Moved { name, address } => info!(member = name, address, "{self}"),
            Self::Outdated { .. } => warn!("{self}"),
            Self::Differs(_) => error!("{self}"),
            Self::Unreachable { name, address } => warn!(member = name, address, "{self}"),
            Self::Reachable { name, after } => {
                info!(member = name, away_ms = millis(*after), "{self}");
            }
            Self::QuorumLost { seen, needed, .. } => warn!(seen, needed, "{self}"),
            Self::QuorumRegained { seen, needed } => info!(seen, needed, "{self}"),
            Self::Shut { reason } => warn!(reason, "{self}"),
            Self::Open => info!("{self}"),
            Self::Registered { bridge, from } => info!(bridge, from, "{self}"),
            Self::Detached { bridge, from, end } => match end {
                StreamEnd::Closed => info!(bridge, from, reason = describe_end(*end), "{self}"),
                _ => warn!(bridge, from, reason = describe_end(*end), "{self}"),
            },
            Self::Refused {
                bridge,
                from,
                reason,
                count,
                untold,
            } => warn!(bridge, from, reason = why(*reason), count, untold, "{self}"),
        }
    }
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Member { members, needed } => write!(
                f,
                "a member of a cluster of {}: {}; quorum of {needed}",
                members.len(),
                members.join(", ")
            ),
            Self::Leads {
                term, here: true, ..
            } => write!(f, "this node leads in term {term}"),
            Self::Leads { name, term, .. } => write!(f, "{name} leads in term {term}"),
            Self::NoLeader { last } => write!(f, "nobody leads; {last} led last"),
            Self::Joined { name, .. } => write!(f, "{name} joined the cluster"),
            Self::Votes { name } => write!(f, "{name} votes"),
            Self::Removed { name, .. } => write!(f, "{name} was removed from the cluster"),
            Self::Moved { name, address } => write!(f, "{name} moved to {address}"),
            Self::Outdated { why } => {
                write!(f, "this node has an old copy of its directory: {why}")
            }
            Self::Differs(how) => write!(f, "this node stops and keeps its data: {how}"),
            Self::Unreachable { name, .. } => write!(f, "{name} is unreachable"),
            Self::Reachable { name, .. } => write!(f, "{name} is reachable"),
            Self::QuorumLost { seen, needed, away } => write!(
                f,
                "quorum lost: votes here {seen}, needed {needed}; unreachable: {}",
                away.join(", ")
            ),
            Self::QuorumRegained { seen, needed } => {
                write!(f, "quorum regained: votes here {seen}, needed {needed}")
            }
            Self::Shut { reason } => write!(f, "streams are sent elsewhere: {reason}"),
            Self::Open => f.write_str("streams are served"),
            Self::Registered { bridge, .. } => write!(f, "bridge {bridge} registered"),
            Self::Detached { bridge, end, .. } => {
                write!(f, "bridge {bridge} disconnected: {}", describe_end(*end))
            }
            Self::Refused { bridge, reason, .. } => {
                write!(f, "bridge {bridge} refused: {}", why(*reason))
            }
        }
    }
}

/// How a stream ended, in words.
const fn describe_end(end: StreamEnd) -> &'static str {
    match end {
        StreamEnd::Error(condition) => condition.as_str(),
        StreamEnd::Closed => "closed by the bridge",
        StreamEnd::PeerError => "the bridge ended it with an error",
        StreamEnd::Lost => "connection lost",
    }
}

/// Why a stream was refused, in words.
const fn why(reason: RefusalReason) -> &'static str {
    match reason {
        RefusalReason::WrongSecret => "wrong secret",
        RefusalReason::WrongCertificate => "no certificate that is valid for its name",
        RefusalReason::UnknownBridge => "no bridge has that name",
        RefusalReason::Conflict => "another stream serves it",
        RefusalReason::TooManyFailures => "too many attempts before it failed",
    }
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use xmpp_protocol::error::StreamCondition;

    use super::*;

    /// Every kind of event with its text, a placeholder for what varies as `docs/reference/logs.md`
    /// has it.
    fn texts() -> Vec<(Event, &'static str)> {
        let name = || "NAME".to_owned();
        let bridge = || "BRIDGE".to_owned();
        let from = || "192.0.2.1".to_owned();
        let refused = |reason| Event::Refused {
            bridge: bridge(),
            from: from(),
            reason,
            count: 1,
            untold: 0,
        };
        let detached = |end| Event::Detached {
            bridge: bridge(),
            from: from(),
            end,
        };
        let id = NodeId(7);
        vec![
            (
                Event::Member {
                    members: vec!["xmpp1".to_owned(), "xmpp2".to_owned(), "xmpp3".to_owned()],
                    needed: 2,
                },
                "a member of a cluster of 3: xmpp1, xmpp2, xmpp3; quorum of 2",
            ),
            (
                Event::Leads {
                    name: name(),
                    term: 4,
                    here: true,
                },
                "this node leads in term 4",
            ),
            (
                Event::Leads {
                    name: name(),
                    term: 4,
                    here: false,
                },
                "NAME leads in term 4",
            ),
            (
                Event::NoLeader { last: name() },
                "nobody leads; NAME led last",
            ),
            (
                Event::Joined { name: name(), id },
                "NAME joined the cluster",
            ),
            (Event::Votes { name: name() }, "NAME votes"),
            (
                Event::Removed { name: name(), id },
                "NAME was removed from the cluster",
            ),
            (
                Event::Moved {
                    name: name(),
                    address: "xmpp2:7222".to_owned(),
                },
                "NAME moved to xmpp2:7222",
            ),
            (
                Event::Outdated {
                    why: "xmpp2 knows that its log held entry 90, and ends at 60".to_owned(),
                },
                "this node has an old copy of its directory: xmpp2 knows that its log held entry 90, and ends at 60",
            ),
            (
                Event::Differs(Divergence {
                    from: vec!["xmpp2".to_owned(), "xmpp3".to_owned()],
                    index: 90,
                    since: xmpp_node_api::time::Timestamp::from_unix_ms(0),
                    decided: true,
                }),
                "this node stops and keeps its data: its state differs from that of xmpp2, xmpp3 at entry 90",
            ),
            (
                Event::Unreachable {
                    name: name(),
                    address: "xmpp2:7222".to_owned(),
                },
                "NAME is unreachable",
            ),
            (
                Event::Reachable {
                    name: name(),
                    after: Duration::from_secs(3),
                },
                "NAME is reachable",
            ),
            (
                Event::QuorumLost {
                    seen: 1,
                    needed: 2,
                    away: vec!["xmpp2".to_owned(), "xmpp3".to_owned()],
                },
                "quorum lost: votes here 1, needed 2; unreachable: xmpp2, xmpp3",
            ),
            (
                Event::QuorumRegained { seen: 2, needed: 2 },
                "quorum regained: votes here 2, needed 2",
            ),
            (
                Event::Shut {
                    reason: "the node drains",
                },
                "streams are sent elsewhere: the node drains",
            ),
            (Event::Open, "streams are served"),
            (
                Event::Registered {
                    bridge: bridge(),
                    from: from(),
                },
                "bridge BRIDGE registered",
            ),
            (
                detached(StreamEnd::Lost),
                "bridge BRIDGE disconnected: connection lost",
            ),
            (
                detached(StreamEnd::Closed),
                "bridge BRIDGE disconnected: closed by the bridge",
            ),
            (
                detached(StreamEnd::PeerError),
                "bridge BRIDGE disconnected: the bridge ended it with an error",
            ),
            (
                detached(StreamEnd::Error(StreamCondition::SystemShutdown)),
                "bridge BRIDGE disconnected: system-shutdown",
            ),
            (
                refused(RefusalReason::WrongSecret),
                "bridge BRIDGE refused: wrong secret",
            ),
            (
                refused(RefusalReason::WrongCertificate),
                "bridge BRIDGE refused: no certificate that is valid for its name",
            ),
            (
                refused(RefusalReason::UnknownBridge),
                "bridge BRIDGE refused: no bridge has that name",
            ),
            (
                refused(RefusalReason::Conflict),
                "bridge BRIDGE refused: another stream serves it",
            ),
            (
                refused(RefusalReason::TooManyFailures),
                "bridge BRIDGE refused: too many attempts before it failed",
            ),
        ]
    }

    #[test]
    fn every_event_has_its_text_and_the_page_of_logs_has_it_too() {
        let page = include_str!("../../../docs/reference/logs.md");
        for (event, text) in texts() {
            assert_eq!(event.to_string(), text);
            assert!(
                page.contains(&format!("`{text}`")),
                "docs/reference/logs.md lacks {text}"
            );
        }
    }
}
