//! What `xmpp pubsub` prints. Names and titles come from users, so each line is escaped.

use xmpp_node_api::admin::{PubsubNode, PubsubNodeDetails};

use crate::terminal::inline;

pub(super) fn table(all: &[PubsubNode]) -> String {
    if all.is_empty() {
        return "No publish-subscribe node exists in this domain\n".to_owned();
    }

    let heading = ["NODE", "ACCESS", "ITEMS", "SUBSCRIBERS", "TITLE"].map(str::to_owned);
    let rows = all.iter().map(|it| {
        let setting = |key: &str| it.settings.get(key).cloned().unwrap_or_default();
        [
            spelled(&it.node),
            setting("access_model"),
            it.items.to_string(),
            it.subscribers.to_string(),
            setting("title"),
        ]
    });

    let longest = all.iter().map(|it| it.node.chars().count()).max();
    let width = longest.unwrap_or_default().clamp(4, 40);
    let line = |[node, access, items, subscribers, title]: [String; 5]| {
        let line = format!("{node:<width$}  {access:<9}  {items:>5}  {subscribers:>11}  {title}");
        inline(line.trim_end()) + "\n"
    };
    [heading].into_iter().chain(rows).map(line).collect()
}

pub(super) fn details(details: &PubsubNodeDetails) -> String {
    let it = &details.summary;
    let mut rows = vec![
        ("Node", spelled(&it.node)),
        ("Service", it.service.clone()),
        ("Items", it.items.to_string()),
    ];

    rows.extend(details.creator.clone().map(|it| ("Creator", it)));

    let settings = it.settings.iter().filter(|it| !it.1.is_empty());
    rows.extend(settings.map(|(key, value)| ("Setting", format!("{key}={value}"))));

    let affiliations = details.affiliations.iter();
    rows.extend(affiliations.map(|(jid, name)| ("Affiliation", format!("{jid} ({name})"))));
    rows.extend(
        details
            .subscriptions
            .iter()
            .map(|it| ("Subscriber", it.clone())),
    );

    let excluded = details.excluded.iter();
    rows.extend(excluded.map(|jid| ("Excluded", format!("{jid} (by a closed domain)"))));

    let dropped = details.dropped.iter();
    rows.extend(dropped.map(|(jid, count)| ("Dropped", format!("{count} for {jid} (queue full)"))));

    let line = |(label, value): &(&str, String)| format!("{label:<11}: {}\n", inline(value));
    rows.iter().map(line).collect()
}

/// A name with escapes for what a terminal would hide, so that an administrator can type it.
fn spelled(name: &str) -> String {
    match inline(name) == name && name.trim() == name {
        true => name.to_owned(),
        false => format!("{name:?}"),
    }
}
