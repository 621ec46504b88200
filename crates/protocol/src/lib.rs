//! The XMPP protocol as both ends of a stream need it: XML, addresses, stanzas and authentication.
//!
//! The server's decisions are in `xmpp-core`, which re-exports these modules. Like that crate, this
//! one has no async runtime, clock, socket, file or source of randomness: time, bytes and random
//! numbers are arguments. `clippy.toml` enforces this.
//!
//! Modules in reading order:
//!
//! | Module | Contents |
//! |---|---|
//! | [`ns`] | names of XML namespaces |
//! | [`jid`] | addresses (RFC 7622) |
//! | [`error`] | stream errors and stanza errors (RFC 6120) |
//! | [`text`] | characters, references and escaping in XML |
//! | [`tag`] | reads start tags, attribute by attribute |
//! | `check` | the strict check of an element, tag by tag |
//! | [`framer`] | turns received bytes into checked frames, within limits |
//! | [`xml`], [`data_form`] | write XML, escaped by construction; data forms (XEP-0004) |
//! | [`stanza`] | reads a stanza's start tag, rewrites it, and writes error replies |
//! | [`handshake`] | the digest that authenticates a component (XEP-0114) |
//! | [`password`] | the form in which passwords are compared (RFC 4013) |
//! | [`scram`] | how a client proves that it knows its password (RFC 5802) |
//! | [`hashed_token`] | how a client proves that it has a token (XEP-0484) |
//! | [`user_agent`] | how a client describes its device (XEP-0388) |
//! | [`backoff`] | the delays between retries |
//! | [`srv`] | the order in which the targets of a service are tried (RFC 2782) |

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

pub mod backoff;
mod check;
pub mod data_form;
pub mod error;
pub mod framer;
pub mod handshake;
pub mod hashed_token;
pub mod jid;
pub mod ns;
pub mod password;
pub mod scram;
pub mod srv;
pub mod stanza;
pub mod tag;
pub mod text;
pub mod user_agent;
pub mod wire_text;
pub mod xml;

/// The most domains of a cluster. A bridge relies on it to limit what it keeps for each.
pub const MAX_DOMAINS: usize = 256;
