//! The requests `list_conversations` and `mark_read`. A list writes nothing to the log.

use xmpp_base::runtime::managed;
use xmpp_core::jid::{BareJid, Jid};
use xmpp_core::modules::applications::Application;
use xmpp_core::modules::archive::{self, FoundMessage};
use xmpp_core::modules::conversations::{self, Command, Listing, Markers, Position, Version};
use xmpp_core::modules::pep;
use xmpp_core::modules::store::{self, Failure, Query, RowId};
use xmpp_core::router::{ConfigureError, Router};
use xmpp_node_api::admin::{
    AdminError, Conversation, ConversationPage, ConversationSearch, ErrorCode,
};

use super::deletion::{not_found, stored_rows};
use super::rooms::normalised;
use super::state::ProposalError::Refused;
use super::state::{Reader, Writer};
use super::users::lists::show_user;
use crate::node::messages;
use crate::store::Store;

const DEFAULT_LIMIT: u32 = 20;
const MAX_MARKER_READS: u32 = 10;

pub(super) async fn list_conversations(
    state: &Reader,
    store: &Store,
    search: &ConversationSearch,
    caller: Option<&Application>,
) -> Result<ConversationPage, AdminError> {
    let user = user_with_archive(state, &search.name).await?;
    let start = search.before.as_deref().map(position).transpose()?;
    let limit = search.limit.unwrap_or(DEFAULT_LIMIT) as usize;
    let markers = read_markers(state, store, entity(&user)?).await?;

    let listing = {
        let router = state.router();
        if let Some(with) = &search.with {
            let with = other_party(&router, &user, with, caller)?;
            Listing::one(&router, &user, markers, with.as_str())
        } else {
            let covers = |domain: &str| caller.is_none_or(|it| it.covers(&router, domain));
            Listing::page(&router, &user, markers, (start, limit), &covers)
        }
    };
    let (found, next) = complete_listing(state, store, listing).await?;

    let router = state.router();
    let found = found.into_iter();
    Ok(ConversationPage {
        conversations: found
            .filter_map(|it| described(&router, &user, it, search.full))
            .collect(),
        more: next.is_some(),
        next: next.map(|it| it.to_string()),
    })
}

pub(super) async fn mark_read(
    state: &Writer,
    store: &Store,
    name: &str,
    with: &str,
    id: Option<String>,
    caller: Option<&Application>,
) -> Result<(), AdminError> {
    let user = user_with_archive(state, name).await?;
    let with = other_party(&state.router(), &user, with, caller)?;
    if !pep::is_on(&state.router()) {
        return Err(switched_off("read markers need PEP"));
    }

    let id = match id {
        Some(id) => Some(id),
        None => last_message_id(state, store, &user, &with).await?,
    };
    let Some(id) = id else { return Ok(()) };
    let (id, message) = message_in(state, store, &user, &with, &id).await?;

    keep_inherited_marker(state, store, &user, &with).await?;

    // Each repetition follows another's success.
    loop {
        let expected = Version::of(&state.router(), entity(&user)?, with.as_str());
        let markers = read_markers(state, store, entity(&user)?).await?;
        let marked = conversations::marked(&state.router(), &markers, with.as_str());
        if let Some(marked) = marked
            && is_read(state, store, message.clone(), marked).await?
        {
            return Ok(());
        }

        let command = Command::MarkRead {
            user: user.clone(),
            with: with.clone(),
            id: id.clone(),
            expected,
            chunks: markers.into_mergeable(),
        };
        if put_marker(state, &user, command).await? {
            return Ok(());
        }
    }
}

/// Copies the marker of an earlier holder of an address to that user's present address.
async fn keep_inherited_marker(
    state: &Writer,
    store: &Store,
    user: &Jid,
    with: &Jid,
) -> Result<(), AdminError> {
    let owner = entity(user)?;
    if !with
        .entity()
        .is_some_and(|it| state.router().had_former_user(it))
    {
        return Ok(());
    }

    let markers = read_markers(state, store, owner).await?;
    let inherited = conversations::inherited_marker(&state.router(), &markers, with.as_str());
    let Some((holder, id)) = inherited else {
        return Ok(());
    };

    // If it is refused for a change, that conversation has got a newer marker.
    let expected = Version::of(&state.router(), owner, holder.as_str());
    let command = Command::MarkRead {
        user: user.clone(),
        with: holder,
        id: id.to_string(),
        expected,
        chunks: Vec::new(),
    };
    put_marker(state, user, command).await.map(drop)
}

/// Returns false if the markers have changed since they were read.
async fn put_marker(state: &Writer, user: &Jid, command: Command) -> Result<bool, AdminError> {
    match state.propose(&command.into()).await {
        Ok(()) => Ok(true),
        Err(Refused(ConfigureError::Changed)) => Ok(false),
        Err(Refused(ConfigureError::Full)) => Err(no_space(user)),
        Err(Refused(ConfigureError::Unknown)) => Err(no_user(user)),
        Err(error) => Err(error.into()),
    }
}

/// Without the archive, an empty or outdated list would look like a correct one.
async fn user_with_archive(state: &Reader, name: &str) -> Result<Jid, AdminError> {
    let user = normalised("name", &show_user(state, name).await?.jid)?;
    let is_on = archive::settings(&state.router()).is_on;
    is_on
        .then_some(user)
        .ok_or_else(|| switched_off("conversations need the archive"))
}

async fn complete_listing(
    state: &Reader,
    store: &Store,
    mut listing: Listing,
) -> Result<(Vec<conversations::Conversation>, Option<Position>), AdminError> {
    // With a new cursor, each query would wait for the store of a busy cluster again.
    let cursor = store::journal(&state.router()).last();

    loop {
        let query = listing.query(&state.router());
        let Some(query) = query else {
            return Ok(listing.finish());
        };

        match store.query(cursor, query).await {
            Err(Failure::Unavailable) => return Err(no_store()),
            answer => listing.read(&state.router(), answer.unwrap_or_default()),
        }
    }
}

/// Reads again if markers have moved to the store or were merged meanwhile.
async fn read_markers(
    state: &Reader,
    store: &Store,
    user: BareJid<'_>,
) -> Result<Markers, AdminError> {
    let mut read = None;
    let mut rows = Vec::new();
    for _ in 0..MAX_MARKER_READS {
        let (cursor, query, version) = {
            let router = state.router();
            match Markers::stored(&router, user) {
                Some((query, version)) if read != Some(version) => {
                    (store::journal(&router).last(), query, version)
                }
                _ => return Ok(Markers::new(&router, user, rows)),
            }
        };

        match store.query_all(cursor, query).await {
            Ok(chunks) => {
                rows = chunks;
                read = Some(version);
            }
            Err(Failure::NotFound) => {}
            Err(Failure::Unavailable) => break,
        }
    }
    Err(no_store())
}

async fn last_message_id(
    state: &Reader,
    store: &Store,
    user: &Jid,
    with: &Jid,
) -> Result<Option<String>, AdminError> {
    let markers = read_markers(state, store, entity(user)?).await?;
    let listing = Listing::one(&state.router(), user, markers, with.as_str());
    let (mut found, _) = complete_listing(state, store, listing).await?;
    Ok(found.pop().map(|it| it.last.stored.id))
}

/// The id under which clients know a message of a conversation, and the query that selects it.
async fn message_in(
    state: &Reader,
    store: &Store,
    user: &Jid,
    with: &Jid,
    id: &str,
) -> Result<(String, Query), AdminError> {
    let missing = || {
        not_found(
            format!("id: {user} has no message {id} in the conversation with {with}"),
            "take the ID from list_conversations or find_messages for this user or room, or omit it",
        )
    };

    let collection = conversations::collection(&state.router(), user, with.as_str());
    let query = Query {
        ids: vec![FoundMessage::row_id(id)],
        ..Query::of(collection.ok_or_else(missing)?)
    };
    let row = stored_rows(state, store, query.clone())
        .await?
        .rows
        .pop()
        .ok_or_else(missing)?;

    let router = state.router();
    let belongs = conversations::room_of(&router, with.as_str()).is_some()
        || conversations::of_row(&router, &row).as_deref() == Some(with.as_str());
    belongs
        .then(|| (archive::id_of(&row), query))
        .ok_or_else(missing)
}

/// Only the store knows the order of imported messages, and that within a millisecond.
async fn is_read(
    state: &Reader,
    store: &Store,
    mut message: Query,
    marked: RowId,
) -> Result<bool, AdminError> {
    message.after = vec![marked];
    let cursor = store::journal(&state.router()).last();
    match store.query(cursor, message).await {
        Ok(page) => Ok(page.rows.is_empty()),
        Err(Failure::NotFound) => Ok(false),
        Err(Failure::Unavailable) => Err(no_store()),
    }
}

/// A direct chat is the user's own data, whoever the contact is. A room's archive is not.
fn other_party(
    router: &Router,
    user: &Jid,
    typed: &str,
    caller: Option<&Application>,
) -> Result<Jid, AdminError> {
    let jid = messages::peer(router, user, typed)?;
    if let Some(room) = conversations::room_of(router, jid.as_str())
        && let Some(caller) = caller.filter(|it| !it.covers(router, room.domain()))
    {
        let text = format!(
            "with: {typed:?} is not in a domain of application {}",
            caller.name
        );
        return Err(AdminError::new(ErrorCode::Forbidden, text)
            .with_fix("ask an administrator to add the room's domain to the application"));
    }

    let keeps_resource = conversations::address(router, jid.as_str()) == jid.as_str();
    Ok(if keeps_resource { jid } else { jid.bare() })
}

fn described(
    router: &Router,
    user: &Jid,
    found: conversations::Conversation,
    full: bool,
) -> Option<Conversation> {
    let owner = match found.is_room {
        true => Jid::from_normalized(&found.with).ok()?,
        false => user.clone(),
    };
    Some(Conversation {
        last: messages::summaries(router, &owner, vec![found.last], full).pop()?,
        with: found.with,
        room: found.is_room,
        unread: found.unread,
        exact: found.is_exact,
    })
}

fn position(text: &str) -> Result<Position, AdminError> {
    text.parse()
        .map_err(|()| AdminError::invalid("before: must be the `next` of the previous page"))
}

fn entity(user: &Jid) -> Result<BareJid<'_>, AdminError> {
    user.entity().ok_or_else(|| no_user(user))
}

fn no_user(user: &Jid) -> AdminError {
    AdminError::new(
        ErrorCode::UnknownUser,
        format!("name: there is no user {user}"),
    )
}

fn no_store() -> AdminError {
    AdminError::new(ErrorCode::Unavailable, "no message store is available")
        .with_fix("retry; if this persists, an administrator can check `xmpp store show`")
}

fn no_space(user: &Jid) -> AdminError {
    let text = format!("name: {user} has no space for another read marker");
    AdminError::conflict(text)
        .with_fix("remove some of the user's bookmarks, or ask an administrator to raise the budget `pep`")
        .at_limit()
}

fn switched_off(need: &str) -> AdminError {
    AdminError::conflict(format!("{need}, which is disabled")).with_fix(managed::either(
        "ask an administrator to run `xmpp chat set --with archive,pep`",
        "ask an administrator to enable it in spec.chat of XmppCluster <cluster>",
    ))
}
