//! Read-only requests of clients that their node answers from its own copy of the state, and from
//! the store.
//!
//! This suits a query that takes too long for `apply`, or whose result may differ between members,
//! for example by their Unicode tables. The reply must still come from `apply`, so that the order
//! of stanzas and the counters of XEP-0198 stay right:
//!
//! 1. A module recognises the request in its hook `local_query`, and checks who asks.
//! 2. The node runs the [`LocalQuery`] in steps, and charges the time to the sender.
//! 3. The node proposes the request with the answer as its payload.
//! 4. In `apply`, the module checks the sender again, and replies with that payload.
//!
//! The state may lack the latest commands, also those of the same client. The answer enters the
//! log, so it must be short and contain no secret. A request can reach `apply` with the client's
//! own payload, so `apply` must do nothing with it but send it back.

use crate::jid::Jid;
use crate::module::Module;
use crate::modules::store::{Answer, Query};
use crate::router::{Router, first};
use crate::stanza::{Kind, Stanza};
use crate::xml::Xml;

/// A query in progress.
pub trait LocalQuery: Send {
    /// Works for about a millisecond at most. It gets `rows` after [`Step::Read`]. The state can
    /// change between two steps.
    fn step(&mut self, router: &Router, rows: Option<Answer>) -> Step;
}

/// What follows a step.
#[derive(Debug)]
pub enum Step {
    /// Another step.
    Continue,
    /// A store that has the journal up to this record must answer a query.
    Read(u64, Box<Query>),
    /// The answer, which is one element.
    Done(Xml),
}

impl Router {
    /// The query that the node must run for a valid stanza of this sender, if any.
    pub fn local_query(&self, sender: &Jid, stanza: &Stanza) -> Option<Box<dyn LocalQuery>> {
        if stanza.kind != Kind::Iq || !stanza.answerable || sender.local().is_none() {
            return None;
        }
        first!(self, M => M::local_query(self, sender, stanza))
    }
}
