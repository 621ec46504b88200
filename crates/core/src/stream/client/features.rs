//! The stream features that are offered to clients (RFC 6120, 4.3.2).

use super::sasl::Offer;
use crate::ns;
use crate::router::Level;
use crate::scram::Channel;
use crate::stream::Server;
use crate::xml::{Xml, element};

/// The features before authentication: mechanisms, types of channel binding (XEP-0440), and the
/// limits for clients that have not authenticated (XEP-0478), and `further` ones, such as SASL2.
pub(super) fn mechanisms(
    server: &Server,
    offers: &[Offer],
    channel: &Channel,
    further: Xml,
) -> String {
    let mechanisms = offers.iter().map(|it| element("mechanism").text(it.name()));
    let types = channel
        .bindings()
        .map(|(name, _)| element("channel-binding").attr("type", name).empty());
    let types: Xml = types.collect();
    let binding = (!types.is_empty()).then(|| {
        element("sasl-channel-binding")
            .ns(ns::CHANNEL_BINDING)
            .child(types)
    });
    let features = [
        element("mechanisms").ns(ns::SASL).children(mechanisms),
        binding.unwrap_or_default(),
        limits(server.max_unauthenticated_bytes, server),
        further,
    ];
    element("stream:features").children(features).into()
}

/// The features after authentication: resource binding, the session of RFC 3921 for clients that
/// still ask for it, XEP-0198, versions of contact lists (RFC 6121, 2.6), subscriptions approved in
/// advance (RFC 6121, 3.4), the state of a client (XEP-0352), limits (XEP-0478), and entity
/// capabilities (XEP-0115). A client that polls by HTTP is offered neither XEP-0198 nor XEP-0352.
pub(super) fn after_authentication(server: &Server, is_polled: bool, may_enable: bool) -> String {
    let binding = element("bind").ns(ns::BIND).empty()
        + element("session")
            .ns(ns::SESSION)
            .child(element("optional").empty());
    of_session(server, is_polled, binding, may_enable)
}

/// The features after Bind2 (XEP-0386), without what is negotiated already. xmpp.js would negotiate
/// it again.
pub(super) fn after_binding(server: &Server, is_polled: bool, is_managed: bool) -> String {
    of_session(server, is_polled, Xml::default(), !is_managed)
}

fn of_session(server: &Server, is_polled: bool, binding: Xml, may_enable: bool) -> String {
    let management = (!is_polled && may_enable).then(|| element("sm").ns(ns::SM).empty());
    let client_state = (server.level >= Level::DEVICES && !is_polled)
        .then(|| element("csi").ns(ns::CLIENT_STATE).empty());
    let features = [
        binding,
        management.unwrap_or_default(),
        element("ver").ns(ns::ROSTER_VERSIONS).empty(),
        element("sub").ns(ns::PRE_APPROVAL).empty(),
        client_state.unwrap_or_default(),
        limits(server.max_stanza_bytes, server),
        element("c")
            .ns(ns::CAPABILITIES)
            .attr("hash", "sha-1")
            .attr("node", ns::SOFTWARE)
            .attr("ver", &server.capabilities)
            .empty(),
    ];
    element("stream:features").children(features).into()
}

fn limits(bytes: usize, server: &Server) -> Xml {
    let limits = [
        element("max-bytes").text(bytes),
        element("idle-seconds").text(server.idle_seconds),
    ];
    element("limits").ns(ns::STREAM_LIMITS).children(limits)
}
