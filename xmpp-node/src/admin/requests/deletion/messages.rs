//! The requests `find_messages` and `delete_message`.

use std::time::Duration;

use tokio::time::{Instant, sleep};
use xmpp_core::jid::Jid;
use xmpp_core::modules::abuse::Object;
use xmpp_core::modules::archive::FoundMessage;
use xmpp_core::modules::store::{Collection, Query, RowId, era, time_of_day};
use xmpp_core::modules::{retraction, transfer};
use xmpp_node_api::admin::{AdminError, ErrorCode, MessagePage, MessageSearch, MessageSummary};
use xmpp_node_api::time::Timestamp;

use super::{normalised, not_found};
use crate::auth::domains::address;
use crate::node::Node;

const DEFAULT_LIMIT: u32 = 20;
const TEXT_CHARACTERS: usize = 500;
const REMAINS_TIMEOUT: Duration = Duration::from_secs(3);

impl Node {
    pub(in crate::admin::requests) async fn find_messages(
        &self,
        search: &MessageSearch,
    ) -> Result<MessagePage, AdminError> {
        let (_, found, more) = self.search_messages(search).await?;
        let characters = if search.full {
            usize::MAX
        } else {
            TEXT_CHARACTERS
        };
        let summary = |it: FoundMessage| MessageSummary {
            id: it.stored.id,
            time: Timestamp::from_unix_ms(time_of_day(it.time)),
            from: it.stored.from,
            to: it.stored.to,
            text: it.text.chars().take(characters).collect(),
        };
        Ok(MessagePage {
            messages: found.into_iter().map(summary).collect(),
            more,
        })
    }

    pub(in crate::admin::requests) async fn delete_message(
        &self,
        owner: &str,
        id: &str,
    ) -> Result<(), AdminError> {
        let search = MessageSearch {
            owner: owner.to_owned(),
            id: Some(id.to_owned()),
            ..MessageSearch::default()
        };
        let find = || async {
            let (jid, mut found, _) = self.search_messages(&search).await?;
            let message = found.pop().ok_or_else(|| no_message("id", owner, id))?;
            Ok((
                jid,
                Object::message(&self.streams.applied.router(), message),
                (),
            ))
        };
        self.delete_found(find, no_message("id", owner, id)).await?;

        // The leader removes corrections and files. It continues after this wait if the store is
        // slow.
        let applied = &self.streams.applied;
        let end = Instant::now() + REMAINS_TIMEOUT;
        while retraction::is_pending(&applied.router(), id) && Instant::now() < end {
            sleep(Duration::from_millis(20)).await;
        }
        Ok(())
    }

    /// The owner, a page of the messages that fit, and whether there may be more. An unknown id is
    /// an error.
    async fn search_messages(
        &self,
        search: &MessageSearch,
    ) -> Result<(Jid, Vec<FoundMessage>, bool), AdminError> {
        let jid = normalised("owner", &address(&search.owner, &self.settings.domain))?;
        let (mut query, archive, mut history) = {
            let router = self.streams.applied.router();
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
            let history = FoundMessage::in_history(&router, owner, &query);
            (query, transfer::archive_of(&router, owner), history)
        };
        self.apply_cursors(search, archive, &mut query, &mut history)
            .await?;

        let limit = query.limit as usize;
        let backwards = query.backwards;
        let (mut found, more) = match archive {
            Some(collection) => {
                self.archived_messages(Query {
                    collection,
                    ..query
                })
                .await?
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
        &self,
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

            if let Some(row) = self.archived_row(archive, id).await? {
                // The archive decides the order within one millisecond.
                history.retain(|it| it.time != row.time && (it.time > row.time) == is_start);
                match is_start {
                    true => query.after = vec![row],
                    false => query.before = vec![row],
                }
                continue;
            }

            let at = history.iter().position(|it| it.stored.id == *id);
            let at = at.ok_or_else(|| no_message(field, &search.owner, id))?;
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

    async fn archived_row(
        &self,
        archive: Option<Collection>,
        id: &str,
    ) -> Result<Option<RowId>, AdminError> {
        let Some(collection) = archive else {
            return Ok(None);
        };

        let ids = vec![FoundMessage::row_id(id)];
        let page = self
            .stored_rows(Query {
                ids,
                ..Query::of(collection)
            })
            .await?;
        Ok(page.rows.first().map(|it| it.id))
    }

    /// At least as many messages as the query asks for, if they exist, and whether there may be
    /// more.
    async fn archived_messages(
        &self,
        mut query: Query,
    ) -> Result<(Vec<FoundMessage>, bool), AdminError> {
        let mut found = Vec::new();
        // A page may consist of tombstones.
        loop {
            let page = self.stored_rows(query.clone()).await?;
            let at = if query.backwards { 0 } else { found.len() };
            let messages = page
                .rows
                .iter()
                .filter_map(|row| FoundMessage::of_row(query.collection, row));
            found.splice(at..at, messages);

            let goes_on = !page.is_complete && found.len() < query.limit as usize;
            match (page.rows.as_slice(), query.backwards) {
                ([oldest, ..], true) if goes_on => query.before = vec![oldest.id],
                ([.., newest], false) if goes_on => query.after = vec![newest.id],
                _ => return Ok((found, !page.is_complete)),
            }
        }
    }
}

/// The query of a search, without its collection.
fn query(
    router: &xmpp_core::router::Router,
    search: &MessageSearch,
    owner: &Jid,
    is_room: bool,
) -> Result<Query, AdminError> {
    let peer = search.with.as_deref().map(|with| match is_room {
        true => Jid::parse(&format!("{owner}/{with}")),
        false if with.contains(['@', '.']) => router.parse_jid(with),
        false => Jid::parse(&address(with, owner.domain())),
    });
    let peer = peer
        .transpose()
        .map_err(|error| AdminError::new(ErrorCode::Invalid, format!("with: {error}")))?;
    let words = search
        .text
        .iter()
        .flat_map(|it| it.expose().split_whitespace());
    Ok(Query {
        times: 0..=search.until.map_or(u64::MAX, Timestamp::unix_ms),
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

fn no_message(field: &str, owner: &str, id: &str) -> AdminError {
    not_found(
        format!("{field}: {owner} has no message {id}"),
        format!("`xmpp abuse find-messages {owner}` shows the ids, which differ between archives"),
    )
}
