//! Sends the records of a source to a node. A thread makes the next batch while the node takes one.

use std::collections::HashMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::mpsc;
use tokio::task::spawn_blocking;
use xmpp_core::modules::muc::ROOMS;
use xmpp_core::modules::shared_roster::MEMBERS;
use xmpp_migrate::{Notes, Remarks, Source};
use xmpp_node_api::admin::call;
use xmpp_node_api::admin::transfer::{Import, Imported, MAX_IMPORT_BYTES, Record, RecordData};
use xmpp_node_client::admin::AdminClient;

use super::report::{Found, Totals, kind_of};
use crate::Failure;

/// A batch is sent once it has so many bytes.
const BATCH_BYTES: usize = MAX_IMPORT_BYTES / 4;
/// What a password in plain text counts for. The node needs as long to derive its keys as for so many bytes of other records.
const PASSWORD_BYTES: usize = 8 << 10;

/// What is sent.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Pass {
    /// Nothing, since the cluster could not take it. The records are only counted.
    Count,
    /// All records, as a dry run.
    Check,
    /// The same without archives, which need no budget and take the most time.
    CheckBudgets,
    /// All records.
    Import,
}

/// Adds the answers to `totals`, and counts what was sent in `done`.
pub(super) async fn send(
    client: &AdminClient,
    source: &Arc<Source>,
    pass: Pass,
    totals: &mut Totals,
    done: &AtomicU64,
) -> Result<(), Failure> {
    let ((sender, mut batches), source) = (mpsc::channel(1), Arc::clone(source));
    let max_rooms = totals.max_rooms.map_or(ROOMS, |it| it as usize);
    let making = spawn_blocking(move || make(&source, pass, max_rooms, &sender));
    while let Some(records) = batches.recv().await {
        let request = call::Import(
            Import {
                records,
                dry_run: pass != Pass::Import,
            }
            .into(),
        );
        let answer = super::call(client, &request).await?;
        let call::Import(import) = request;
        done.fetch_add(
            import.records.iter().map(|it| kind_of(&it.data).1).sum(),
            Ordering::Relaxed,
        );
        add(totals, &import.records, *answer);
    }
    let made = making
        .await
        .map_err(|error| Failure::Local(error.to_string()))?;
    let (found, remarks) = made.map_err(|error| Failure::Local(error.to_string()))?;
    totals.found = found;
    totals.remarks.left_out.extend(&remarks.left_out);
    totals.remarks.notes.extend(&remarks.notes);
    Ok(())
}

fn make(
    source: &Source,
    pass: Pass,
    max_rooms: usize,
    sender: &mpsc::Sender<Vec<Record>>,
) -> Result<(Found, Remarks), xmpp_migrate::Error> {
    let (mut found, mut too_large) = (Found::default(), Notes::default());
    let (mut batch, mut bytes, mut bounds) = (Vec::new(), 0, Bounds::default());
    let mut remarks = source.records(&mut |record| {
        found.count(&record.data);
        if pass == Pass::Check {
            bounds.count(&record, max_rooms, &mut too_large);
        }
        if pass == Pass::Count
            || pass == Pass::CheckBudgets && matches!(record.data, RecordData::Archive(_))
        {
            return true;
        }
        let mut size = Size(0);
        if serde_json::to_writer(&mut size, &record).is_err() || size.0 > MAX_IMPORT_BYTES / 2 {
            let (kind, count) = kind_of(&record.data);
            (0..count).for_each(|_| {
                too_large.add(
                    &format!("{kind}: it has more than 2 MiB, or is beside one that has"),
                    &record.owner,
                )
            });
            return true;
        }
        bytes += size.0
            + if matches!(&record.data, RecordData::User(it) if it.password.is_some()) {
                PASSWORD_BYTES
            } else {
                0
            };
        batch.push(record);
        if bytes < BATCH_BYTES {
            return true;
        }
        bytes = 0;
        sender.blocking_send(std::mem::take(&mut batch)).is_ok()
    })?;
    if !batch.is_empty() {
        // If the receiver is gone, it has failed, and tells why.
        let _ = sender.blocking_send(batch);
    }
    remarks.left_out.extend(&too_large);
    Ok((found, remarks))
}

fn add(totals: &mut Totals, records: &[Record], answer: Imported) {
    for left_out in &answer.left_out {
        let Some(record) = records.get(left_out.record) else {
            continue;
        };
        let (kind, count) = kind_of(&record.data);
        // Such a reason concerns a part of the record, whose size is not known.
        let is_part = left_out.item.is_some()
            || ["only ", "not all "]
                .iter()
                .any(|it| left_out.reason.starts_with(it));
        let text = format!("{kind}: {}", left_out.reason);
        (0..if is_part { 1 } else { count.max(1) })
            .for_each(|_| totals.remarks.left_out.add(&text, &record.owner));
    }
    for record in answer.kept.iter().filter_map(|it| records.get(*it)) {
        let text = match record.data {
            RecordData::User(_) => {
                "users are in use here, so they keep their passwords and all they have, and get only what they lack"
            }
            _ => "rooms were imported before, and keep the settings that they have here",
        };
        totals.remarks.notes.add(text, &record.owner);
    }
    for (name, bytes) in answer.budgets {
        *totals.budgets.entry(name).or_default() += bytes;
    }
    totals.new_users += answer.new_users;
    totals.store_bytes += answer.store_bytes;
    totals
        .user_space
        .get_or_insert((answer.free_users, answer.max_users));
}

/// The bounds that only several records together exceed. A node cannot see that in a dry run, which keeps nothing.
#[derive(Default)]
struct Bounds {
    rooms: usize,
    /// The number of members by domain and group.
    groups: HashMap<(String, String), usize>,
}

impl Bounds {
    fn count(&mut self, record: &Record, max_rooms: usize, left_out: &mut Notes) {
        match &record.data {
            RecordData::Room(_) => {
                self.rooms += 1;
                if self.rooms > max_rooms {
                    left_out.add(
                        &format!("rooms: a cluster may have {max_rooms}"),
                        &record.owner,
                    );
                }
            }
            RecordData::User(user) => {
                let domain = record.owner.rsplit('@').next().unwrap_or_default();
                for group in &user.groups {
                    let members = self
                        .groups
                        .entry((domain.to_owned(), group.clone()))
                        .or_default();
                    *members += 1;
                    if *members > MEMBERS {
                        left_out.add(
                            &format!("shared groups of users: a group may have {MEMBERS} members"),
                            &record.owner,
                        );
                    }
                }
            }
            _ => {}
        }
    }
}

/// Counts bytes.
struct Size(usize);

impl io::Write for Size {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0 += bytes.len();
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::admin::transfer::UserData;

    use super::*;

    #[test]
    fn a_dry_run_names_those_whom_a_full_group_leaves_out() {
        let (mut bounds, mut left_out) = (Bounds::default(), Notes::default());
        let owners = (0..MEMBERS + 2).map(|it| format!("{it}@a.test"));
        for owner in owners.chain(["first@b.test".to_owned()]) {
            let user = UserData {
                groups: vec!["all".to_owned()],
                ..UserData::default()
            };
            bounds.count(
                &Record {
                    owner,
                    data: RecordData::User(user),
                },
                ROOMS,
                &mut left_out,
            );
        }
        let examples: Vec<_> = left_out.0.values().flat_map(|it| &it.examples).collect();
        assert_eq!(examples, ["1000@a.test", "1001@a.test"]);
    }
}
