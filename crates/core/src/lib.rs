//! All decisions of the server: the state machines of streams, and the replicated router.
//!
//! This crate decides and never acts. It has no async runtime, clock, socket, file or source of
//! randomness: time, bytes and random numbers are arguments. `clippy.toml` enforces this.
//!
//! XML, addresses, stanzas and authentication come from [`xmpp_protocol`], whose modules are
//! re-exported here. The others, in reading order:
//!
//! | Module | Contents |
//! |---|---|
//! | [`stream`] | one state machine for each kind of stream |
//! | [`router`] | the kernel of the replicated state machine: sessions, queues, ledger and quotas |
//! | [`local_query`] | read-only requests that a node answers outside of `apply` |
//! | `module` | what a feature must provide, and what it may react to |
//! | `shared_map`, `jid_map` | ordered maps whose clones share their entries |
//! | `user_list` | the limits of rosters and blocklists |
//! | [`modules`] | the ordered list of features, each in its own folder |

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

// The released library `callbridge` exposes types that programs name by these paths.
pub use xmpp_protocol::{
    backoff, error, framer, handshake, hashed_token, jid, ns, password, scram, srv, stanza, text,
    user_agent, xml,
};
use xmpp_protocol::{data_form, tag};

pub mod stream;

pub mod router;

mod jid_map;
pub mod local_query;
mod module;
pub mod modules;
mod shared_map;
mod user_list;
