//! The request `export`. Any member fulfils it.
//!
//! A page ends after [`PAGE_BYTES`] of texts. Its `next` is the number of records that were given,
//! or the id of the last row of the archive.

mod pubsub;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use secrecy::ExposeSecret as _;
use xmpp_base::system::spawn_blocking;
use xmpp_core::jid::{BareJid, Jid};
use xmpp_core::modules::applications::Application;
use xmpp_core::modules::archive::{self, FoundMessage};
use xmpp_core::modules::store::{self, Collection, Failure, Query, Row, RowId};
use xmpp_core::modules::transfer::{self, Part, StoredRows, Text};
use xmpp_core::modules::{accounts, shared_roster};
use xmpp_core::router::Router;
use xmpp_core::scram::{Credentials, Hash};
use xmpp_node_api::admin::transfer::{self as api, Exported, Record, RecordData};
use xmpp_node_api::admin::{AdminError, ErrorCode, Secret};
use xmpp_transfer::{export, lifecycle, rooms};

use self::pubsub::export_service;
use super::rooms::normalised;
use super::state::Reader;
use crate::node::messages::authors;
use crate::store::Store;

pub(super) const PAGE_BYTES: usize = 512 << 10;

pub(super) async fn export(
    state: &Reader,
    store: &Store,
    owner: &str,
    after: Option<&str>,
    caller: Option<&Application>,
) -> Result<Exported, AdminError> {
    let jid: Jid = normalised("owner", owner)?;
    let unknown = || {
        AdminError::new(
            ErrorCode::UnknownUser,
            format!("owner: there is no user or room {jid}"),
        )
        .with_fix("specify a complete address from `xmpp user list` or `xmpp room list`")
    };
    let Some(owner) = jid.entity() else {
        return export_service(state, store, jid.as_str(), after)
            .await?
            .ok_or_else(unknown);
    };
    let (row, given) = match after.map(|it| (it.parse::<RowId>(), it.parse::<usize>())) {
        None => (None, 0),
        Some((Ok(row), _)) => (Some(row), usize::MAX),
        Some((_, Ok(given))) => (None, given),
        Some(_) => return Err(invalid_page()),
    };
    let parts = match row {
        Some(_) => Vec::new(),
        None => exported_parts(state, store, owner)
            .await?
            .ok_or_else(unknown)?,
    };
    let (user, collection, cursor) = {
        let router = state.router();
        let mut user = user_data(state, &router, owner).filter(|_| after.is_none());
        if let Some(user) = user.as_mut().filter(|_| caller.is_some()) {
            (user.scram_sha_1, user.scram_sha_256) = (None, None);
        }
        (
            user,
            transfer::archive_of(&router, owner),
            store::journal(&router).last(),
        )
    };
    let record = |data| Record {
        owner: owner.to_string(),
        data,
    };
    let mut page = Exported {
        records: user.map(RecordData::User).map(record).into_iter().collect(),
        next: None,
    };
    let mut bytes = 0;
    for (at, part) in parts
        .into_iter()
        .flat_map(export::split)
        .enumerate()
        .skip(given)
    {
        if bytes >= PAGE_BYTES {
            page.next = Some(at.to_string());
            return Ok(page);
        }
        let mut data = record_data(store, part, cursor, &mut bytes).await?;
        if let Some(RecordData::Room(room)) = &mut data {
            let router = state.router();
            room.retention = lifecycle::of_room(&router, owner);
            if let Some(stored) = router.room(owner.as_str()) {
                rooms::show_switches(&mut room.settings, stored, router.level());
            }
        }
        page.records.extend(data.map(record));
    }
    if let Some(collection) = collection {
        let (rows, next) = rows_after(store, collection, row, cursor).await?;
        let rows = with_authors(state, &jid, rows).await?;
        let messages: Vec<_> = rows.iter().map(|it| export::archived(owner, it)).collect();
        page.records
            .extend((!messages.is_empty()).then(|| record(RecordData::Archive(messages))));
        page.next = next.map(|it| it.to_string());
    }
    Ok(page)
}

/// Adds the hidden authors to the rows of a room, as other servers store them. Their occupant
/// ids mean nothing to another cluster.
async fn with_authors(
    state: &Reader,
    owner: &Jid,
    mut rows: Vec<Row>,
) -> Result<Vec<Row>, AdminError> {
    if !state.router().is_service(owner.domain()) {
        return Ok(rows);
    }

    // Trying all users must not hold the lock of the router.
    let (router, owner) = (Router::clone(&state.router()), owner.clone());
    let named = spawn_blocking(move || {
        let hidden = rows.iter_mut().filter_map(|row| {
            let found = FoundMessage::of_row(Collection::default(), row)?;
            found
                .references()
                .real_jid
                .is_none()
                .then_some((row, found))
        });
        let (hidden, found): (Vec<_>, Vec<_>) = hidden.unzip();
        for (row, author) in hidden
            .into_iter()
            .zip(authors(&router, &owner, &found, usize::MAX))
        {
            author.inspect(|it| archive::name_author(row, it));
        }
        rows
    });
    named.await.map_err(AdminError::internal)
}

/// The parts of an owner; `None` if there is no such owner. It reads again if data has moved
/// from or to the store meanwhile.
async fn exported_parts(
    state: &Reader,
    store: &Store,
    owner: BareJid<'_>,
) -> Result<Option<Vec<Part<Text>>>, AdminError> {
    let mut read = Vec::new();
    let mut rows = StoredRows::default();
    loop {
        let cursor = {
            let router = state.router();
            let needed = transfer::stored(&router, owner);
            if needed == read {
                return Ok(transfer::export(&router, owner, &rows));
            }
            read = needed;
            store::journal(&router).last()
        };
        for (query, _) in read.clone() {
            let collection = query.collection;
            match store.query_all(cursor, query).await {
                Ok(all) => drop(rows.0.insert(collection, all)),
                Err(Failure::NotFound) => read.clear(),
                Err(Failure::Unavailable) => return Err(no_store()),
            }
        }
    }
}

fn user_data(state: &Reader, router: &Router, user: BareJid<'_>) -> Option<api::UserData> {
    let sealed = &router.user(user.as_str())?.credentials.sealed;
    let opened = state
        .sealing_key()
        .ok()
        .and_then(|key| key.open(user.as_str(), sealed).ok());
    let account = accounts::account(router, user.as_str())?;
    // The keys of a user of a directory are those of a password that no longer works.
    let credentials = opened
        .filter(|_| account.subject.is_none())
        .and_then(|it| Credentials::decode(it.expose_secret()));
    let keys = |hash| {
        let (salt, iterations, keys) = credentials
            .as_ref()
            .filter(|it| it.has(hash))?
            .of(hash)
            .expose();
        let [stored_key, server_key] = keys.map(|it| Secret::new(BASE64_STANDARD.encode(it)));
        Some(api::ScramKeys {
            iterations,
            salt: BASE64_STANDARD.encode(salt),
            stored_key,
            server_key,
        })
    };
    let membership = shared_roster::membership(router, user.as_str())
        .cloned()
        .unwrap_or_default();
    Some(api::UserData {
        scram_sha_1: keys(Hash::Sha1),
        scram_sha_256: keys(Hash::Sha256),
        password: None,
        disabled: account.disabled.is_some(),
        groups: membership.groups,
        display_name: membership.name,
        group_details: xmpp_transfer::groups::details(router, user),
        lifecycle: lifecycle::of_user(router, user),
    })
}

/// Converts a part, and adds the length of its texts to `bytes`. `None` if it has nothing, or
/// nothing any more.
async fn record_data(
    store: &Store,
    part: Part<Text>,
    cursor: u64,
    bytes: &mut usize,
) -> Result<Option<RecordData>, AdminError> {
    let mut texts = Vec::new();
    for text in export::texts(&part) {
        texts.push(read_text(store, text, cursor, bytes).await?);
    }
    if let Part::Waiting(all) = &part {
        *bytes += all.iter().map(|it| it.size() as usize).sum::<usize>();
    }
    if let Part::Node(node) = &part {
        let jids = node.subscribers.iter().chain(node.affiliations.keys());
        *bytes += jids.map(String::len).sum::<usize>();
    }
    Ok(export::record_data(part, texts))
}

/// `None` if its owner has replaced it meanwhile.
async fn read_text(
    store: &Store,
    text: Text,
    cursor: u64,
    bytes: &mut usize,
) -> Result<Option<String>, AdminError> {
    let text = match text {
        Text::Inline(text) => Some(text),
        Text::Stored(collection, id) => match store
            .query(
                cursor,
                Query {
                    ids: vec![id],
                    ..Query::of(collection)
                },
            )
            .await
        {
            Ok(page) => page
                .rows
                .first()
                .map(|it| String::from_utf8_lossy(&it.data.0).into_owned()),
            Err(Failure::NotFound) => None,
            Err(Failure::Unavailable) => return Err(no_store()),
        },
    };
    *bytes += text.as_ref().map_or(0, String::len);
    Ok(text)
}

/// The page after a row, which may have expired, and the id of its last row if more follow.
pub(super) async fn rows_after(
    store: &Store,
    collection: Collection,
    after: Option<RowId>,
    cursor: u64,
) -> Result<(Vec<Row>, Option<RowId>), AdminError> {
    let mut answer = store
        .query(
            cursor,
            Query {
                after: after.into_iter().collect(),
                ..Query::of(collection)
            },
        )
        .await;
    if let (Err(Failure::NotFound), Some(expired)) = (&answer, after) {
        answer = store
            .query(
                cursor,
                Query {
                    times: expired.time..=u64::MAX,
                    ..Query::of(collection)
                },
            )
            .await;
    }
    let page = answer.map_err(|_| no_store())?;
    let last = page.rows.last().filter(|_| !page.is_complete);
    let next = last.map(|it| it.id);
    Ok((page.rows, next))
}

pub(super) fn invalid_page() -> AdminError {
    AdminError::invalid("after: must be the `next` value of the previous page")
}

pub(super) fn no_store() -> AdminError {
    AdminError::new(
        ErrorCode::Unavailable,
        "owner: no message store is available",
    )
    .with_fix("check `xmpp store show`, and try again")
}
