//! Says who has lost or kept a room because of a command.
//!
//! It compares the node's answers before and after the command, so it needs no copy of the rules.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use xmpp_node_api::admin::{
    AccessReason, AffiliationName, Affiliations, RoomAccess, RoomChanged, RoomSettings, Search,
    call,
};
use xmpp_node_client::admin::{AdminClient, ClientError};
use xmpp_node_client::progress::say;

use crate::terminal::inline;

/// The access that a command may end, as it was before the command.
#[derive(Default)]
pub(crate) struct Watch {
    queries: Vec<call::ListAccess>,
    before: Vec<RoomAccess>,
}

impl Watch {
    /// Watches the users of all rooms, up to [`WATCHED_ROOMS`].
    pub(crate) async fn all_rooms(client: &AdminClient) -> Self {
        let mut watch = Self::default();
        let search = Search {
            limit: Some(WATCHED_ROOMS),
            ..Search::default()
        };
        let Ok(page) = client.request(call::FindRooms(search)).await else {
            return watch;
        };

        if page.next.is_some() {
            say(
                "Note: there are too many rooms to name those who lose one; see `xmpp user show`\n",
            );
            return watch;
        }
        for room in &page.rooms.rooms {
            watch.add(client, None, Some(&room.jid)).await;
        }
        watch
    }

    /// Adds the rooms of a user, the users of a room, or one user's access to one room.
    pub(crate) async fn add(
        &mut self,
        client: &AdminClient,
        user: Option<&str>,
        room: Option<&str>,
    ) {
        let query = query(user, room);
        // The command itself reports a wrong name, and also works with nodes that lack the request.
        if let Ok(found) = list(client, query.clone()).await {
            self.before.extend(found);
            self.queries.push(query);
        }
    }

    /// Reports on standard error who has lost a room, and who keeps one that the command
    /// `was_to_end`.
    pub(crate) async fn report(
        self,
        client: &AdminClient,
        was_to_end: impl Fn(&RoomAccess) -> bool,
    ) {
        let mut after = Vec::new();
        for query in self.queries {
            match list(client, query).await {
                Ok(found) => after.extend(found),
                Err(error) => {
                    let error = inline(&error.to_string());
                    say(format_args!(
                        "Note: cannot tell who has lost or kept rooms: {error}\n"
                    ));
                    return;
                }
            }
        }
        say(differences(&self.before, &after, was_to_end));
    }
}

/// Watches `xmpp room set`.
pub(crate) struct RoomWatch {
    watch: Watch,
    /// The addresses and domains that are banned or lose their affiliation.
    removed: Vec<String>,
}

impl RoomWatch {
    pub(crate) async fn begin(
        client: &AdminClient,
        room: &str,
        settings: &RoomSettings,
        affiliations: &Affiliations,
    ) -> Self {
        let removed: Vec<String> = affiliations
            .iter()
            .filter(|(_, it)| matches!(it, AffiliationName::None | AffiliationName::Outcast))
            .map(|(address, _)| address.to_lowercase())
            .collect();

        let mut watch = Watch::default();
        if settings.members_only == Some(true) || removed.iter().any(|it| !it.contains('@')) {
            watch.add(client, None, Some(room)).await;
        } else {
            for user in &removed {
                watch.add(client, Some(user), Some(room)).await;
            }
        }
        Self { watch, removed }
    }

    pub(crate) async fn report(self, client: &AdminClient) {
        let Self { watch, removed } = self;
        let is_named = |access: &RoomAccess| {
            removed
                .iter()
                .any(|it| *it == access.user || it == domain_of(&access.user))
        };
        watch.report(client, is_named).await;
    }
}

/// Warns of the effects of a change of a room. Each warning begins with `prefix`.
pub(crate) fn warn_of_effects(prefix: &str, effects: &RoomChanged) {
    for (what, fix) in effects.warnings() {
        say(format_args!(
            "Warning: {}{}\nFix: {fix}\n",
            inline(prefix),
            inline(&what)
        ));
    }
}

/// The rooms that a user can read.
pub(crate) async fn rooms_of(
    client: &AdminClient,
    user: &str,
) -> Result<Vec<RoomAccess>, ClientError> {
    list(client, query(Some(user), None)).await
}

/// The domain of a bare address, which may be just a domain.
pub(crate) fn domain_of(address: &str) -> &str {
    address.rsplit('@').next().unwrap_or(address)
}

/// The first names of a list, and the number of the others.
pub(crate) fn abridged<'a>(names: impl IntoIterator<Item = &'a str>) -> String {
    let mut names = names.into_iter();
    let first: Vec<&str> = names.by_ref().take(SHOWN).collect();
    let first = inline(&first.join(", "));

    match names.count() {
        0 => first,
        more => format!("{first} and {more} more"),
    }
}

fn query(user: Option<&str>, room: Option<&str>) -> call::ListAccess {
    call::ListAccess {
        user: user.map(str::to_owned),
        room: room.map(str::to_owned),
        after: None,
    }
}

async fn list(
    client: &AdminClient,
    mut query: call::ListAccess,
) -> Result<Vec<RoomAccess>, ClientError> {
    let mut all = Vec::new();
    loop {
        let page = client.request(query.clone()).await?;
        all.extend(page.access);
        query.after = page.next;
        if query.after.is_none() {
            return Ok(all);
        }
    }
}

fn differences(
    before: &[RoomAccess],
    after: &[RoomAccess],
    was_to_end: impl Fn(&RoomAccess) -> bool,
) -> String {
    let after: BTreeMap<_, _> = after.iter().map(|it| ((&it.room, &it.user), it)).collect();
    let mut lost: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    let mut kept: BTreeMap<(&str, String), BTreeSet<&str>> = BTreeMap::new();
    let mut fixes = BTreeSet::new();
    for old in before {
        match after.get(&(&old.room, &old.user)) {
            None => {
                lost.entry(&old.room).or_default().insert(&old.user);
            }
            Some(new) if was_to_end(old) => {
                let key = (old.room.as_str(), new.described());
                kept.entry(key).or_default().insert(&old.user);
                fixes.insert(fix(new));
            }
            Some(_) => {}
        }
    }

    let mut text = String::new();
    for (room, users) in lost {
        let _ = writeln!(
            text,
            "Note: {} can no longer read {}",
            abridged(users),
            inline(room)
        );
    }
    for ((room, reasons), users) in kept {
        let _ = writeln!(
            text,
            "Warning: {} can still read {}: {}",
            abridged(users),
            inline(room),
            inline(&reasons)
        );
    }
    for fix in fixes {
        let _ = writeln!(text, "Fix: if you do not want that, {fix}");
    }
    text
}

fn fix(access: &RoomAccess) -> &'static str {
    match access.reasons[..] {
        [AccessReason::ServiceOwner, ..] => "change the owners of the room service",
        [AccessReason::Owner | AccessReason::Admin | AccessReason::Member]
            if access.groups.is_empty() =>
        {
            "run `xmpp room set ROOM --unaffiliate ADDRESS`"
        }
        _ => "end each reason, or ban the user with `xmpp room set ROOM --outcast ADDRESS`",
    }
}

/// The number of names in one line.
const SHOWN: usize = 20;
/// Each room can take a pass over all users.
const WATCHED_ROOMS: u32 = 100;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_who_lose_a_room_are_named_and_those_who_keep_it_against_the_intent() {
        let before = ["ann", "bob", "cyd", "cyd"].map(|user| RoomAccess {
            user: user.to_owned(),
            room: "deals".to_owned(),
            reasons: vec![AccessReason::Admin],
            ..RoomAccess::default()
        });

        assert_eq!(differences(&before, &before, |_| false), "");
        assert_eq!(
            differences(&before, &before[..2], |it| it.user == "bob"),
            "Note: cyd can no longer read deals\n\
             Warning: bob can still read deals: admin\n\
             Fix: if you do not want that, run `xmpp room set ROOM --unaffiliate ADDRESS`\n"
        );
        assert!(abridged(["a"; SHOWN + 2]).ends_with("a, a and 2 more"));
    }
}
