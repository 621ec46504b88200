//! The stream machine of a connection: that of a component or that of a client.

use xmpp_core::error::StreamCondition;
use xmpp_core::stream::client::ClientStream;
use xmpp_core::stream::component::ComponentStream;
use xmpp_core::stream::{Action, Input};

#[derive(Debug)]
pub(super) enum Machine {
    Component(Box<ComponentStream>),
    Client(Box<ClientStream>),
}

impl Machine {
    pub(super) fn handle(&mut self, input: Input, out: &mut Vec<Action>) {
        match self {
            Self::Component(stream) => stream.handle(input, out),
            Self::Client(stream) => stream.handle(input, out),
        }
    }

    /// The stream's id, which is part of a component's handshake; empty for clients.
    pub(super) fn id(&self) -> &str {
        match self {
            Self::Component(stream) => stream.id(),
            Self::Client(_) => "",
        }
    }

    pub(super) fn is_established(&self) -> bool {
        match self {
            Self::Component(stream) => stream.is_established(),
            Self::Client(stream) => stream.is_established(),
        }
    }

    pub(super) fn owes_answer(&self) -> bool {
        match self {
            Self::Component(stream) => stream.owes_answer(),
            Self::Client(stream) => stream.owes_answer(),
        }
    }

    /// Keeps a client from enabling XEP-0198.
    pub(super) fn withhold_management(&mut self) {
        if let Self::Client(stream) = self {
            stream.withhold_management();
        }
    }

    /// Whether stream headers were exchanged, so that the stream can be closed with an error.
    pub(super) fn has_header(&self) -> bool {
        match self {
            Self::Component(stream) => stream.peer_domain().is_some(),
            Self::Client(stream) => stream.has_header(),
        }
    }

    /// The domain that a component gave in its header; `None` for clients.
    pub(super) fn bridge(&self) -> Option<&str> {
        match self {
            Self::Component(stream) => stream.peer_domain(),
            Self::Client(_) => None,
        }
    }

    /// Why a client was not admitted without a password, if that has just happened.
    pub(super) fn take_refusal(&mut self) -> Option<String> {
        match self {
            Self::Component(_) => None,
            Self::Client(stream) => stream.take_refusal(),
        }
    }

    pub(super) fn error(&self) -> Option<StreamCondition> {
        match self {
            Self::Component(stream) => stream.error(),
            Self::Client(stream) => stream.error(),
        }
    }
}
