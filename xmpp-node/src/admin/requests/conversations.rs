//! The requests `list_conversations` and `mark_read`. A list writes nothing to the log.

use xmpp_base::runtime::managed;
use xmpp_core::jid::{BareJid, Jid};
use xmpp_core::modules::applications::Application;
use xmpp_core::modules::archive::{self, FoundMessage};
use xmpp_core::modules::conversations::{self, Command, Listing, Markers, Position, Version};
use xmpp_core::modules::pep;
use xmpp_core::modules::store::{self, Failure, Query, RowId};
use xmpp_core::router::{ConfigureError, Level, Router};
use xmpp_node_api::admin::{
    AdminError, Conversation, ConversationPage, ConversationSearch, ErrorCode,
};
use xmpp_replication::consensus::ConsensusError;

use super::deletion::not_found;
use super::rooms::normalised;
use crate::node::{Node, messages};

const DEFAULT_LIMIT: u32 = 20;
const MARKER_READS: u32 = 10;

impl Node {
    pub(super) async fn list_conversations(
        &self,
        search: &ConversationSearch,
        caller: Option<&Application>,
    ) -> Result<ConversationPage, AdminError> {
        let applied = &self.streams.applied;
        let user = self.user_with_archive(&search.name).await?;
        let start = search.before.as_deref().map(position).transpose()?;
        let limit = search.limit.unwrap_or(DEFAULT_LIMIT) as usize;
        let markers = self.read_markers(entity(&user)?).await?;

        let listing = {
            let router = applied.router();
            if let Some(with) = &search.with {
                let with = other_party(&router, &user, with, caller)?;
                Listing::one(&router, &user, markers, with.as_str())
            } else {
                let covers = |domain: &str| caller.is_none_or(|it| it.covers(&router, domain));
                Listing::page(&router, &user, markers, (start, limit), &covers)
            }
        };
        let (found, next) = self.complete_listing(listing).await?;

        let router = applied.router();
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
        &self,
        name: &str,
        with: &str,
        id: Option<String>,
        caller: Option<&Application>,
    ) -> Result<(), AdminError> {
        let applied = &self.streams.applied;
        let user = self.user_with_archive(name).await?;
        let with = other_party(&applied.router(), &user, with, caller)?;
        if !pep::is_on(&applied.router()) {
            return Err(switched_off("read markers need PEP"));
        }

        let id = match id {
            Some(id) => Some(id),
            None => self.last_message_id(&user, &with).await?,
        };
        let Some(id) = id else { return Ok(()) };
        let (id, message) = self.message_in(&user, &with, &id).await?;

        self.keep_inherited_marker(&user, &with).await?;

        // Each repetition follows another's success.
        loop {
            let expected = Version::of(&applied.router(), entity(&user)?, with.as_str());
            let markers = self.read_markers(entity(&user)?).await?;
            let marked = conversations::marked(&applied.router(), &markers, with.as_str());
            if let Some(marked) = marked
                && self.is_read(message.clone(), marked).await?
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
            if self.put_marker(&user, command).await? {
                return Ok(());
            }
        }
    }

    /// Copies the marker of an earlier holder of an address to that user's present address.
    async fn keep_inherited_marker(&self, user: &Jid, with: &Jid) -> Result<(), AdminError> {
        let applied = &self.streams.applied;
        let owner = entity(user)?;
        if !with
            .entity()
            .is_some_and(|it| applied.router().had_former_user(it))
        {
            return Ok(());
        }

        let markers = self.read_markers(owner).await?;
        let inherited = conversations::inherited_marker(&applied.router(), &markers, with.as_str());
        let Some((holder, id)) = inherited else {
            return Ok(());
        };

        // If it is refused for a change, that conversation has got a newer marker.
        let expected = Version::of(&applied.router(), owner, holder.as_str());
        let command = Command::MarkRead {
            user: user.clone(),
            with: holder,
            id: id.to_string(),
            expected,
            chunks: Vec::new(),
        };
        self.put_marker(user, command).await.map(drop)
    }

    /// Returns false if the markers have changed since they were read.
    async fn put_marker(&self, user: &Jid, command: Command) -> Result<bool, AdminError> {
        match self
            .configure_at_level(&command.into(), Level::CONVERSATIONS)
            .await
        {
            Ok(()) => Ok(true),
            Err(ConsensusError::Refused(ConfigureError::Changed)) => Ok(false),
            Err(ConsensusError::Refused(ConfigureError::Full)) => Err(no_space(user)),
            Err(ConsensusError::Refused(ConfigureError::Unknown)) => Err(no_user(user)),
            Err(error) => Err(self.level_failure(error, Level::CONVERSATIONS)),
        }
    }

    /// Without the archive, an empty or outdated list would look like a correct one.
    async fn user_with_archive(&self, name: &str) -> Result<Jid, AdminError> {
        let user = normalised("name", &self.show_user(name).await?.jid)?;
        let is_on = archive::settings(&self.streams.applied.router()).is_on;
        is_on
            .then_some(user)
            .ok_or_else(|| switched_off("conversations need the archive"))
    }

    async fn complete_listing(
        &self,
        mut listing: Listing,
    ) -> Result<(Vec<conversations::Conversation>, Option<Position>), AdminError> {
        let applied = &self.streams.applied;
        // With a new cursor, each query would wait for the store of a busy cluster again.
        let cursor = store::journal(&applied.router()).last();

        loop {
            let query = listing.query(&applied.router());
            let Some(query) = query else {
                return Ok(listing.finish());
            };

            match self.streams.store.query(cursor, query).await {
                Err(Failure::Unavailable) => return Err(no_store()),
                answer => listing.read(&applied.router(), answer.unwrap_or_default()),
            }
        }
    }

    /// Reads again if markers have moved to the store or were merged meanwhile.
    async fn read_markers(&self, user: BareJid<'_>) -> Result<Markers, AdminError> {
        let mut read = None;
        let mut rows = Vec::new();
        for _ in 0..MARKER_READS {
            let (cursor, query, version) = {
                let router = self.streams.applied.router();
                match Markers::stored(&router, user) {
                    Some((query, version)) if read != Some(version) => {
                        (store::journal(&router).last(), query, version)
                    }
                    _ => return Ok(Markers::new(&router, user, rows)),
                }
            };

            match self.streams.store.query_all(cursor, query).await {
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

    async fn last_message_id(&self, user: &Jid, with: &Jid) -> Result<Option<String>, AdminError> {
        let markers = self.read_markers(entity(user)?).await?;
        let listing = Listing::one(&self.streams.applied.router(), user, markers, with.as_str());
        let (mut found, _) = self.complete_listing(listing).await?;
        Ok(found.pop().map(|it| it.last.stored.id))
    }

    /// The id under which clients know a message of a conversation, and the query that selects it.
    async fn message_in(
        &self,
        user: &Jid,
        with: &Jid,
        id: &str,
    ) -> Result<(String, Query), AdminError> {
        let applied = &self.streams.applied;
        let missing = || {
            not_found(
                format!("id: {user} has no message {id} in the conversation with {with}"),
                "take the ID from list_conversations or find_messages for this user or room, or omit it",
            )
        };

        let collection = conversations::collection(&applied.router(), user, with.as_str());
        let query = Query {
            ids: vec![FoundMessage::row_id(id)],
            ..Query::of(collection.ok_or_else(missing)?)
        };
        let row = self
            .stored_rows(query.clone())
            .await?
            .rows
            .pop()
            .ok_or_else(missing)?;

        let router = applied.router();
        let belongs = conversations::room_of(&router, with.as_str()).is_some()
            || conversations::of_row(&router, &row).as_deref() == Some(with.as_str());
        belongs
            .then(|| (archive::id_of(&row), query))
            .ok_or_else(missing)
    }

    /// Only the store knows the order of imported messages, and that within a millisecond.
    async fn is_read(&self, mut message: Query, marked: RowId) -> Result<bool, AdminError> {
        message.after = vec![marked];
        let cursor = store::journal(&self.streams.applied.router()).last();
        match self.streams.store.query(cursor, message).await {
            Ok(page) => Ok(page.rows.is_empty()),
            Err(Failure::NotFound) => Ok(false),
            Err(Failure::Unavailable) => Err(no_store()),
        }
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
    text.parse().map_err(|()| {
        AdminError::new(
            ErrorCode::Invalid,
            "before: must be the `next` of the previous page",
        )
    })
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
    AdminError::new(ErrorCode::Conflict, text)
        .with_fix("remove some of the user's bookmarks, or ask an administrator to raise the budget `pep`")
        .at_limit()
}

fn switched_off(need: &str) -> AdminError {
    AdminError::new(ErrorCode::Conflict, format!("{need}, which is disabled")).with_fix(
        managed::either(
            "ask an administrator to run `xmpp chat set --with archive,pep`",
            "ask an administrator to enable it in spec.chat of XmppCluster <cluster>",
        ),
    )
}
