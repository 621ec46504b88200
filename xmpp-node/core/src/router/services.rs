//! Requests that the server itself answers: ping (XEP-0199), service discovery (XEP-0030), software
//! version (XEP-0092) and relays (XEP-0215) at its domain, and some requests that clients send to
//! their own user.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};

use crate::error::StanzaCondition;
use crate::ns;
use crate::router::Level;
use crate::stanza::{Kind, Routed};
use crate::text::escape;

/// The most components in an answer: a request of 100 bytes must not cause an answer of any length.
const LISTED: usize = 256;
/// The version in answers (XEP-0092). It is a constant and does not follow the version of the
/// program, because nodes of two releases must answer alike while a cluster is upgraded.
const VERSION: &str = "0.1";
/// The name of the software, and of the identity of the domain.
const NAME: &str = "xmpp-node";
/// Messages wait for users who are away (XEP-0160).
const OFFLINE: &str = "msgoffline";
/// The features of the domain (XEP-0030), sorted by their bytes (XEP-0115, 5.1), and the level from
/// which on each is offered.
const FEATURES: [(Level, &str); 11] = [
    (Level(0), ns::DISCO_INFO),
    (Level(0), ns::DISCO_ITEMS),
    (Level::DEVICES, ns::PRIVATE),
    (Level(0), ns::VERSION),
    (Level::DEVICES, OFFLINE),
    (Level::DEVICES, ns::BLOCKING),
    (Level::DEVICES, ns::CARBONS),
    (Level::RELAYS, ns::RELAYS[0]),
    (Level::RELAYS, ns::RELAYS[1]),
    (Level(0), ns::PING),
    (Level(0), ns::STANZA_ID),
];

fn features(level: Level) -> impl Iterator<Item = &'static str> {
    let offered = FEATURES.into_iter().filter(move |(from, _)| *from <= level);
    offered.map(|(_, feature)| feature)
}

/// The verification string for the identity and the features of the domain (XEP-0115, 5.1).
pub(crate) fn capabilities(level: Level) -> String {
    let mut text = format!("server/im//{NAME}<");
    for feature in features(level) {
        text.push_str(feature);
        text.push('<');
    }
    let digest = digest(&SHA1_FOR_LEGACY_USE_ONLY, text.as_bytes());
    BASE64_STANDARD.encode(digest.as_ref())
}

/// The identity and the features as XML.
fn description(level: Level) -> String {
    let features: String = features(level)
        .map(|feature| format!("<feature var='{feature}'/>"))
        .collect();
    format!("<identity category='server' type='im' name='{NAME}'/>{features}")
}

/// Answers an IQ request to the domain itself; `None` if the domain does not serve such a request.
/// `components` are the components that have a session.
pub(super) fn reply<'a>(
    stanza: &Routed,
    domain: &str,
    components: impl Iterator<Item = &'a str>,
    level: Level,
) -> Option<Routed> {
    if stanza.kind != Kind::Iq || stanza.to().as_deref() != Some(domain) {
        return None;
    }
    let (name, namespace) = stanza.payload()?;
    match (
        stanza.stanza_type().as_deref()?,
        name,
        namespace.as_deref()?,
    ) {
        ("get", ..) => {}
        // The stream features offer it, and older clients ask the domain for it (RFC 3921, 3).
        ("set", "session", ns::SESSION) if level >= Level::DEVICES => {
            return stanza.result_reply("");
        }
        _ => return None,
    }
    let payload = match (name, namespace.as_deref()?) {
        ("ping", ns::PING) => String::new(),
        ("query", ns::DISCO_INFO) => match stanza.payload_attribute("node") {
            // Clients know only this node, from the features of their streams (XEP-0115, 6.2).
            Some(node) if node == capabilities_node(level) => format!(
                "<query xmlns='{}' node='{}'>{}</query>",
                ns::DISCO_INFO,
                escape(&node),
                description(level)
            ),
            Some(_) => return stanza.error_reply(StanzaCondition::ItemNotFound, None),
            None => format!(
                "<query xmlns='{}'>{}</query>",
                ns::DISCO_INFO,
                description(level)
            ),
        },
        ("query", ns::VERSION) => format!(
            "<query xmlns='{}'><name>{NAME}</name><version>{VERSION}</version></query>",
            ns::VERSION
        ),
        // The node has written the answer into the request, see `stanza::relays`.
        ("services" | "credentials", version)
            if level >= Level::RELAYS && ns::RELAYS.contains(&version) =>
        {
            let answer = stanza.children().next()?;
            if level >= Level::INTEROP && answer.is_plain("credentials") {
                return stanza.error_reply(StanzaCondition::ItemNotFound, None);
            }
            answer.whole.to_owned()
        }
        ("query", ns::DISCO_ITEMS) if asks_for_node(stanza, level) => {
            return stanza.error_reply(StanzaCondition::ItemNotFound, None);
        }
        ("query", ns::DISCO_ITEMS) => {
            let items: String = components
                .take(LISTED)
                .map(|jid| format!("<item jid='{}'/>", escape(jid)))
                .collect();
            format!("<query xmlns='{}'>{items}</query>", ns::DISCO_ITEMS)
        }
        _ => return None,
    };
    stanza.result_reply(&payload)
}

/// The node for service discovery that the stream features name (XEP-0115).
fn capabilities_node(level: Level) -> String {
    format!("{}#{}", ns::SOFTWARE, capabilities(level))
}

/// Whether a request is about a node (XEP-0030, 3.2 and 4.2). No node is known here.
fn asks_for_node(stanza: &Routed, level: Level) -> bool {
    level >= Level::DEVICES && stanza.payload_attribute("node").is_some()
}

/// Answers an IQ request that a client sent to its own user; `None` if the server does not serve
/// such a request.
pub(super) fn reply_for_user(stanza: &Routed, level: Level, temporary: bool) -> Option<Routed> {
    let account = match temporary {
        true => "anonymous",
        false => "registered",
    };
    // Clients trust an id only if the address that gave it announces them (XEP-0359).
    let ids = match level >= Level::CONFORMANCE {
        true => format!("<feature var='{}'/>", ns::STANZA_ID),
        false => String::new(),
    };
    let (name, namespace) = stanza.payload()?;
    let payload = match (
        stanza.stanza_type().as_deref()?,
        name,
        namespace.as_deref()?,
    ) {
        ("get", "ping", ns::PING) | ("set", "session", ns::SESSION) => String::new(),
        ("get", "query", ns::DISCO_INFO | ns::DISCO_ITEMS) if asks_for_node(stanza, level) => {
            return stanza.error_reply(StanzaCondition::ItemNotFound, None);
        }
        ("get", "query", ns::DISCO_INFO) => format!(
            "<query xmlns='{}'><identity category='account' type='{account}'/><feature var='{}'/>{ids}</query>",
            ns::DISCO_INFO,
            ns::DISCO_INFO
        ),
        ("get", "query", ns::DISCO_ITEMS) => format!("<query xmlns='{}'/>", ns::DISCO_ITEMS),
        _ => return None,
    };
    stanza.result_reply(&payload)
}
