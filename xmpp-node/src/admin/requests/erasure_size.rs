//! The request `measure_erasure`. Any member fulfils it.
//!
//! The state knows users, rooms and the bytes of files. The store counts archived messages, one
//! archive at a time so that clients keep a thread for their queries, and for at most
//! [`COUNT_TIMEOUT`]. The same time covers the [`files`] that go with those messages.

mod files;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::time::{Instant, timeout_at};
use xmpp_core::jid::{BareJid, Jid};
use xmpp_core::modules::erasure::Target;
use xmpp_core::modules::offline::Backlog;
use xmpp_core::modules::store::{self, Collection, Content, Query};
use xmpp_core::modules::{archive, references, retention, transfer, upload};
use xmpp_core::router::{Level, Router};
use xmpp_node_api::admin::{AdminError, ErasedAuthor, ErasureScope, ErasureSize};
use xmpp_rules::file_retention;

use self::files::Ended;
use super::deletion::messages::deleted_copies;
use super::deletion::stored_offline_messages;
use super::erasure::resolve_targets;
use super::personal_data::messages::visit_room_messages;
use super::state::Reader;
use crate::store::Store;
use xmpp_core::modules::archive::FoundMessage;

const COUNT_TIMEOUT: Duration = Duration::from_secs(10);
/// A day in milliseconds.
const DAY: u64 = 86_400_000;

pub(super) async fn measure_erasure(
    state: &Reader,
    store: &Store,
    scope: &ErasureScope,
) -> Result<ErasureSize, AdminError> {
    let targets = resolve_targets(state, &scope.targets)?
        .into_iter()
        .collect();
    let now = state.now();
    let (mut size, mut ended, erased) = survey(&state.router(), &targets, &scope.rooms, now);
    let (keys, cursor) = {
        let router = state.router();
        (
            upload::uploads(&router).keys(),
            store::journal(&router).last(),
        )
    };
    let archives = ended.archives.clone();
    let mut add = |message: FoundMessage| {
        let files = keys
            .unwrap_or_default()
            .files_of_message(message.xml().as_bytes());
        if let Some((archive, row, _)) = message.stored.row.filter(|_| !files.is_empty()) {
            ended.rows.insert((archive, row));
        }
        ended.files.extend(files);
    };

    if let Some(message) = &scope.message {
        let copies = deleted_copies(state, store, message).await?;
        size.messages += copies.len() as u64;
        copies.into_iter().for_each(&mut add);
    }
    let deadline = Instant::now() + COUNT_TIMEOUT;
    if let Some(ErasedAuthor { name, former }) = &scope.author {
        let count = size.room_messages.insert(0);
        let visiting = visit_room_messages(state, store, (name, *former), |message| {
            *count += 1;
            add(message);
        });
        match timeout_at(deadline, visiting).await {
            Ok(visited) => visited?,
            Err(_) => size.incomplete = true,
        }
    }

    let counting = async {
        for (collection, last) in archives {
            let query = Query {
                times: 0..=last,
                limit: 0,
                ..Query::of(collection)
            };
            size.messages += store.query(cursor, query).await.ok()?.count?;
        }
        size.waiting += count_expiring(state, store, &targets).await?;

        let is_counted = |file| {
            erased.collections.iter().any(|it| upload::is_in(file, *it))
                || erased
                    .days
                    .is_some_and(|it| upload::is_beyond(file, it, now))
        };
        let bytes = &mut size.file_bytes;
        match keys {
            Some(_) => ended.add_bytes(state, store, is_counted, bytes).await.ok(),
            None => Some(()),
        }
    };
    let is_counted = timeout_at(deadline, counting).await == Ok(Some(()));

    let router = state.router();
    let files = upload::uploads(&router);
    size.incomplete |= !is_counted;
    size.deletions_wait =
        size.file_bytes > 0 && files.bucket().is_some() && files.held_deletions().is_some();
    Ok(size)
}

/// The files that are erased whatever messages name them.
struct ErasedFiles {
    /// The collections of erased users.
    collections: Vec<Collection>,
    /// The retention beyond which all files go.
    days: Option<u32>,
}

/// The offline messages that these targets would let expire; `None` if the store fails.
async fn count_expiring(state: &Reader, store: &Store, targets: &BTreeSet<Target>) -> Option<u64> {
    let (time, users, mut count) = {
        let router = state.router();
        let Some(days) = queued_days(&router, targets) else {
            return Some(0);
        };

        let time = state.now();
        let time = time.saturating_sub(u64::from(days) * DAY);
        // All messages of an erased user are counted already.
        let waiting = || {
            let all = router.users_after("");
            all.filter(|(jid, it)| it.offline_messages() > 0 && !erases(&router, targets, *jid))
        };
        let in_memory = waiting().flat_map(|(_, it)| it.offline.items());
        let count = in_memory.filter(|it| it.stamp < time).count();
        let users: Vec<Jid> = waiting().map(|(jid, _)| jid.to_jid()).collect();
        (time, users, count)
    };

    for user in users {
        let (_, rows) = stored_offline_messages(state, store, &user).await.ok()?;
        let stored = rows.iter().filter_map(Backlog::item);
        count += stored.filter(|it| it.stamp < time).count();
    }
    Some(count as u64)
}

/// Whether these targets erase a user. The first domain never loses its users.
fn erases(router: &Router, targets: &BTreeSet<Target>, user: BareJid<'_>) -> bool {
    let domain = user.domain();
    targets.contains(&Target::User(user.to_jid()))
        || (domain != router.domain() && targets.contains(&Target::Domain(domain.to_owned())))
}

/// The retention of offline messages, if these targets shorten it.
fn queued_days(router: &Router, targets: &BTreeSet<Target>) -> Option<u32> {
    let shorter = targets.iter().find_map(|it| match it {
        Target::Retention(Content::Messages, days) => Some(*days),
        _ => None,
    });
    match targets.contains(&Target::QueuedMessages) {
        true => shorter
            .into_iter()
            .chain(archive::settings(router).days)
            .min(),
        false => shorter.filter(|_| {
            retention::ends_queued(router)
                .unwrap_or_else(|| router.level() >= Level::COMPLETE_ERASURE)
        }),
    }
}

/// The amounts that the state knows, and what the store must count.
fn survey(
    router: &Router,
    targets: &BTreeSet<Target>,
    single_rooms: &[String],
    now: u64,
) -> (ErasureSize, Ended, ErasedFiles) {
    let mut single_users = Vec::new();
    let mut domains = BTreeSet::new();
    let mut services = BTreeSet::new();
    let mut archive_days = None;
    let mut file_days = None;
    let mut room_days = BTreeMap::new();
    // The shortest retention comes last, and replaces longer ones.
    for target in targets.iter().rev() {
        match target {
            // The first domain never loses its users.
            Target::Domain(name) if name == router.domain() => {}
            Target::Domain(name) => domains.extend([name.as_str()]),
            Target::RoomService(domain) => services.extend([domain.as_str()]),
            Target::Retention(Content::Files, days) => file_days = Some(*days),
            Target::Retention(_, days) => archive_days = Some(*days),
            Target::RoomRetention(room, days) => room_days.extend([(room.as_str(), *days)]),
            Target::User(user) => single_users.extend(user.entity()),
            Target::QueuedMessages | Target::RoomFiles | Target::LeftFiles => {}
        }
    }
    let of_tenants = domains.iter().flat_map(|it| router.rooms_ending_with(it));
    let single_rooms: BTreeSet<String> = single_rooms
        .iter()
        .filter_map(|name| Some(router.room_jid(name)?.to_string()))
        .chain(of_tenants.map(|it| it.to_string()))
        .collect();
    let last_expired = |owner: BareJid<'_>| {
        let own = room_days.get(owner.as_str()).copied();
        let days = own.into_iter().chain(archive_days).min()?;
        Some(store::first_kept(router, now, u64::from(days) * DAY + 1))
    };

    let mut size = ErasureSize::default();
    let mut archives = BTreeMap::new();
    let mut erased_users = Vec::new();
    let mut add_archive = |owner: BareJid<'_>, is_erased: bool| {
        let last = is_erased
            .then_some(u64::MAX)
            .or_else(|| last_expired(owner));
        archives.extend(last.and_then(|last| Some((transfer::archive_of(router, owner)?, last))));
    };

    let users: Vec<_> = if archive_days.is_some() || !domains.is_empty() {
        router.users_after("").collect()
    } else {
        let named = single_users.into_iter();
        named
            .filter_map(|it| Some((it, router.user(it.as_str())?)))
            .collect()
    };
    for (jid, user) in users.into_iter().filter(|(_, it)| !it.is_temporary()) {
        let is_erased = erases(router, targets, jid);
        if is_erased {
            size.users += 1;
            size.waiting += user.offline_messages();
            erased_users.push(jid);
        }
        add_archive(jid, is_erased);
    }

    let rooms: BTreeSet<&str> = if archive_days.is_some() || !services.is_empty() {
        router.rooms_after("").map(|(it, _)| it.as_str()).collect()
    } else {
        let named = single_rooms.iter().map(String::as_str);
        let named = named.chain(room_days.keys().copied());
        named.filter(|it| router.room(it).is_some()).collect()
    };
    let mut erased_rooms = BTreeSet::new();
    for jid in rooms.into_iter().filter_map(BareJid::of) {
        let service = router.room_service_at(jid.domain());
        let is_erased = single_rooms.contains(jid.as_str())
            || services.contains(service.map_or_else(|| jid.domain(), |it| &it.domain));
        erased_rooms.extend(is_erased.then(|| jid.as_str().to_owned()));
        add_archive(jid, is_erased);
    }

    size.rooms = erased_rooms.len() as u64;

    let mut ended = Ended {
        archives,
        rooms: erased_rooms,
        ..Ended::default()
    };
    if archive_days.is_some() && upload::uploads(router).follows_archive() {
        match router.level() >= Level::REFERENCES {
            true => ended.aged_before = references::aged_before(router, archive_days, now),
            false => {
                file_days = file_days.or_else(|| Some(file_retention::following(archive_days)))
            }
        }
    }

    let collections = erased_users
        .iter()
        .filter_map(|it| upload::collection_of(router, *it));
    let erased = ErasedFiles {
        collections: collections.collect(),
        days: file_days,
    };
    size.file_bytes = upload::erased_bytes(router, erased_users.into_iter(), file_days, now);
    if targets.contains(&Target::LeftFiles) {
        size.file_bytes += references::left_behind(router).bytes;
    }
    (size, ended, erased)
}
