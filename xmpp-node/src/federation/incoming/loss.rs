//! Reports a stream that was cut, or whose server stops. That server may lose stanzas or occupants,
//! and may never connect again.

use xmpp_core::error::StreamCondition;
use xmpp_core::framer::Frame;
use xmpp_core::modules::remote_presence::Command;
use xmpp_core::ns;
use xmpp_core::router::Level;

use super::Stream;

impl Stream {
    pub(super) fn report_loss(&self) {
        let context = &self.peer.federation.context;
        if self.closed_at.is_some() || context.applied.router().level() < Level::REMOTE_CHECKS {
            return;
        }

        for pair in self.machine.pairs() {
            let local = pair.local.clone();
            let remote = pair.remote.clone();
            let lost = Command::StreamLost { local, remote };
            context.proposals.propose(&lost.into());
        }
    }
}

/// Servers also end idle streams with an error. A check for each would keep them busy for ever.
pub(super) fn is_shutdown(frame: &Frame) -> bool {
    let Frame::Element(element) = frame else {
        return false;
    };
    let condition = StreamCondition::SystemShutdown.as_str();
    element.is("error", ns::STREAMS) && element.children().any(|(name, _)| name == condition)
}
