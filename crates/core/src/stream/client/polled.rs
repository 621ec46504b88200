//! What differs in the stream of a client that polls by HTTP (XEP-0206).

use super::established::Established;
use super::{ClientStream, State};
use crate::jid::Jid;
use crate::router::SessionId;

impl ClientStream {
    /// This stream, for a client that polls.
    #[must_use]
    pub fn polled(self) -> Self {
        Self {
            is_polled: true,
            ..self
        }
    }

    /// This stream after its negotiation, which the client has done with another node.
    #[must_use]
    pub fn established(self, session: SessionId, name: Jid) -> Self {
        let established = Established::new(session, name, None, 0, None);
        Self {
            header_sent: true,
            state: State::Established(Box::new(established)),
            ..self
        }
    }
}
