//! The requests `export_room_messages` and `erase_room_messages`.
//!
//! No index has the authors of room messages, so both read all archives of rooms. They rest for as
//! long as each page has taken, so that stanzas come first.
//!
//! Bounds: a request ends after [`STEP_TIME`], or with [`PAGE_BYTES`] of messages.

use std::time::Duration;

use tokio::time::{Instant, sleep};
use xmpp_core::jid::{BareJid, Jid};
use xmpp_core::modules::archive::{self, FoundMessage, References};
use xmpp_core::modules::store::{self, Collection, Query, Row, RowId, time_of_day};
use xmpp_core::modules::{abuse, muc, offload, transfer};
use xmpp_core::router::{ConfigureError, Level, Router};
use xmpp_node_api::admin::transfer::{Exported, Message, Record, RecordData};
use xmpp_node_api::admin::{AdminError, ErasedMessages, ErrorCode};
use xmpp_node_api::time::Timestamp;
use xmpp_replication::consensus::ConsensusError;

use crate::admin::requests::export::{PAGE_BYTES, invalid_page};
use crate::admin::requests::rooms::normalised;
use crate::node::Node;
use crate::node::messages::bare;

const STEP_TIME: Duration = Duration::from_secs(2);

/// A pass over all rooms for the messages of one user.
struct Scan {
    user: Jid,
    /// The room that was read last, or nothing at the start.
    room: String,
    /// The last row that was read, unless that room is done.
    row: Option<RowId>,
    is_done: bool,
    began: Instant,
    page_began: Instant,
}

/// A message of the user.
struct Written {
    id: String,
    /// `None` if only the history of the room has it.
    row: Option<RowId>,
    /// `None` for a tombstone or a retraction, which still has the user's nick.
    content: Option<FoundMessage>,
}

impl Scan {
    fn has_time(&self) -> bool {
        !self.is_done && self.began.elapsed() < STEP_TIME
    }

    /// The `after` of the next request. No bare JID has a space.
    fn next(&self) -> Option<String> {
        let row = self.row.map(|it| it.to_string()).unwrap_or_default();
        (!self.is_done).then(|| format!("{} {row}", self.room))
    }
}

impl Node {
    pub(in crate::admin::requests) async fn export_room_messages(
        &self,
        name: &str,
        after: Option<&str>,
    ) -> Result<Exported, AdminError> {
        let mut scan = self.begin_scan(name, after).await?;
        let mut records = Vec::new();
        let mut bytes = 0;

        while scan.has_time() && bytes < PAGE_BYTES {
            let written = self.next_written(&mut scan).await?;
            let found = written.into_iter().filter_map(|it| it.content);
            let messages: Vec<_> = found.map(exported).collect();

            bytes += messages.iter().map(|it| it.stanza.len()).sum::<usize>();
            records.extend((!messages.is_empty()).then(|| Record {
                owner: scan.room.clone(),
                data: RecordData::Archive(messages),
            }));
        }

        let next = scan.next();
        Ok(Exported { records, next })
    }

    pub(in crate::admin::requests) async fn erase_room_messages(
        &self,
        name: &str,
        after: Option<&str>,
    ) -> Result<ErasedMessages, AdminError> {
        let needed = Level::AUTHOR_ERASURE;
        self.require_level(needed)?;
        let mut scan = self.begin_scan(name, after).await?;
        let mut messages = 0;

        while scan.has_time() {
            let written = self.next_written(&mut scan).await?;
            let Some(room) = BareJid::of(&scan.room).filter(|_| !written.is_empty()) else {
                continue;
            };
            if offload::is_congested(&self.streams.applied.router()) {
                let text = "name: the stores are not accepting writes";
                return Err(AdminError::new(ErrorCode::Unavailable, text)
                    .with_fix("check `xmpp store show`, and try again"));
            }

            messages += written.iter().filter(|it| it.content.is_some()).count() as u64;
            let ids = written.into_iter().map(|it| (it.id, it.row)).collect();
            let command = abuse::Command::EraseMessages(room.to_jid(), ids);
            match self.configure_at_level(&command.into(), needed).await {
                // The room has just ended with its service.
                Ok(()) | Err(ConsensusError::Refused(ConfigureError::Unknown)) => {}
                Err(error) => return Err(self.level_failure(error, needed)),
            }
        }

        let next = scan.next();
        Ok(ErasedMessages { messages, next })
    }

    async fn begin_scan(&self, name: &str, after: Option<&str>) -> Result<Scan, AdminError> {
        let user = normalised("name", &self.show_user(name).await?.jid)?;
        let position = after.unwrap_or(" ").split_once(' ');
        let (room, row) = position.ok_or_else(invalid_page)?;
        let row = (!row.is_empty()).then(|| row.parse()).transpose();

        Ok(Scan {
            user,
            room: room.to_owned(),
            row: row.map_err(|()| invalid_page())?,
            is_done: false,
            began: Instant::now(),
            page_began: Instant::now(),
        })
    }

    /// Advances by one page, and returns the messages of the user in it.
    async fn next_written(&self, scan: &mut Scan) -> Result<Vec<Written>, AdminError> {
        sleep(scan.page_began.elapsed()).await;
        scan.page_began = Instant::now();

        let (archive, occupant_ids, cursor) = {
            let router = self.streams.applied.router();
            if scan.row.is_none() {
                let next = router.rooms_after(&scan.room).next();
                scan.room = next.map(|(jid, _)| jid.to_string()).unwrap_or_default();
            }
            let Some(room) = BareJid::of(&scan.room) else {
                scan.is_done = true;
                return Ok(Vec::new());
            };
            (
                transfer::archive_of(&router, room),
                muc::occupant_ids(&router, room, scan.user.as_str()),
                store::journal(&router).last(),
            )
        };
        let (rows, next) = match archive {
            Some(collection) => self.rows_after(collection, scan.row, cursor).await?,
            None => (Vec::new(), None),
        };
        scan.row = next;

        // Parsing must not hold the lock of the router.
        let references: Vec<_> = rows.iter().map(|it| References::of(&it.data.0)).collect();
        let own: Vec<_> = {
            let router = self.streams.applied.router();
            let all = rows.iter().zip(&references);
            all.filter(|(row, it)| is_author(&router, &scan.user, &occupant_ids, it, row))
                .map(|(row, _)| row)
                .collect()
        };
        let mut written: Vec<_> = own
            .into_iter()
            .map(|row| Written {
                id: archive::id_of(row),
                row: Some(row.id),
                content: archive.and_then(|it| FoundMessage::of_row(it, row)),
            })
            .collect();

        if next.is_none() {
            written.extend(self.unarchived(&scan.room, archive, &occupant_ids).await?);
        }
        Ok(written)
    }

    /// The subject and the messages in the history of a room that have one of these occupant ids,
    /// and no row.
    async fn unarchived(
        &self,
        room: &str,
        archive: Option<Collection>,
        occupant_ids: &[String],
    ) -> Result<Vec<Written>, AdminError> {
        let history = BareJid::of(room).map(|room| {
            let all = Query::of(Collection::default());
            FoundMessage::in_history(&self.streams.applied.router(), room, &all)
        });

        let mut written = Vec::new();
        for message in history.unwrap_or_default() {
            let id = message.stored.id.clone();
            let occupant = message.references().occupant_id;
            if occupant.is_none_or(|it| !occupant_ids.contains(&it)) {
                continue;
            }

            // Any other id is made from a position in the log, and would be searched in all rows.
            let may_have_row = id.parse::<RowId>().is_ok();
            if !may_have_row || self.archived_row(archive, &id).await?.is_none() {
                written.push(Written {
                    id,
                    row: None,
                    content: Some(message),
                });
            }
        }
        Ok(written)
    }
}

/// An occupant id also tells the holders of one name apart. Imported messages have none of this
/// cluster, so their address counts, unless a removed user may have had it.
fn is_author(
    router: &Router,
    user: &Jid,
    occupant_ids: &[String],
    message: &References,
    row: &Row,
) -> bool {
    let user = user.as_str();
    let may_be_other = |jid: &str| match jid == user {
        true => BareJid::of(jid).is_some_and(|it| router.had_former_user(it)),
        // A message with a foreign id is imported, so it has nothing but its address.
        false => router.may_have_reused(user, jid) && archive::id_of(row) == row.id.to_string(),
    };
    let has_address =
        |jid: &str| router.present_jid(jid, row.id.time) == user && !may_be_other(jid);

    let occupant = message.occupant_id.as_ref();
    occupant.is_some_and(|it| occupant_ids.contains(it))
        || message
            .real_jid
            .as_deref()
            .map(bare)
            .is_some_and(has_address)
}

fn exported(message: FoundMessage) -> Message {
    Message {
        stanza: message.xml().to_owned(),
        time: Timestamp::from_unix_ms(time_of_day(message.time)),
        id: message.stored.id,
    }
}
