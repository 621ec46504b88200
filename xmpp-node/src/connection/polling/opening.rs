//! Creates a [`Connection`] for BOSH, either for a new session or for one that moves to this node.

use std::sync::Arc;

use tokio::time::Instant;
use xmpp_base::runtime::admission::Source;
use xmpp_base::runtime::workers::{Rank, Requester};
use xmpp_base::security::sealing;
use xmpp_core::ns;
use xmpp_core::router::SessionId;
use xmpp_core::scram::Channel;
use xmpp_core::stream::Server;
use xmpp_core::stream::client::ClientStream;
use xmpp_core::xml::stream_header;

use crate::connection::machine::Machine;
use crate::connection::session::ServedSession;
use crate::connection::{Connection, StreamContext};

impl Connection {
    /// A stream whose session will have this id. `None` if the system gave no random numbers.
    pub(super) fn polled(
        context: Arc<StreamContext>,
        id: SessionId,
        peer: (Source, Requester),
        authenticate_by: Instant,
    ) -> Option<Box<Self>> {
        let machine = Machine::Client(Box::new(machine(&context)?));
        let mut connection = Box::new(Self::new(context, machine, peer, authenticate_by));
        connection.session_id = Some(id);
        Some(connection)
    }

    /// A stream that goes on where that of another node has ended, and has proposed to resume its
    /// session. `None` if there is no such session, or if logins are held.
    pub(super) fn taking_over(
        context: Arc<StreamContext>,
        id: SessionId,
        source: Source,
    ) -> Option<Box<Self>> {
        let machine = machine(&context).filter(|_| !context.holds_logins())?;
        let (name, (generation, h)) = {
            let router = context.applied.router();
            (
                router.session(id)?.name.clone(),
                router.polling_resumption(id)?,
            )
        };

        let machine = Machine::Client(Box::new(machine.established(id, name.clone())));
        let peer = (source, Requester::new(Rank::Client, Some(source)));
        let mut connection = Box::new(Self::new(context, machine, peer, Instant::now()));

        let Self {
            context,
            framer,
            session,
            authenticated,
            ..
        } = &mut *connection;
        *authenticated = true;
        framer.allow_stanzas_of(context.limits.framer.max_stanza_bytes);
        // The client sent its stream header to the other node, but this framer needs one too.
        framer
            .buffer()
            .extend_from_slice(stream_header(ns::CLIENT).start_tag().as_bytes());
        framer.next_frame().ok()?;

        *session = ServedSession::resume(context, name.bare_str(), generation, id, h);
        Some(connection)
    }
}

fn machine(context: &StreamContext) -> Option<ClientStream> {
    let server = Server {
        idle_seconds: context.initial_timing().idle.as_secs(),
        level: context.applied.router().level(),
        ..context.server.clone()
    };
    // Each request may come on another connection, so there is no channel to bind.
    Some(ClientStream::new(server, sealing::random().ok()?, Channel::default(), &[]).polled())
}
