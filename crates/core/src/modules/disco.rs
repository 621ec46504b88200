//! Service discovery (XEP-0030) of the domain and of a user's own bare JID, and the domain's
//! capabilities (XEP-0115).

use aws_lc_rs::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use crate::data_form::DataForm;
use crate::module::{Entity, Fact, Info, Iq, Module, NoCommand, Outcome, Target};
use crate::ns;
use crate::router::{Effects, Level, Router};
use crate::xml::{Element, Xml, element};

/// The name of the software, and of the identity of the domain.
pub(super) const NAME: &str = "xmpp-node";
/// The most components in an answer: a request of 100 bytes must not cause an answer of any length.
const MAX_ITEMS: usize = 256;

#[derive(Clone, Copy)]
pub(crate) struct Discovery;

impl Module for Discovery {
    const SINCE: Level = Level(0);
    const FEATURES: &[&str] = &[ns::DISCO_INFO, ns::DISCO_ITEMS, ns::STANZA_ID];
    const XEPS: &[(u16, &str)] = &[
        (30, "Service Discovery"),
        (115, "Entity Capabilities"),
        (128, "Service Discovery Extensions"),
    ];

    type State = ();
    type User = ();
    type Session = ();
    type Command = NoCommand;

    fn iq(cx: &mut Effects<'_>, iq: &Iq<'_>) -> Option<Outcome> {
        let ("get", "query", namespace @ (ns::DISCO_INFO | ns::DISCO_ITEMS)) = iq.request else {
            return None;
        };
        let query = element("query").ns(namespace);
        let node = iq.stanza.payload_attribute("node");
        let answer = match (iq.target, namespace, node) {
            (Target::Other(_), ..) => return None,
            // Clients know only this node, from the features of their streams (XEP-0115, 6.2).
            (Target::Server, ns::DISCO_INFO, Some(node))
                if node != format!("{}#{}", ns::SOFTWARE, cx.capabilities(iq.domain)) =>
            {
                return iq.not_found();
            }
            (Target::Server, ns::DISCO_INFO, node) => {
                describe_server(cx, iq.domain, query.attr_if("node", node))
            }
            (.., Some(_)) if cx.level() >= Level::DEVICES => return iq.not_found(),
            (Target::Server, ..) => {
                // A request to a bridge without a session could only be answered by an error.
                let bridges = cx.bridges().filter(|(_, it)| it.session.is_some());
                let added = cx.describe(Entity::Server(iq.domain)).items;
                let services = cx
                    .services()
                    .filter(|it| !super::erasure::is_suspended(cx, it));
                let is_below = |it: &&str| cx.domain_above(it) == iq.domain;
                let is_local = !cx.is_route(iq.sender);
                query.children(
                    services
                        .filter(is_below)
                        .chain(added.iter().map(String::as_str))
                        .chain(bridges.map(|(domain, _)| domain).filter(is_below))
                        .filter(|it| is_local || super::federation::policy(cx, it).is_some())
                        .take(MAX_ITEMS)
                        .map(|jid| element("item").attr("jid", jid).empty()),
                )
            }
            (Target::Own(user), ns::DISCO_INFO, _) => {
                let kind = if cx.is_temporary(iq.sender) {
                    "anonymous"
                } else {
                    "registered"
                };
                // Clients trust a stanza id only if the JID that gave it announces them (XEP-0359).
                let ids = (cx.level() >= Level::CONFORMANCE).then_some(ns::STANZA_ID);
                let items = (cx.level() >= Level::DISCOVERY_FEATURES).then_some(ns::DISCO_ITEMS);
                let is_shown = |it: &&str| !cx.holds(Fact::HiddenFeature(iq.sender, it));
                query.children([
                    identity("account", kind, None),
                    identities(&cx.describe(Entity::User(user))),
                    features([ns::DISCO_INFO].into_iter().chain(items).chain(ids)),
                    features(cx.features(Entity::User(user)).into_iter().filter(is_shown)),
                ])
            }
            (Target::Own(_), ..) => query.empty(),
        };
        iq.result(&answer)
    }
}

impl Router {
    /// The verification string for a domain's answer in service discovery (XEP-0115, 5.1).
    pub fn capabilities(&self, domain: &str) -> String {
        let mut info = self.describe(Entity::Server(domain));
        info.identities.push(("server", "im", Some(NAME.into())));
        info.identities.sort();
        let identities = info.identities.iter().flat_map(|(category, kind, name)| {
            let name = name.as_deref().unwrap_or_default();
            [*category, "/", kind, "//", name, "<"]
        });
        let mut forms: Vec<String> = info.forms.iter().map(DataForm::verification).collect();
        forms.sort();
        let text = format!(
            "{}{}<{}",
            identities.collect::<String>(),
            announced(self, domain).join("<"),
            forms.concat()
        );
        BASE64_STANDARD.encode(digest(&SHA1_FOR_LEGACY_USE_ONLY, text.as_bytes()))
    }
}

/// One element for each feature.
pub(super) fn features<'a>(names: impl IntoIterator<Item = &'a str>) -> Xml {
    names
        .into_iter()
        .map(|name| element("feature").attr("var", name).empty())
        .collect()
}

pub(super) fn identity(category: &str, kind: &str, name: Option<&str>) -> Xml {
    let start = element("identity").attr("category", category);
    start.attr("type", kind).attr_if("name", name).empty()
}

fn identities(info: &Info) -> Xml {
    let all = info.identities.iter();
    all.map(|(category, kind, name)| identity(category, kind, name.as_deref()))
        .collect()
}

fn describe_server(router: &Router, domain: &str, query: Element<'_>) -> Xml {
    let info = router.describe(Entity::Server(domain));
    query.children([
        identity("server", "im", Some(NAME)),
        identities(&info),
        features(announced(router, domain)),
        info.forms.iter().map(DataForm::xml).collect(),
    ])
}

/// The features of all modules, sorted by their bytes.
fn announced(router: &Router, domain: &str) -> Vec<&'static str> {
    let modules = super::descriptions().filter(|it| it.since <= router.level());
    let mut features: Vec<&str> = modules.flat_map(|it| it.features).copied().collect();
    features.extend(router.features(Entity::Server(domain)));
    features.extend((router.level() >= Level::DISCOVERY_FEATURES).then_some(ns::CAPABILITIES));
    features.sort_unstable();
    features
}
