//! Finds the addresses in a record whose domains must be reachable: those of contacts, bookmarked
//! rooms and room members.

use xmpp_node_api::admin::AffiliationName;
use xmpp_node_api::admin::transfer::RecordData;

use crate::xml::Element;

/// What bookmarks are called in the result of [`peers`].
const BOOKMARKS: &str = "bookmarks";
const LEGACY_BOOKMARKS: &str = "storage:bookmarks";

/// What a record has addresses of, and these addresses. The names are JSON keys of the import
/// report.
pub fn peers(data: &RecordData) -> (&'static str, Vec<String>) {
    match data {
        RecordData::Contacts(all) => {
            let listed = all.iter().filter(|it| !it.unlisted);
            ("contacts", listed.map(|it| it.jid.clone()).collect())
        }
        RecordData::Room(room) => {
            let members = room
                .affiliations
                .iter()
                .filter(|it| *it.1 != AffiliationName::Outcast);
            ("room members", members.map(|it| it.0.clone()).collect())
        }
        RecordData::Private(text) if text.contains(LEGACY_BOOKMARKS) => {
            (BOOKMARKS, bookmarked(text))
        }
        RecordData::Node(node) if node.roles.is_some() => {
            ("pubsub subscribers", node.subscribers.clone())
        }
        RecordData::Node(node) if node.name == LEGACY_BOOKMARKS => (
            BOOKMARKS,
            node.items
                .iter()
                .flat_map(|it| bookmarked(&it.payload))
                .collect(),
        ),
        RecordData::Node(node) if node.name == "urn:xmpp:bookmarks:1" => (
            BOOKMARKS,
            node.items.iter().map(|it| it.id.clone()).collect(),
        ),
        _ => ("", Vec::new()),
    }
}

fn bookmarked(storage: &str) -> Vec<String> {
    let Ok(storage) = Element::parse(storage) else {
        return Vec::new();
    };
    let rooms = storage
        .named("conference")
        .filter_map(|it| it.attribute("jid"));
    rooms.map(str::to_owned).collect()
}
