//! The tiles at the top of the status page: what the cluster serves. Pure.

use bytesize::ByteSize;
use maud::{Html, html};
use xmpp_admin::text::age;
use xmpp_admin_pages::page::when;
use xmpp_base::system::HashSet;
use xmpp_core::router::Router;
use xmpp_node_api::status::NodeStatus;
use xmpp_node_api::time::Timestamp;

use super::status::{connected_bridges, grouped};

/// The figures that [`NodeStatus`] lacks.
#[derive(Default)]
pub(super) struct Figures {
    /// Users with at least one connected device, including anonymous users.
    online: u64,
    registered: u64,
    pub(super) own_backup: Option<Timestamp>,
}

impl Figures {
    pub(super) fn new(router: &Router, own_backup: Option<Timestamp>) -> Self {
        let clients = router
            .sessions()
            .filter(|(_, it)| it.attached.is_some() && it.name.local().is_some());
        let online: HashSet<&str> = clients.map(|(_, it)| it.name.bare_str()).collect();
        Self {
            online: online.len() as u64,
            registered: router.lasting_users() as u64,
            own_backup,
        }
    }
}

/// The most recent backup of this node or of a member that it can reach. After a failure, it is the
/// last one that was stored: a node may have sent a backup that never reached its destination.
pub(super) fn last_backup(status: &NodeStatus, own: Option<Timestamp>) -> Option<Timestamp> {
    if let Some(results) = status.backups.filter(|it| it.failed) {
        return results.last_success;
    }

    status
        .peers
        .iter()
        .filter_map(|it| it.health.as_ref()?.last_backup)
        .chain(own)
        .max()
}

/// Conferences, bridges and federation have a tile only in a cluster that is configured for them.
pub(super) fn part(status: &NodeStatus, figures: &Figures, now: Timestamp) -> Html {
    let (rooms, occupants) = status
        .web_apps
        .as_ref()
        .map_or((0, 0), |it| (it.rooms, it.occupants));
    let bridges = connected_bridges(status).map(|it| format!("{it} of {}", status.bridges.len()));
    let current = |number: u64| status.is_current().then(|| grouped(number));
    let stored = status
        .store
        .as_ref()
        .map(|it| ByteSize(it.bytes).to_string());
    let free = status.disk.as_ref().and_then(|it| it.free_bytes);
    let backup = last_backup(status, figures.own_backup);
    let backup_age = backup.map(|it| {
        let age = age(now.unix_ms().saturating_sub(it.unix_ms()) / 1000);
        format!("{} ago", age.split(',').next().unwrap_or_default())
    });
    // Only the member that made a backup knows of it.
    let all_have_reported = status.peers.iter().all(|it| it.health.is_some());
    let backup_age = backup_age.or_else(|| all_have_reported.then(|| "None".to_owned()));
    html! {
        dl.tiles id="overview" {
            (tile("Users online", "/users?only=online", current(figures.online).as_deref(), html! { (grouped(figures.registered)) " registered" }))
            (tile("Rooms", "/rooms", current(rooms).as_deref(), count(occupants, "occupant")))
            @if let Some(jitsi) = &status.jitsi {
                (tile("Conferences", "#jitsi", current(jitsi.conferences).as_deref(), count(jitsi.participants, "participant")))
            }
            @if !status.bridges.is_empty() {
                (tile("Bridges", "#bridges", bridges.as_deref(), html! { "connected" }))
            }
            @if let Some(federation) = &status.federation {
                (tile("Federation links", "/federation", current(federation.connected_links).as_deref(), html! { "connected, " (grouped(federation.failing_links)) " failing" }))
            }
            (tile("Storage", "/storage", stored.as_deref().or(Some("No message store")), html! { @if let Some(free) = free { (ByteSize(free)) " free on disk" } }))
            (tile("Last backup", "/backups", backup_age.as_deref(), backup.map(when).unwrap_or_default()))
        }
    }
}

/// Without a `value`, this node does not know the `detail` either.
fn tile(label: &str, link: &str, value: Option<&str>, detail: Html) -> Html {
    let detail = html! { @if value.is_some() { (detail) } };
    let value = value.unwrap_or("Unknown");
    html! { div { dt { (label) } dd { a href=(link) aria-label=(format!("{label}: {value}")) { (value) } } dd.sub { (detail) } } }
}

fn count(number: u64, noun: &str) -> Html {
    html! { (grouped(number)) " " (noun) @if number != 1 { "s" } }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::admin::test_control::status;

    #[test]
    fn the_last_backup_is_the_newest_of_any_member() {
        let at = |hours: u64| Timestamp::from_unix_ms(hours * 3_600_000);
        let mut status = status();
        let mut health = status.health();
        for (of_first, tile) in [(None, "Unknown"), (Some(health.clone()), "None")] {
            status.peers[0].health = of_first;
            status.peers[1].health = Some(health.clone());
            let page = part(&status, &Figures::default(), at(5)).into_string();
            assert!(page.contains(&format!("Last backup: {tile}")), "{page}");
        }
        health.last_backup = Some(at(3));
        status.peers[0].health = Some(health);
        let figures = Figures {
            own_backup: Some(at(1)),
            ..Figures::default()
        };
        let page = part(&status, &figures, at(5)).into_string();
        assert!(page.contains("Last backup: 2 hours ago"), "{page}");
    }
}
