//! The XMPP protocol and all decisions of the server: framer, stanzas, stream machines, and the
//! replicated router.
//!
//! This crate decides and never acts. It has no async runtime, clock, socket, file or source of
//! randomness: time, bytes and random numbers are arguments. `clippy.toml` enforces this.
//!
//! Modules in reading order:
//!
//! | Module | Contents |
//! |---|---|
//! | [`ns`] | names of XML namespaces |
//! | [`jid`] | addresses (RFC 7622) |
//! | [`error`] | stream errors and stanza errors (RFC 6120) |
//! | [`text`] | characters, references and escaping in XML |
//! | `tag` | reads start tags, attribute by attribute |
//! | `check` | the strict check of an element, tag by tag |
//! | [`framer`] | turns received bytes into checked frames, within limits |
//! | `xml`, `data_form` | write XML, escaped by construction; data forms (XEP-0004) |
//! | [`stanza`] | reads a stanza's start tag, rewrites it, and writes error replies |
//! | [`handshake`] | the digest that authenticates a component (XEP-0114) |
//! | [`scram`] | how a client proves that it knows its password (RFC 5802) |
//! | [`hashed_token`] | how a client proves that it has a token (XEP-0484) |
//! | [`user_agent`] | how a client describes its device (XEP-0388) |
//! | [`backoff`] | the delays between retries |
//! | [`srv`] | the order in which the targets of a service are tried (RFC 2782) |
//! | [`stream`] | one state machine for each kind of stream |
//! | [`router`] | the kernel of the replicated state machine: sessions, queues, ledger and quotas |
//! | [`local_query`] | read-only requests that a node answers outside of `apply` |
//! | `module` | what a feature must provide, and what it may react to |
//! | `shared_map` | an ordered map whose clones share their entries |
//! | `user_list` | the limits of rosters and blocklists |
//! | [`modules`] | the ordered list of features, each in its own folder |

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

pub mod ns;

pub mod jid;

pub mod error;

pub mod similar;
pub mod text;

mod tag;

mod check;
mod data_form;
pub mod wire_text;
pub mod xml;

pub mod framer;

pub mod stanza;

pub mod handshake;

pub mod scram;

pub mod hashed_token;
pub mod user_agent;

pub mod backoff;
pub mod srv;

pub mod stream;

pub mod router;

pub mod local_query;
mod module;
pub mod modules;
mod shared_map;
mod user_list;
