//! The requests `find_messages` and `delete_message`.

use std::time::Duration;

use tokio::time::{Instant, sleep};
use xmpp_base::system::spawn_blocking;
use xmpp_core::jid::{BareJid, Jid};
use xmpp_core::modules::abuse::Object;
use xmpp_core::modules::applications::Application;
use xmpp_core::modules::archive::FoundMessage;
use xmpp_core::modules::store::{Collection, Query, RowId, era, journal};
use xmpp_core::modules::upload::uploads;
use xmpp_core::modules::{references, retention, retraction, transfer};
use xmpp_core::router::{Level, Router};
use xmpp_node_api::admin::{AdminError, ErasedMessage, ErrorCode, MessagePage, MessageSearch};
use xmpp_node_api::shell::word;
use xmpp_node_api::time::Timestamp;

use super::files::add_files;
use super::likeness::Likeness;
use super::{delete_found, normalised, not_found, stored_rows};
use crate::admin::requests::state::{Reader, Writer};
use crate::auth::domains::address;
use crate::node::messages::{authors, bare, peer, summaries};
use crate::store::Store;

const DEFAULT_LIMIT: u32 = 20;
/// The milliseconds by which the two copies of an imported message may be apart.
pub(in crate::admin::requests) const COPY_SKEW_MS: u64 = 2000;
/// The pages of an archive in which an administrator's search ignores accents. The index of words
/// does not.
const FOLDED_PAGES: usize = 80;
const REMAINS_TIMEOUT: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

pub(crate) async fn find_messages(
    state: &Reader,
    store: &Store,
    search: &MessageSearch,
    caller: Option<&Application>,
) -> Result<MessagePage, AdminError> {
    let is_lenient = caller.is_none();
    let (owner, found, more) = search_messages(state, store, search, is_lenient).await?;
    let mut messages = summaries(&state.router(), &owner, found.clone(), search.full);
    if caller.is_none() {
        add_files(state, store, &found, &mut messages).await?;
    }

    // Trying all users must not hold the lock of the router.
    let is_room = state.router().is_service(owner.domain());
    if is_room && messages.iter().any(|it| it.details.author.is_none()) {
        let router = Router::clone(&state.router());
        let all = spawn_blocking(move || authors(&router, &owner, &found, usize::MAX)).await;
        for (message, author) in messages.iter_mut().zip(all.unwrap_or_default()) {
            message.details.author = author;
        }
    }
    Ok(MessagePage { messages, more })
}

pub(crate) async fn delete_message(
    state: &Writer,
    store: &Store,
    owner: &str,
    id: &str,
    for_everyone: bool,
    caller: Option<&Application>,
) -> Result<(), AdminError> {
    if for_everyone {
        state.require_level(Level::ANNOUNCED_DELETIONS)?;

        // The named copy goes last, so that a request that has failed can be repeated.
        let (jid, message) = one_message(state, store, owner, id).await?;
        if let Some((other, id)) = other_copy(state, store, &jid, &message, caller).await? {
            match delete_copy(state, store, &other, &id, true).await {
                Err(error) if error.code != ErrorCode::NotFound => return Err(error),
                _ => {}
            }
        }
    }
    delete_copy(state, store, owner, id, for_everyone).await
}

/// The copies of a message that [`delete_message`] would delete, each in all its versions.
pub(crate) async fn deleted_copies(
    state: &Reader,
    store: &Store,
    wanted: &ErasedMessage,
) -> Result<Vec<FoundMessage>, AdminError> {
    let (jid, message) = one_message(state, store, &wanted.owner, &wanted.id).await?;
    let mut copies = Vec::new();
    if wanted.for_everyone
        && let Some((other, id)) = other_copy(state, store, &jid, &message, None).await?
    {
        let (other, copy) = one_message(state, store, &other, &id).await?;
        copies.extend(versions(state, store, &other, copy).await?);
    }
    copies.extend(versions(state, store, &jid, message).await?);
    Ok(copies)
}

async fn versions(
    state: &Reader,
    store: &Store,
    owner: &Jid,
    message: FoundMessage,
) -> Result<Vec<FoundMessage>, AdminError> {
    let search = owner
        .entity()
        .and_then(|it| retraction::Search::of_deleted(&state.router(), it, &message));
    let (Some(mut search), Some((archive, own, _))) = (search, message.stored.row.clone()) else {
        return Ok(vec![message]);
    };
    while let Some(query) = search.query().cloned() {
        search.read(&stored_rows(state, store, query).await?);
    }

    let others = search.versions().into_iter().filter(|it| it.id != own);
    let others = others.filter_map(|it| FoundMessage::of_row(archive, &it));
    Ok(others.chain([message]).collect())
}

async fn one_message(
    state: &Reader,
    store: &Store,
    owner: &str,
    id: &str,
) -> Result<(Jid, FoundMessage), AdminError> {
    let search = MessageSearch {
        owner: owner.to_owned(),
        id: Some(id.to_owned()),
        ..MessageSearch::default()
    };
    let (jid, mut found, _) = search_messages(state, store, &search, false).await?;
    Ok((jid, found.pop().ok_or_else(|| no_message("id", owner, id))?))
}

/// The owner and the id of the other party's copy, if the caller may delete that.
async fn other_copy(
    state: &Reader,
    store: &Store,
    owner: &Jid,
    message: &FoundMessage,
    caller: Option<&Application>,
) -> Result<Option<(String, String)>, AdminError> {
    let (other, archive) = {
        let router = state.router();
        let other = router.present_jid(bare(message.stored.peer()), message.time);
        let user = BareJid::of(other)
            .filter(|it| other != owner.bare_str() && !router.is_service(it.domain()))
            .filter(|user| caller.is_none_or(|it| it.covers(&router, user.domain())));
        (
            other.to_owned(),
            user.and_then(|it| transfer::archive_of(&router, it)),
        )
    };
    let Some(collection) = archive else {
        return Ok(None);
    };

    let query = Query {
        times: message.time.saturating_sub(COPY_SKEW_MS)..=message.time + COPY_SKEW_MS,
        ..Query::of(collection)
    };
    let ids = message.references();
    let is_copy = |it: &FoundMessage| {
        it.text == message.text && parties(it) == parties(message) && it.references() == ids
    };
    let (copies, _) = archived_messages(state, store, query, None, is_copy).await?;

    let nearest = copies
        .into_iter()
        .min_by_key(|it| it.time.abs_diff(message.time));
    Ok(nearest.map(|it| (other, it.stored.id)))
}

async fn delete_copy(
    state: &Writer,
    store: &Store,
    owner: &str,
    id: &str,
    announces: bool,
) -> Result<(), AdminError> {
    let find = || async {
        let (jid, message) = one_message(state, store, owner, id).await?;
        let keys = uploads(&state.router()).keys().unwrap_or_default();
        let has_files = !keys.files_of_message(message.xml().as_bytes()).is_empty();
        let object = Object::message(&state.router(), message);
        let object = if announces {
            object.announced()
        } else {
            object
        };
        Ok((jid, object, has_files))
    };
    let has_files = delete_found(state, store, find, no_message("id", owner, id)).await?;

    // The leader removes corrections and files. It continues after this wait if the store is
    // slow.
    let end = Instant::now() + REMAINS_TIMEOUT;
    while retraction::is_pending(&state.router(), id) && Instant::now() < end {
        sleep(POLL_INTERVAL).await;
    }
    let cursor = journal(&state.router()).last();
    let has_index = references::indexed_through(&state.router()).is_some();
    let is_waiting = || has_files && has_index && !references::is_settled(&state.router(), cursor);
    while is_waiting() && Instant::now() < end {
        sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

/// The owner, a page of the messages that fit, and whether there may be more. An unknown id is
/// an error.
async fn search_messages(
    state: &Reader,
    store: &Store,
    search: &MessageSearch,
    is_lenient: bool,
) -> Result<(Jid, Vec<FoundMessage>, bool), AdminError> {
    let jid = normalised("owner", &address(&search.owner, state.first_domain()))?;
    let (mut query, likeness, archive, mut history) = {
        let router = state.router();
        let is_room = router.room(jid.as_str()).is_some();
        let Some(owner) = jid
            .entity()
            .filter(|it| is_room || router.user(it.as_str()).is_some())
        else {
            return Err(not_found(
                format!("owner: there is no user or room {jid}"),
                "specify a complete address from `xmpp user list` or `xmpp room list`",
            ));
        };
        let query = query(&router, search, &jid, is_room)?.in_eras(era(&router));
        let likeness = is_lenient.then(|| Likeness::of(&router, search, owner));
        let likeness = likeness.flatten();
        let mut history = match &likeness {
            Some(it) => FoundMessage::in_history(&router, owner, &it.widened(&query)),
            None => FoundMessage::in_history(&router, owner, &query),
        };
        history.retain(|message| likeness.as_ref().is_none_or(|it| it.fits(message)));
        (
            query,
            likeness,
            transfer::archive_of(&router, owner),
            history,
        )
    };
    apply_cursors(state, store, search, archive, &mut query, &mut history).await?;

    let limit = query.limit as usize;
    let backwards = query.backwards;
    let (mut found, more) = match archive {
        Some(collection) => {
            let query = Query {
                collection,
                ..query
            };
            messages_across_renames(state, store, query, likeness.as_ref()).await?
        }
        None => (Vec::new(), false),
    };

    // What the history has beyond a full page belongs to the next one, also at the same time.
    let edge = if backwards {
        found.first()
    } else {
        found.last()
    };
    let edge = edge.filter(|_| more).map(|it| it.time);
    history.retain(|it| {
        Some(it.time) != edge && found.iter().all(|other| other.stored.id != it.stored.id)
    });
    found.append(&mut history);

    if let Some(id) = &search.id {
        found.retain(|it| it.stored.id == *id);
        if found.is_empty() {
            return Err(no_message("id", &search.owner, id));
        }
    }

    found.sort_by_key(|it| it.time);
    let excess = found.len().saturating_sub(limit);
    if backwards {
        found.drain(..excess);
    }
    found.truncate(limit);
    Ok((jid, found, more || excess > 0))
}

/// Narrows the query and the history of a room to the messages between `after` and `before`.
async fn apply_cursors(
    state: &Reader,
    store: &Store,
    search: &MessageSearch,
    archive: Option<Collection>,
    query: &mut Query,
    history: &mut Vec<FoundMessage>,
) -> Result<(), AdminError> {
    for (field, id, is_start) in [
        ("after", &search.after, true),
        ("before", &search.before, false),
    ] {
        let Some(id) = id else { continue };

        if let Some(row) = archived_row(state, store, archive, id).await? {
            // The archive decides the order within one millisecond.
            history.retain(|it| it.time != row.time && (it.time > row.time) == is_start);
            match is_start {
                true => query.after = vec![row],
                false => query.before = vec![row],
            }
            continue;
        }

        let at = history.iter().position(|it| it.stored.id == *id);
        let at =
            at.ok_or_else(|| no_message(field, &search.owner, id).with_fix(super::LOST_CURSOR))?;
        let time = history[at].time;
        let first = query.spans().map(|it| *it.start()).min().unwrap_or(0);
        let last = *query.times.end();
        if is_start {
            history.drain(..=at);
            query.times = time + 1..=last;
        } else {
            history.truncate(at);
            query.times = first..=last.min(time);
        }
    }
    Ok(())
}

pub(crate) async fn archived_row(
    state: &Reader,
    store: &Store,
    archive: Option<Collection>,
    id: &str,
) -> Result<Option<RowId>, AdminError> {
    let Some(collection) = archive else {
        return Ok(None);
    };

    let ids = vec![FoundMessage::row_id(id)];
    let page = stored_rows(
        state,
        store,
        Query {
            ids,
            ..Query::of(collection)
        },
    )
    .await?;
    Ok(page.rows.first().map(|it| it.id))
}

/// Like [`archived_messages`], for each address that the peer of the query has had.
async fn messages_across_renames(
    state: &Reader,
    store: &Store,
    query: Query,
    likeness: Option<&Likeness>,
) -> Result<(Vec<FoundMessage>, bool), AdminError> {
    let present = query.peer.clone().unwrap_or_default();
    let (former, is_user): (Vec<String>, _) = {
        let router = state.router();
        let jids = router.former_jids(&present).into_iter().map(str::to_owned);
        (
            jids.collect(),
            present.contains('@') && router.user(&present).is_some(),
        )
    };

    // Each address may have belonged to somebody else. One that is free finds all its messages.
    let is_own = |it: &FoundMessage| {
        !is_user || state.router().present_jid(bare(it.stored.peer()), it.time) == bare(&present)
    };
    let (mut found, mut more) =
        archived_messages(state, store, query.clone(), likeness, is_own).await?;
    for jid in former {
        let query = Query {
            peer: Some(jid),
            ..query.clone()
        };
        let (earlier, has_more) = archived_messages(state, store, query, likeness, is_own).await?;

        found.splice(..0, earlier);
        more |= has_more;
    }
    Ok((found, more))
}

/// At least as many messages as the query asks for, if they exist, and whether there may be
/// more.
async fn archived_messages(
    state: &Reader,
    store: &Store,
    mut query: Query,
    likeness: Option<&Likeness>,
    is_wanted: impl Fn(&FoundMessage) -> bool + Send + Sync,
) -> Result<(Vec<FoundMessage>, bool), AdminError> {
    let mut found = Vec::new();
    // A page may consist of tombstones.
    let mut pages = 0..FOLDED_PAGES;
    loop {
        let asked = match likeness {
            Some(it) if pages.next().is_some() => it.widened(&query),
            Some(it) => it.narrowed(&query),
            None => query.clone(),
        };
        let page = stored_rows(state, store, asked).await?;
        let at = if query.backwards { 0 } else { found.len() };
        let messages = page
            .rows
            .iter()
            .filter_map(|row| FoundMessage::of_row(query.collection, row))
            .filter(|message| is_wanted(message) && likeness.is_none_or(|it| it.fits(message)));
        found.splice(at..at, messages);

        let goes_on = !page.is_complete && found.len() < query.limit as usize;
        match (page.rows.as_slice(), query.backwards) {
            ([oldest, ..], true) if goes_on => query.before = vec![oldest.id],
            ([.., newest], false) if goes_on => query.after = vec![newest.id],
            _ => return Ok((found, !page.is_complete)),
        }
    }
}

/// The query of a search, without its collection.
fn query(
    router: &Router,
    search: &MessageSearch,
    owner: &Jid,
    is_room: bool,
) -> Result<Query, AdminError> {
    let peer = search.with.as_deref().map(|with| match is_room {
        true => Jid::parse(&format!("{owner}/{with}"))
            .map_err(|error| AdminError::invalid(format!("with: {error}"))),
        false => peer(router, owner, with),
    });
    let peer = peer.transpose()?;
    let words = search
        .text
        .iter()
        .flat_map(|it| it.expose().split_whitespace());
    let expired = owner
        .entity()
        .and_then(|it| retention::expired_before(router, it));
    Ok(Query {
        times: expired.unwrap_or(0)..=search.until.map_or(u64::MAX, Timestamp::unix_ms),
        ids: search
            .id
            .iter()
            .map(|it| FoundMessage::row_id(it))
            .collect(),
        peer: peer.map(|it| it.to_string()),
        words: words.map(str::to_owned).collect(),
        backwards: search.after.is_none(),
        limit: search.limit.unwrap_or(DEFAULT_LIMIT),
        ..Query::of(Collection::default())
    })
}

fn parties(message: &FoundMessage) -> (&str, Option<&str>) {
    let stored = &message.stored;
    (bare(&stored.from), stored.to.as_deref().map(bare))
}

fn no_message(field: &str, owner: &str, id: &str) -> AdminError {
    not_found(
        format!("{field}: {owner} has no message {id}"),
        format!(
            "`xmpp abuse find-messages {owner}` shows the ids, which differ between archives",
            owner = word(owner)
        ),
    )
}
