//! Sends the records of a source to a node. A thread makes the next batch while the node takes one.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::mpsc;
use tokio::task::spawn_blocking;
use xmpp_admin::connection::AdminClient;
use xmpp_migrate::RecordKind;
use xmpp_migrate::{DomainKind, Label, Names, Notes, Remark, Source};
use xmpp_node_api::admin::merge::Merge;
use xmpp_node_api::admin::transfer::{
    Import, Imported, MAX_IMPORT_BYTES, PepNode, Record, RecordData,
};
use xmpp_node_api::admin::{AffiliationName, call};
use xmpp_node_api::wire_text;
use xmpp_rules::Level;
use xmpp_rules::limits::LOWEST_ROOM_LIMIT;
use xmpp_rules::limits::MAX_GROUP_MEMBERS;

use super::renames::Spellings;
use super::report::Totals;
use super::skipped::Skipped;
use super::{pubsub, wording};
use crate::Failure;

/// A batch is sent once it has so many bytes.
const BATCH_BYTES: usize = MAX_IMPORT_BYTES / 4;
/// Or so many users and rooms, whose lists the node must compare.
const BATCH_OWNERS: usize = 500;
/// What a password in plain text counts for. The node needs as long to derive its keys as for so
/// many bytes of other records.
const PASSWORD_BYTES: usize = 8 << 10;

const NOT_COMPARED: &str = "users and rooms that keep their rights, because comparing them with the source requires cluster level 6";
const DOMAIN_ADMIN: &str =
    "domains that are admins or owners of a room, whose users are only members here";

/// What is sent.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Pass {
    /// Nothing, since the cluster could not take it. The records are only counted.
    Count,
    /// All records, as a dry run.
    Check,
    /// All records but the archives, which need no budget and take the most time, as a dry run.
    CheckBudgets,
    /// All records.
    Import,
}

/// What a pass needs besides the source.
#[derive(Clone)]
pub(super) struct Job {
    pub(super) pass: Pass,
    pub(super) level: Level,
    pub(super) includes_erased: bool,
    /// The fields that all merges share; `None` if the cluster cannot merge.
    pub(super) merge: Option<Merge>,
    /// The domains of the cluster and of the source.
    pub(super) reachable: BTreeSet<String>,
    /// The publish-subscribe services that can take nodes.
    pub(super) pubsub_services: BTreeSet<String>,
}

/// The records of up to two requests. The rights come first, so that a ban holds before the
/// messages that followed it are there.
#[derive(Default)]
struct Batch {
    rights: Vec<Record>,
    owners: usize,
    /// The owners of records that are too large, which must not count as deleted.
    incomplete: BTreeSet<String>,
    content: Vec<Record>,
    bytes: usize,
}

/// Adds the answers to `totals`, and counts what was sent in `done`.
pub(super) async fn send(
    client: &AdminClient,
    source: &Arc<Source>,
    job: &Job,
    totals: &mut Totals,
    done: &AtomicU64,
) -> Result<(), Failure> {
    let (sender, mut batches) = mpsc::channel(1);
    let maker = Maker::new(
        job.clone(),
        totals.max_rooms.map_or(LOWEST_ROOM_LIMIT, |it| it as usize),
        sender,
    );
    let read = Arc::clone(source);
    let dry_run = job.pass != Pass::Import;
    let making = spawn_blocking(move || maker.run(&read));
    let mut skipped = Skipped::default();
    while let Some(Batch {
        rights,
        mut incomplete,
        mut content,
        ..
    }) = batches.recv().await
    {
        let count = rights
            .iter()
            .chain(&content)
            .map(|it| RecordKind::of(&it.data).1)
            .sum();
        if let Some(shared) = job.merge.as_ref().filter(|_| !rights.is_empty()) {
            let owners = rights.iter().map(|it| &it.owner);
            incomplete.extend(
                owners
                    .filter(|it| source.is_damaged(&it.to_lowercase()))
                    .cloned(),
            );
            let merge = Merge {
                records: rights,
                incomplete: incomplete.into_iter().collect(),
                dry_run,
                include_erased: job.includes_erased,
                ..shared.clone()
            };
            let request = call::MergeImport(merge.into());
            let answer = *super::call(client, &request).await?;
            skipped.add(&request.0.records, &answer);
            // The differences say precisely what users in use have kept.
            let kept = Vec::new();
            add(
                totals,
                &request.0.records,
                Imported {
                    kept,
                    ..answer.imported
                },
            );
            answer
                .differences
                .into_iter()
                .for_each(|it| totals.add_differences(it));
            for (topic, entries) in answer.entries {
                totals.removals.entry(topic).or_default().1 += entries;
            }
        }
        skipped.remove_from(&mut content);
        if !content.is_empty() {
            let request = call::Import(
                Import {
                    records: content,
                    include_erased: job.includes_erased,
                    dry_run,
                }
                .into(),
            );
            let answer = *super::call(client, &request).await?;
            for record in answer
                .kept
                .iter()
                .filter_map(|it| request.0.records.get(*it))
            {
                totals.remarks.differences.add(NOT_COMPARED, &record.owner);
            }
            add(totals, &request.0.records, answer);
        }
        done.fetch_add(count, Ordering::Relaxed);
    }
    let made = making
        .await
        .map_err(|error| Failure::Local(error.to_string()))?;
    let made = made.map_err(|error| Failure::Local(error.to_string()))?;
    (totals.found, totals.other_servers) = (made.found, made.other_servers);
    totals.remarks.left_out.extend(&made.remarks.left_out);
    totals.remarks.notes.extend(&made.remarks.notes);
    totals.remarks.differences.extend(&made.remarks.differences);
    pubsub::report_missing(client, source, job, totals).await
}

/// Cuts the records of a source into batches, and counts them.
struct Maker {
    job: Job,
    max_rooms: usize,
    sender: mpsc::Sender<Batch>,
    /// The records of the current owner that are no messages, with their sizes. A merge needs all
    /// of them in one request.
    head: Vec<(Record, usize)>,
    batch: Batch,
    bounds: Bounds,
    totals: Totals,
}

impl Maker {
    fn new(job: Job, max_rooms: usize, sender: mpsc::Sender<Batch>) -> Self {
        Self {
            job,
            max_rooms,
            sender,
            head: Vec::new(),
            batch: Batch::default(),
            bounds: Bounds::default(),
            totals: Totals::default(),
        }
    }

    fn run(mut self, source: &Source) -> Result<Totals, xmpp_migrate::Error> {
        let domains = source.domains();
        let mut spellings = Spellings::default();
        let remarks = source.records(&mut |record| {
            report_domain_rights(&record, &domains, &mut self.totals.remarks.differences);
            super::renames::report_invalid(&record, &mut self.totals.remarks.differences);
            if self.job.pass == Pass::Check && self.job.level >= Level::CONFUSABLE_NAMES {
                spellings.report_confusable(&record, &mut self.totals.remarks.differences);
            }
            self.take(record);
            !self.sender.is_closed()
        })?;
        self.end_head();
        self.send();
        let mut totals = self.totals;
        for (domain, count) in source.push_services() {
            if !self.job.reachable.contains(domain) {
                totals
                    .other_servers
                    .add("push registrations", domain, *count);
            }
        }
        totals.remarks.left_out.extend(&remarks.left_out);
        totals.remarks.notes = remarks.notes;
        totals.remarks.differences.extend(&remarks.differences);
        Ok(totals)
    }

    fn take(&mut self, record: Record) {
        let pass = self.job.pass;
        let left_out = &mut self.totals.remarks.left_out;
        let is_of_service = !record.owner.contains('@');
        if let RecordData::Node(node) = &record.data
            && is_of_service
            && !self.job.pubsub_services.contains(&record.owner)
        {
            if node.roles.is_some() {
                left_out.add(pubsub::not_served(), &record.owner);
            }
            return;
        }

        // Lower levels would take a name without groups for the removal of the groups.
        if self.job.level >= Level::GROUP_SOURCES
            && let Some((first, _)) = self.head.first_mut()
        {
            complete_name(first, &record);
        }
        self.totals.found.count(&record.data);
        self.totals
            .other_servers
            .count(&record, &self.job.reachable);
        if pass == Pass::Check {
            self.bounds.count(&record, self.max_rooms, left_out);
        }
        if pass == Pass::Count
            || pass == Pass::CheckBudgets && matches!(record.data, RecordData::Archive(_))
        {
            return;
        }
        let size = size_of_json(&record);
        if size > MAX_IMPORT_BYTES / 2 {
            let (kind, count) = RecordKind::of(&record.data);
            let label = Label::from(kind).with_reason(Remark::TooLarge);
            (0..count).for_each(|_| left_out.add(label.clone(), &record.owner));
            self.batch.incomplete.insert(record.owner);
            return;
        }
        let is_message = matches!(record.data, RecordData::Archive(_) | RecordData::Waiting(_));
        if is_message
            || is_of_service
            || self
                .head
                .first()
                .is_some_and(|it| it.0.owner != record.owner)
        {
            self.end_head();
        }
        let is_derived = matches!(&record.data, RecordData::User(it) if it.password.is_some());
        let size = size + if is_derived { PASSWORD_BYTES } else { 0 };
        if is_message {
            self.add_content(record, size);
        } else {
            self.head.push((record, size));
        }
    }

    fn end_head(&mut self) {
        let mut content = Vec::new();
        let merges = self.job.merge.is_some();
        self.batch.owners += usize::from(merges && !self.head.is_empty());
        for (record, size) in std::mem::take(&mut self.head) {
            let is_right = matches!(
                record.data,
                RecordData::User(_)
                    | RecordData::Room(_)
                    | RecordData::Contacts(_)
                    | RecordData::Blocked(_)
                    | RecordData::Node(PepNode { roles: Some(_), .. })
            );
            if merges && is_right {
                self.batch.bytes += size;
                self.batch.rights.push(record);
                continue;
            }
            if let Some(rules) = rules_of(&record).filter(|it| merges && it.owner.contains('@')) {
                self.batch.bytes += size_of_json(&rules);
                self.batch.rights.push(rules);
            }
            content.push((record, size));
        }
        if self.batch.bytes >= BATCH_BYTES || self.batch.owners >= BATCH_OWNERS {
            self.send();
        }
        for (record, size) in content {
            self.add_content(record, size);
        }
    }

    fn add_content(&mut self, record: Record, size: usize) {
        self.batch.bytes += size;
        self.batch.content.push(record);
        if self.batch.bytes >= BATCH_BYTES {
            self.send();
        }
    }

    fn send(&mut self) {
        // If the receiver is gone, it has failed, and tells why.
        let _ = self.sender.blocking_send(std::mem::take(&mut self.batch));
    }
}

/// Gives a user without a display name that of its vCard, if `later` is that.
fn complete_name(first: &mut Record, later: &Record) {
    if let (RecordData::User(user), RecordData::Vcard(card)) = (&mut first.data, &later.data)
        && first.owner == later.owner
        && user.display_name.is_empty()
    {
        user.display_name = xmpp_migrate::display_name(card).unwrap_or_default();
    }
}

/// A record of a PEP node without its items.
fn rules_of(record: &Record) -> Option<Record> {
    let RecordData::Node(node) = &record.data else {
        return None;
    };
    let rules = PepNode {
        name: node.name.clone(),
        config: node.config.clone(),
        members: node.members.clone(),
        outcasts: node.outcasts.clone(),
        subscribers: node.subscribers.clone(),
        ..PepNode::default()
    };
    Some(Record {
        owner: record.owner.clone(),
        data: RecordData::Node(rules),
    })
}

/// In ejabberd, all users of a domain can be admins or owners of a room.
fn report_domain_rights(
    record: &Record,
    domains: &BTreeMap<String, DomainKind>,
    differences: &mut Names,
) {
    let RecordData::Room(room) = &record.data else {
        return;
    };
    for (jid, affiliation) in &room.affiliations {
        if matches!(affiliation, AffiliationName::Admin | AffiliationName::Owner)
            && domains.get(jid) == Some(&DomainKind::Users)
        {
            differences.add(DOMAIN_ADMIN, &format!("{}: {jid}", record.owner));
        }
    }
}

fn size_of_json(record: &Record) -> usize {
    let mut size = Size(0);
    serde_json::to_writer(&mut size, record).map_or(usize::MAX, |()| size.0)
}

fn add(totals: &mut Totals, records: &[Record], answer: Imported) {
    for left_out in &answer.left_out {
        let Some(record) = records.get(left_out.record) else {
            continue;
        };
        let (kind, count) = RecordKind::of(&record.data);
        // Some reasons concern a part of the record, whose size is not known.
        let is_part = left_out.item.is_some() || wire_text::import::is_partial(&left_out.reason);
        let label = Label::from(kind).with_reason(wording::label(&left_out.reason));
        (0..if is_part { 1 } else { count.max(1) })
            .for_each(|_| totals.remarks.left_out.add(label.clone(), &record.owner));
    }
    for record in answer.kept.iter().filter_map(|it| records.get(*it)) {
        let remark = match record.data {
            RecordData::User(_) => Remark::ExistingUser,
            _ => Remark::ExistingRoom,
        };
        totals.remarks.notes.add(remark, &record.owner);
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

/// The bounds that only several records together exceed. A node cannot see that in a dry run, which
/// keeps nothing.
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
                    left_out.add(Remark::TooManyRooms(max_rooms), &record.owner);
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
                    if *members > MAX_GROUP_MEMBERS {
                        left_out.add(Remark::GroupFull(MAX_GROUP_MEMBERS), &record.owner);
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
        let owners = (0..MAX_GROUP_MEMBERS + 2).map(|it| format!("{it}@a.test"));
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
                LOWEST_ROOM_LIMIT,
                &mut left_out,
            );
        }
        let examples: Vec<_> = left_out.0.values().flat_map(|it| &it.examples).collect();
        assert_eq!(examples, ["1000@a.test", "1001@a.test"]);
    }
}
