//! Reads the stanzas that wait in a node's directory, and writes them as lines of JSON.
//!
//! It changes nothing in the directory and takes no lock, so it needs no quorum, and the node may
//! run or not. It applies the whole log to the snapshot. If the node has stopped because its state
//! differs, entries of another log may have removed stanzas from its queues just before; so those
//! that waited at the last good comparison are included. Offline messages that have moved to the
//! store are read from the node's SQLite file.
//!
//! Bounds: it needs as much memory as the node does for its state and its log, and for all offline
//! messages.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::fs;
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use serde::Serialize;
use xmpp_base::halt::{self, Fault, Halt};
use xmpp_base::rescued::{self, Reply, Summary};
use xmpp_base::security::identity::{STORE, sync_parent};
use xmpp_base::warn;
use xmpp_core::modules::offline::Backlog;
use xmpp_core::modules::store::{Change, Query, journal};
use xmpp_core::router::{Item, Router};
use xmpp_core::stanza::Kind;
use xmpp_node_api::status::NodeId;
use xmpp_node_api::time::Timestamp;
use xmpp_store::Sqlite;

use super::divergence::Record;
use super::log::{self, LogError};
use super::snapshot::SnapshotStore;
use super::types::Payload;
use crate::poison::Guard;

/// The stanzas that wait in a directory: all accepted ones, and messages that the server has passed
/// on, such as those of rooms.
#[derive(Debug, Default)]
pub struct Rescued {
    /// By their positions in the log and their texts, since a stanza may wait in several queues.
    stanzas: BTreeMap<(u64, u32, Bytes), Waiting>,
    /// How much was read.
    pub summary: Summary,
}

#[derive(Debug)]
struct Waiting {
    recipients: BTreeSet<Arc<str>>,
    stamp: u64,
    stanza_id: String,
}

#[derive(Serialize)]
struct Line<'a> {
    recipients: Vec<&'a str>,
    accepted: Timestamp,
    stanza_id: &'a str,
    stanza: Cow<'a, str>,
}

impl Rescued {
    /// Reads the directory of a node. If its log is damaged or does not continue the snapshot, the
    /// result has what the snapshot has, and is [`Summary::incomplete`].
    ///
    /// # Errors
    /// The directory has no log, or its snapshot cannot be read.
    pub fn read(dir: &Path) -> io::Result<Self> {
        let known = halt::skipped(dir)?;
        let mut skipped = Vec::from_iter(Halt::read(dir)?.map(|it| it.fault));
        loop {
            let dir = dir.to_owned();
            match Guard::isolate([&*known, &*skipped].concat(), move |guard| {
                Self::replay(&dir, guard)
            })? {
                Ok(mut rescued) => {
                    rescued.summary.skipped = skipped;
                    return Ok(rescued);
                }
                Err(fault) if skipped.contains(&fault) => return Err(io::Error::other(fault)),
                Err(fault) => skipped.push(fault),
            }
        }
    }

    fn replay(dir: &Path, guard: &Guard) -> io::Result<Result<Self, Fault>> {
        let log = dir.join("log");
        fs::read_dir(&log)
            .map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", log.display())))?;

        // The log comes first, since a running node drops only entries that its snapshot has. It
        // may begin or delete a segment meanwhile.
        let stored = (1..MAX_ATTEMPTS).fold(log::read(&log), |read: Result<_, LogError>, _| {
            read.or_else(|_| log::read(&log))
        });
        let store = SnapshotStore::at(&dir.join("snapshots"));
        let (mut router, last) = match store.load()? {
            Some((meta, data)) => (Router::read_snapshot(&mut data.reader())?, meta.last_log_id),
            None => (Router::new(), None),
        };

        let entries = stored.map_err(io::Error::other).and_then(|stored| {
            store.require_covering(stored.purged)?;
            Ok(stored.entries)
        });

        let intact = Record::read(dir).map(|record| record.intact);
        let first = last.map_or(0, |last| last.index + 1);
        let mut rescued = Self::default();
        rescued.summary.index = first.saturating_sub(1);
        rescued.summary.incomplete = entries.as_ref().err().map(ToString::to_string);

        let entries = entries.unwrap_or_default().into_iter();
        for (entry, index) in entries.filter(|it| it.log_id.index >= first).zip(first..) {
            if entry.log_id.index != index {
                rescued.summary.incomplete = Some(format!("the Raft log is missing entry {index}"));
                break;
            }
            if intact.is_some_and(|intact| index == first.max(intact + 1)) {
                rescued.gather(&router, dir);
            }
            if let Payload::Normal(batch) = &entry.payload {
                match guard.apply(&mut router, (index, &batch.0), &mut Vec::new(), &mut ()) {
                    Ok(Ok(())) => {}
                    Ok(Err(error)) => {
                        rescued.summary.incomplete = Some(format!("entry {index}: {error}"));
                        break;
                    }
                    Err(fault) => return Ok(Err(fault)),
                }
            }
            rescued.summary.index = index;
        }

        rescued.gather(&router, dir);
        rescued.summary.stanzas = rescued.stanzas.len();
        Ok(Ok(rescued))
    }

    /// Writes one line for each stanza, in the order in which they were accepted.
    ///
    /// # Errors
    /// The errors of `out`.
    pub fn write(&self, out: impl Write) -> io::Result<()> {
        let mut out = BufWriter::new(out);
        for ((_, _, text), waiting) in &self.stanzas {
            let line = Line {
                recipients: waiting.recipients.iter().map(|it| &**it).collect(),
                accepted: Timestamp::from_unix_ms(waiting.stamp),
                stanza_id: &waiting.stanza_id,
                stanza: String::from_utf8_lossy(text),
            };
            serde_json::to_writer(&mut out, &line)?;
            out.write_all(b"\n")?;
        }
        out.flush()
    }

    fn gather(&mut self, router: &Router, dir: &Path) {
        for (_, session) in router.sessions() {
            let items = session.queue.after(session.queue.confirmed());
            self.gather_items(router, session.name.as_str(), items);
        }
        self.summary.left_in_store = 0;
        for (name, user) in router.users().filter(|(_, it)| it.offline_messages() > 0) {
            let address = crate::applied_state::address(name, router.domain());
            let query = user.offline_backlog().query();
            let stored = query.map(|it| stored_items(router, &dir.join(STORE), it));
            let stored = stored.unwrap_or_default();
            self.summary.left_in_store += user
                .offline_backlog()
                .messages()
                .saturating_sub(stored.len() as u64);
            let queued = user.offline.after(user.offline.confirmed());
            self.gather_items(router, &address, queued.chain(&stored));
        }
    }

    fn gather_items<'a>(
        &mut self,
        router: &Router,
        recipient: &str,
        items: impl Iterator<Item = &'a Item>,
    ) {
        let recipient: Arc<str> = recipient.into();
        for item in items.filter(|item| item.original || item.stanza.kind == Kind::Message) {
            let key = (item.index, item.offset, item.stanza.bytes.clone());
            let waiting = self.stanzas.entry(key).or_insert_with(|| Waiting {
                recipients: BTreeSet::new(),
                stamp: item.stamp,
                stanza_id: router.stanza_id(item.index, item.offset),
            });
            let occupant = item.recipient().map(|it| Arc::from(it.as_str()));
            waiting
                .recipients
                .insert(occupant.unwrap_or_else(|| Arc::clone(&recipient)));
        }
    }
}

/// The offline messages of one user in the journal, and in the store in this directory as far as it
/// can be read.
fn stored_items(router: &Router, store: &Path, mut query: Query) -> Vec<Item> {
    let mut rows = BTreeMap::new();
    while let Ok(Ok(page)) = Sqlite::query_directory(store, &query) {
        let last = page.rows.last().filter(|_| !page.is_complete);
        query.after = last.map(|it| it.id).into_iter().collect();
        rows.extend(page.rows.into_iter().map(|it| (it.id, it)));
        if query.after.is_empty() {
            break;
        }
    }
    for record in journal(router).affecting(query.collection, 0) {
        match &record.change {
            Change::Put(_, row) => drop(rows.insert(row.id, row.clone())),
            erasure => rows.retain(|id, _| !erasure.erases(query.collection, *id)),
        }
    }
    rows.values().filter_map(Backlog::item).collect()
}

/// Saves the stanzas of the node with this id into a file in its own directory, which nothing
/// deletes by itself. Returns that file; none if no stanza waits.
///
/// # Errors
/// As [`Rescued::read`] and [`rescued::save`].
pub fn keep(dir: &Path, node: u64) -> io::Result<Option<PathBuf>> {
    let rescued = Rescued::read(dir)?;
    if let Some(why) = &rescued.summary.incomplete {
        return Err(io::Error::other(why.clone()));
    }
    if rescued.stanzas.is_empty() {
        return Ok(None);
    }
    let file = dir.join(format!(
        "rescued-{}-{}.jsonl",
        NodeId(node),
        rescued.summary.index
    ));
    // A crash must not leave a file that looks complete.
    let part = file.with_extension("part");
    let _ = fs::remove_file(&part);
    rescued::save(&part, |file| rescued.write(file))?;
    fs::rename(&part, &file).and_then(|()| sync_parent(&file))?;
    warn!(file = %file.display(), stanzas = rescued.summary.stanzas, "saved the stanzas queued on this node");
    Ok(Some(file))
}

/// Answers a request of `xmpp` about a directory, as [`rescued`] describes. Returns `None` if
/// `request` is not such a request.
pub fn answer(request: &OsStr, dir: &Path, mut out: impl Write) -> Option<io::Result<()>> {
    let answered = match request.to_str()? {
        rescued::READ => match Rescued::read(dir) {
            Ok(read) => reply(&mut out, Ok(&read.summary)).and_then(|()| read.write(out)),
            Err(error) => reply::<Summary>(out, Err(error)),
        },
        rescued::KEEP => {
            let kept = Record::read(dir).map_or(Ok(None), |record| keep(dir, record.node));
            reply(
                out,
                kept.map(|it| it.map(|file| file.display().to_string())),
            )
        }
        _ => return None,
    };
    Some(answered)
}

fn reply<T: Serialize>(mut out: impl Write, result: io::Result<T>) -> io::Result<()> {
    let reply: Reply<T> = result.map_err(Into::into);
    writeln!(out, "{}", serde_json::to_string(&reply)?)
}

/// How often a log is read before it counts as damaged.
const MAX_ATTEMPTS: u32 = 3;
