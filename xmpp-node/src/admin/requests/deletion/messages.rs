//! The requests `find_messages` and `delete_message`.

use std::time::Duration;

use tokio::time::{Instant, sleep};
use xmpp_core::jid::Jid;
use xmpp_core::modules::abuse::Object;
use xmpp_core::modules::archive::FoundMessage;
use xmpp_core::modules::store::{Collection, Query};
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
        let summary = |it: FoundMessage| MessageSummary {
            id: it.stored.id,
            time: Timestamp::from_unix_ms(it.time),
            from: it.stored.from,
            to: it.stored.to,
            text: it.text.chars().take(TEXT_CHARACTERS).collect(),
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
            let message = found.pop().ok_or_else(|| no_message(owner, id))?;
            Ok((
                jid,
                Object::message(&self.streams.applied.router(), message),
                (),
            ))
        };
        self.delete_found(find, no_message(owner, id)).await?;

        // The leader removes corrections and files. It continues after this wait if the store is slow.
        let (applied, end) = (&self.streams.applied, Instant::now() + REMAINS_TIMEOUT);
        while retraction::is_pending(&applied.router(), id) && Instant::now() < end {
            sleep(Duration::from_millis(20)).await;
        }
        Ok(())
    }

    /// The owner, the newest messages that fit, and whether there may be older ones. An unknown id is an error.
    async fn search_messages(
        &self,
        search: &MessageSearch,
    ) -> Result<(Jid, Vec<FoundMessage>, bool), AdminError> {
        let jid = normalised("owner", &address(&search.owner, &self.settings.domain))?;
        let (query, archive, history) = {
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
            let query = query(search, &jid, is_room)?;
            let history = FoundMessage::in_history(&router, owner, &query);
            (query, transfer::archive_of(&router, owner), history)
        };
        let (mut found, mut more, limit) = (Vec::new(), false, query.limit as usize);
        if let Some(collection) = archive {
            let mut query = Query {
                collection,
                ..query
            };
            // A page may consist of tombstones.
            loop {
                let page = self.stored_rows(query.clone()).await?;
                found.splice(
                    ..0,
                    page.rows
                        .iter()
                        .filter_map(|row| FoundMessage::of_row(collection, row)),
                );
                more = !page.is_complete;
                match page.rows.first() {
                    Some(oldest) if more && found.len() < limit => query.before = vec![oldest.id],
                    Some(_) | None => break,
                }
            }
        }
        for message in history {
            if found.iter().all(|it| it.stored.id != message.stored.id) {
                found.push(message);
            }
        }
        if let Some(id) = &search.id {
            found.retain(|it| it.stored.id == *id);
            if found.is_empty() {
                return Err(no_message(&search.owner, id));
            }
        }
        found.sort_by_key(|it| it.time);
        let newest = found.split_off(found.len().saturating_sub(limit));
        Ok((jid, newest, more || !found.is_empty()))
    }
}

/// The query of a search, without its collection.
fn query(search: &MessageSearch, owner: &Jid, is_room: bool) -> Result<Query, AdminError> {
    let peer = search.with.as_deref().map(|with| match is_room {
        true => Jid::parse(&format!("{owner}/{with}")),
        false if with.contains(['@', '.']) => Jid::parse(with),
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
        backwards: true,
        limit: search.limit.unwrap_or(DEFAULT_LIMIT),
        ..Query::of(Collection::default())
    })
}

fn no_message(owner: &str, id: &str) -> AdminError {
    not_found(
        format!("id: {owner} has no message {id}"),
        format!("`xmpp abuse find-messages {owner}` shows the ids, which differ between archives"),
    )
}
