//! The request `export_direct_messages`: what a person has written to other users, and only their
//! archives have. That happens if the person's own archive was off, or is erased.
//!
//! The answer has only what the person has known: the recipient as it was addressed, and no id of
//! another archive.
//!
//! Bounds: those of [`super::messages`].

use std::collections::BTreeMap;

use tokio::time::{Instant, sleep};
use xmpp_core::jid::BareJid;
use xmpp_core::modules::archive::FoundMessage;
use xmpp_core::modules::store::{self, Collection, Query, RowId};
use xmpp_core::modules::transfer;
use xmpp_core::router::Router;
use xmpp_node_api::admin::AdminError;
use xmpp_node_api::admin::transfer::{Exported, Message, Record, RecordData};

use super::archives::Archives;
use super::author::{Author, named_author};
use super::messages::{MAX_STEP_TIME, exported};
use crate::admin::requests::deletion::messages::COPY_SKEW_MS;
use crate::admin::requests::deletion::stored_rows;
use crate::admin::requests::export::{PAGE_BYTES, invalid_page, no_store};
use crate::admin::requests::state::Reader;
use crate::node::messages::bare;
use crate::store::Store;

pub(crate) async fn export_direct_messages(
    state: &Reader,
    store: &Store,
    (name, former): (&str, Option<u32>),
    after: Option<&str>,
) -> Result<Exported, AdminError> {
    let (author, _) = named_author(state, name, former).await?;
    let archives = Archives::of(state, store, &author).await?;

    // The position is the number of an archive, and the last row that was read in it.
    let (first, row) = after
        .unwrap_or("0 ")
        .split_once(' ')
        .ok_or_else(invalid_page)?;
    let first: u64 = first.parse().map_err(|_| invalid_page())?;
    let row = (!row.is_empty()).then(|| row.parse::<RowId>()).transpose();
    let row = row.map_err(|()| invalid_page())?;

    let (began, mut bytes) = (Instant::now(), 0);
    let mut records = Vec::new();
    let (own, queries) = queries(&state.router(), &author, &archives);
    for mut query in queries
        .into_iter()
        .filter(|it| it.collection.number >= first)
    {
        let number = query.collection.number;
        query.after.extend(row.filter(|_| number == first));
        loop {
            if began.elapsed() >= MAX_STEP_TIME || bytes >= PAGE_BYTES {
                let row = query.after.first().map(RowId::to_string);
                let next = Some(format!("{number} {}", row.unwrap_or_default()));
                return Ok(Exported { records, next });
            }

            let page_began = Instant::now();
            let page = stored_rows(state, store, query.clone()).await?;
            let found = page.rows.iter();
            let found = found.filter_map(|it| FoundMessage::of_row(query.collection, it));
            let written = by_recipient(&state.router(), &author, found.collect());
            for (recipient, messages) in written {
                let messages = without_own_copies(state, store, own, &recipient, messages).await?;
                bytes += messages.iter().map(|it| it.stanza.len()).sum::<usize>();
                if !messages.is_empty() {
                    records.push(Record {
                        owner: recipient,
                        data: RecordData::Archive(messages),
                    });
                }
            }
            sleep(page_began.elapsed()).await;

            match page.rows.last().filter(|_| !page.is_complete) {
                Some(last) => query.after = vec![last.id],
                None => break,
            }
        }
    }
    Ok(Exported {
        records,
        next: None,
    })
}

/// The person's own archive, and the queries for those of others, by their numbers.
fn queries(
    router: &Router,
    author: &Author,
    archives: &Archives,
) -> (Option<Collection>, Vec<Query>) {
    let own = author
        .present()
        .and_then(|it| transfer::archive_of(router, it));
    let only_name = match author.names(router)[..] {
        [name] => Some(name),
        _ => None,
    };

    let all = router.users_after("");
    let all = all.filter_map(|(user, _)| transfer::archive_of(router, user));
    let query = |archive| Query {
        peer: (only_name.filter(|_| !archives.has_through_room(archive))).map(str::to_owned),
        ..Query::of(archive)
    };
    let others = all.filter(|it| Some(*it) != own && archives.has(*it));
    let mut queries = Vec::from_iter(others.map(query));
    queries.sort_by_key(|it| it.collection);
    (own, queries)
}

/// The messages of the author, by the bare JID to which they were sent.
fn by_recipient(
    router: &Router,
    author: &Author,
    found: Vec<FoundMessage>,
) -> BTreeMap<String, Vec<FoundMessage>> {
    let mut all: BTreeMap<String, Vec<_>> = BTreeMap::new();
    for message in found {
        let Some(sender) = BareJid::of(&message.stored.from) else {
            continue;
        };
        if !router.is_service(sender.domain()) {
            if author.had_name(router, sender.as_str(), message.time) {
                let to = bare(message.stored.to.as_deref().unwrap_or_default());
                all.entry(to.to_owned()).or_default().push(message);
            }
            continue;
        }

        // The archive has the recipient's real address, which the room may have hidden.
        let id = message.references().occupant_id;
        if author.has_id(&author.ids(router, sender), id.as_ref(), message.time) {
            let room = sender.to_string();
            let hidden = message.sent_to(&room);
            all.entry(room).or_default().extend(hidden);
        }
    }
    all
}

async fn without_own_copies(
    state: &Reader,
    store: &Store,
    own: Option<Collection>,
    recipient: &str,
    messages: Vec<FoundMessage>,
) -> Result<Vec<Message>, AdminError> {
    let key = |it: &FoundMessage| (it.references().id, it.text.clone());
    let mut copies: BTreeMap<_, Vec<u64>> = BTreeMap::new();
    if let (Some(own), Some(first), Some(last)) = (own, messages.first(), messages.last()) {
        let query = Query {
            times: first.time.saturating_sub(COPY_SKEW_MS)..=last.time + COPY_SKEW_MS,
            peer: Some(recipient.to_owned()),
            ..Query::of(own)
        };
        let cursor = store::journal(&state.router()).last();
        let rows = store.query_all(cursor, query).await;
        let rows = rows.map_err(|_| no_store())?;
        let all = rows.iter().filter_map(|it| FoundMessage::of_row(own, it));
        for copy in all.filter(|it| bare(&it.stored.from) != recipient) {
            copies.entry(key(&copy)).or_default().push(copy.time);
        }
    }

    let lacks_copy = |it: &FoundMessage| {
        let mut times = copies.get(&key(it)).into_iter().flatten();
        times.all(|time| time.abs_diff(it.time) > COPY_SKEW_MS)
    };
    let with_own_id = |it: FoundMessage| Message {
        id: it.references().id.unwrap_or_default(),
        ..exported(it)
    };
    let lacking = messages.into_iter().filter(lacks_copy);
    Ok(lacking.map(with_own_id).collect())
}
