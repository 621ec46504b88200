//! What a service says of itself and of its nodes (XEP-0060, 5).
//!
//! Only those who may read a node see it in the list, and get its metadata.

use jiff::Timestamp;

use super::{Affiliation, Node, NodeId, Request, access, existing, nodes};
use crate::data_form::{DataForm, Field};
use crate::modules::disco::{features, identity};
use crate::modules::pep::paging::page_of;
use crate::modules::pep::{PUBSUB, PepError};
use crate::ns;
use crate::router::Router;
use crate::xml::{Xml, element};

pub(super) fn describe(
    router: &Router,
    request: &Request<'_>,
    namespace: &str,
) -> Result<Xml, PepError> {
    let service = request.service;
    let reader = request.from.as_str();
    let name = request.payload.value("node").filter(|it| !it.is_empty());
    let id = name.as_deref().map(|name| NodeId { service, name });
    let set = request
        .payload
        .children()
        .find(|it| it.is("set", ns::RESULT_SET));
    let item = || element("item").attr("jid", service);

    let content = match (namespace, id) {
        (ns::DISCO_INFO, None) => {
            let own = FEATURES.iter().map(|it| format!("{PUBSUB}#{it}"));
            let own: Vec<String> = own.collect();
            identity("pubsub", "service", Some("Publish-subscribe"))
                + features([ns::DISCO_INFO, ns::DISCO_ITEMS, ns::RESULT_SET, PUBSUB])
                + features(own.iter().map(String::as_str))
        }
        // Clients ask for the type of a node before they publish to it.
        (ns::DISCO_INFO, Some(id)) => {
            let node = existing(router, id)?;
            let form = access::may_read(router, node, reader).then(|| metadata(node));
            identity("pubsub", "leaf", None)
                + features([ns::DISCO_INFO, PUBSUB])
                + form.unwrap_or_default()
        }
        (_, Some(id)) => {
            let items = access::readable(router, id, reader)?.items();
            let ids: Vec<&str> = items.iter().map(|it| it.id.as_str()).collect();
            let (page, set) = page_of(&ids, set.as_ref(), |it| *it, |it| it.len())?;
            let listed = page.iter().map(|it| item().attr("name", it).empty());
            listed.chain([set]).collect()
        }
        (_, None) => {
            let all = nodes(router, service).filter(|it| access::admits(it.1, reader));
            let all: Vec<_> = all.collect();
            let (page, set) = page_of(
                &all,
                set.as_ref(),
                |it| it.0.name,
                |it| it.0.name.len() + it.1.config().title.len(),
            )?;
            let listed = page.iter().map(|(id, node)| {
                let title = Some(&node.config().title).filter(|it| !it.is_empty());
                item().attr("node", id.name).attr_if("name", title).empty()
            });
            listed.chain([set]).collect()
        }
    };

    let query = element("query").ns(namespace);
    Ok(query.attr_if("node", name).child(content))
}

fn metadata(node: &Node) -> Xml {
    let with = |wanted: Affiliation| {
        let all = node.affiliations().filter(move |it| it.1 == wanted);
        all.map(|(jid, _)| jid).take(MAX_NAMED_JIDS)
    };
    let creator = Some(node.creator()).filter(|it| !it.is_empty());
    let created = Timestamp::from_millisecond(node.created().cast_signed()).unwrap_or_default();

    let fields = [
        Field::new("pubsub#creator", "jid-single", "Creator").values(creator),
        Field::new("pubsub#creation_date", "text-single", "Created").value(format!("{created:.3}")),
        Field::new("pubsub#owner", "jid-multi", "Owners").values(with(Affiliation::Owner)),
        Field::new("pubsub#publisher", "jid-multi", "Publishers")
            .values(with(Affiliation::Publisher)),
        Field::new("pubsub#num_subscribers", "text-single", "Subscribers")
            .value(node.subscriber_count()),
    ];
    DataForm::result(METADATA)
        .with(node.config().metadata())
        .with(fields)
        .xml()
}

const METADATA: &str = "http://jabber.org/protocol/pubsub#meta-data";
/// The most owners, and the most publishers, in the metadata.
const MAX_NAMED_JIDS: usize = 100;
const FEATURES: &[&str] = &[
    "access-open",
    "access-whitelist",
    "config-node",
    "config-node-max",
    "create-and-configure",
    "create-nodes",
    "delete-items",
    "delete-nodes",
    "instant-nodes",
    "item-ids",
    "last-published",
    "manage-subscriptions",
    "member-affiliation",
    "meta-data",
    "modify-affiliations",
    "multi-items",
    "outcast-affiliation",
    "persistent-items",
    "publish",
    "publish-options",
    "publisher-affiliation",
    "purge-nodes",
    "retract-items",
    "retrieve-affiliations",
    "retrieve-default",
    "retrieve-items",
    "retrieve-subscriptions",
    "rsm",
    "subscribe",
    "subscription-notifications",
];
