//! Exports a cluster, imports the file into an empty one, and compares the two.

use std::collections::BTreeSet;
use std::path::Path;

use xmpp_core::framer::Limits;
use xmpp_core::jid::{BareJid, Jid};
use xmpp_core::modules::pubsub;
use xmpp_core::modules::store::time_of_day;
use xmpp_core::modules::transfer::{self, Command, ServiceNode, Text};
use xmpp_core::modules::{erasure, shared_roster};
use xmpp_core::router::{Level, Router};
use xmpp_core::scram::Credentials;
use xmpp_migrate::{Options, Remarks, Source, Writer};
use xmpp_node_api::admin::transfer::{Record, RecordData, RoomData, UserData};
use xmpp_node_api::time::Timestamp;
use xmpp_transfer::export;
use xmpp_transfer::import::{Converter, Secrets};

use crate::choices::Choices;
use crate::world::World;
use crate::{GRAMMAR, transports};

struct NoSecrets;

impl Secrets for NoSecrets {
    fn derive(&self, _: &str) -> Result<Option<Credentials>, &'static str> {
        Ok(None)
    }

    fn seal(&self, _: &Jid, _: &Credentials) -> Result<Vec<u8>, String> {
        Ok(vec![1])
    }
}

/// `began` is the level at which the cluster has stored its first data.
pub(crate) fn check(world: &World, began: Level) {
    let mut records = exported(world);
    records.iter_mut().for_each(drop_invalid_exceptions);

    let (before, file) = (
        inventory(&records),
        tempfile::NamedTempFile::new().expect("a file"),
    );
    let ids: Vec<_> = before
        .iter()
        .filter(|it| it.contains(" archive "))
        .collect();
    // At level 5, an invitation to oneself gives two rows one id.
    assert!(
        began == Level(5) || ids.is_sorted_by(|a, b| a < b),
        "two rows have one id: {ids:?}"
    );
    std::fs::write(&file, document(records)).expect("the file is written");
    let (records, remarks) = read(file.path()).expect("an export can be read");
    assert!(
        remarks.left_out.0.is_empty(),
        "the reader leaves out {:?}",
        remarks.left_out
    );
    let mut copy = World::new(Level::NEWEST, Limits::default());
    // An import changes the time of messages from the future, which exist after the clock was set
    // back.
    let times = world.store.rows.values().map(|it| time_of_day(it.id.time));
    copy.now = times.fold(world.now, u64::max);
    let left_out = import(&mut copy, records);
    assert!(left_out.is_empty(), "the import leaves out {left_out:?}");
    let after = BTreeSet::from_iter(inventory(&exported(&copy)));
    let lost: Vec<_> = before.iter().filter(|it| !after.contains(*it)).collect();
    assert!(lost.is_empty(), "the import loses {lost:?}");
    read_back(&mut copy);
}

/// `apply` has no Unicode tables, so archive preferences can list an invalid address. It matches no
/// sender, and an import rightly skips it.
fn drop_invalid_exceptions(record: &mut Record) {
    let RecordData::ArchivePreferences(text) = &mut record.data else {
        return;
    };

    let original = text.clone();
    let listed = original
        .split("<jid>")
        .filter_map(|it| it.split_once("</jid>"));
    for (jid, _) in listed.filter(|(jid, _)| Jid::parse(jid).is_err()) {
        *text = text.replace(&format!("<jid>{jid}</jid>"), "");
    }
}

/// Lets users fetch what is stored, which passes the checks of all output.
pub(crate) fn read_back(world: &mut World) {
    let first = &mut Choices::new(&[]);
    world.input(&GRAMMAR.generate("read_back", first), first);
    world.finish();
}

/// The records of a file or a folder.
pub(crate) fn read(path: &Path) -> Result<(Vec<Record>, Remarks), xmpp_migrate::Error> {
    let mut records = Vec::new();
    let remarks = Source::read(&[path.to_owned()], Options::default())?.records(&mut |it| {
        records.push(it);
        true
    })?;
    Ok((records, remarks))
}

/// Imports records as a node does, and returns what is left out.
pub(crate) fn import(world: &mut World, records: Vec<Record>) -> Vec<String> {
    if world.router.level() >= Level::PUBSUB {
        world.prepare("set_pubsub");
    }

    let now = Timestamp::from_unix_ms(world.now);
    let converter = Converter::new(&world.router, &records, Box::new(NoSecrets), now, 100);
    let (steps, left_out) = converter.convert(records.clone());
    let mut left_out: Vec<_> = left_out
        .iter()
        .map(|it| format!("{}: {:?}", it.reason, records[it.record]))
        .collect();
    for (record, mut command) in steps {
        if let Command::Archive(owner, expected, _) = &mut command {
            let progress = owner
                .entity()
                .and_then(|it| transfer::progress(&world.router, it).ok());
            *expected = progress.unwrap_or_default();
        }
        if !world.propose(command) {
            left_out.push(format!("refused: {:?}", records[record]));
        }
    }
    world.serve_store(&mut Choices::new(&[]));
    left_out
}

/// The records of all users, persistent rooms and pubsub nodes.
pub(crate) fn exported(World { router, store, .. }: &World) -> Vec<Record> {
    let users = router.users_after("").map(|(jid, _)| (jid, true));
    let rooms = GRAMMAR
        .all("room")
        .iter()
        .filter(|it| router.room(it).is_some_and(|it| it.settings.persistent));
    let rows = |of| {
        store
            .rows
            .iter()
            .filter(move |(key, _)| Some(key.0) == of)
            .map(|(_, row)| row)
    };
    let text = |text| match text {
        Text::Inline(text) => Some(text),
        Text::Stored(of, id) => {
            let row = rows(Some(of))
                .find(|it| it.id == id)
                .expect("the store has each item");
            Some(String::from_utf8_lossy(&row.data.0).into_owned())
        }
    };
    let mut records: Vec<Record> = Vec::new();
    for (owner, is_user) in users.chain(rooms.filter_map(|it| Some((BareJid::of(it)?, false)))) {
        let stored = transfer::stored(router, owner)
            .into_iter()
            .map(|(query, _)| {
                let selected = rows(Some(query.collection)).filter(|it| query.matches(it));
                (query.collection, selected.cloned().collect())
            });
        let Some(parts) = transfer::export(router, owner, &transfer::StoredRows(stored.collect()))
            .filter(|_| !erasure::is_suspended(router, owner.domain()))
        else {
            continue;
        };
        let parts = parts
            .into_iter()
            .flat_map(export::split)
            .filter_map(|part| {
                let texts = export::texts(&part).into_iter().map(text).collect();
                export::record_data(part, texts)
            });
        let archive = rows(transfer::archive_of(router, owner))
            .map(|row| export::archived(owner, row))
            .collect();
        let user = is_user.then(|| RecordData::User(user_data(router, owner)));
        let all = user
            .into_iter()
            .chain(parts)
            .chain([RecordData::Archive(archive)]);
        records.extend(all.map(|data| Record {
            owner: owner.to_string(),
            data,
        }));
    }

    for (id, node) in pubsub::all_nodes(router) {
        let items = pubsub::transfer::items_of(node).into_iter();
        let items = items.filter_map(|it| {
            Some(export::service_item(
                id.name,
                &it,
                text(it.payload.clone())?,
            ))
        });
        let mut rules = ServiceNode::of(id.name, node);

        // Guests and the users of suspended domains are not exported.
        rules.subscribers.retain(|it| {
            BareJid::of(it).is_none_or(|user| {
                !router.is_local(user.domain())
                    || records.iter().any(|it| it.owner == user.as_str())
            })
        });
        let all = [export::service_node(rules)].into_iter().chain(items);
        records.extend(all.map(|data| Record {
            owner: id.service.to_owned(),
            data,
        }));
    }
    records
}

fn user_data(router: &Router, user: BareJid<'_>) -> UserData {
    let membership = shared_roster::membership(router, user.as_str());
    UserData {
        groups: membership.map(|it| it.groups.clone()).unwrap_or_default(),
        group_details: xmpp_transfer::groups::details(router, user),
        ..UserData::default()
    }
}

/// The records as a document of XEP-0227, which must have all of them.
pub(crate) fn document(records: Vec<Record>) -> String {
    let mut writer = Writer::new(Vec::new()).expect("an export begins");
    records
        .into_iter()
        .for_each(|it| writer.add(it).expect("a record can be exported"));
    let left_out = writer.take_left_out();
    assert!(left_out.0.is_empty(), "the export leaves out {left_out:?}");
    let text = String::from_utf8(writer.finish().expect("an export ends")).expect("UTF-8");
    transports::check_document(&text);
    text
}

/// The groups stand for the members that they give, which also depend on settings of the cluster.
fn room_line(room: &RoomData) -> String {
    let details = room.group_details.clone().unwrap_or_default();
    let mut own = room.affiliations.clone();
    own.retain(|jid, _| !details.members.contains(jid));

    let rights = (own, details.groups, details.bookmark);
    format!("{:?}", (&room.settings, rights, &room.nicks, &room.subject))
}

/// A sorted line for each thing in the records. XML is not compared, because an import may add
/// declarations and ids.
fn inventory(records: &[Record]) -> Vec<String> {
    let mut lines = Vec::new();
    for Record { owner, data } in records {
        let mut add = |kind: &str, what: String| {
            let start = format!("{owner} {kind} ");
            let number = || {
                lines
                    .iter()
                    .filter(|it: &&String| it.starts_with(&start))
                    .count()
                    .to_string()
            };
            let line = format!("{start}{}", if what.is_empty() { number() } else { what });
            lines.push(line);
        };
        match data {
            RecordData::User(user) => add("user", format!("{:?}", user.groups)),
            RecordData::Vcard(_) => add("vCard", String::new()),
            RecordData::Private(_) => add("private", String::new()),
            RecordData::Waiting(all) => all.iter().for_each(|_| add("waiting", String::new())),
            RecordData::Room(room) => add("room", room_line(room)),
            RecordData::ArchivePreferences(text) => add("preferences", text.clone()),
            RecordData::Blocked(all) => all.iter().for_each(|it| add("blocked", it.clone())),
            RecordData::Archive(all) => all.iter().for_each(|it| add("archive", it.id.clone())),
            RecordData::Contacts(all) => all.iter().for_each(|it| {
                add(
                    "contact",
                    format!(
                        "{:?}",
                        (&it.jid, &it.name, &it.groups, it.to, it.from, it.pending_in)
                    ),
                )
            }),
            RecordData::Node(node) if node.roles.is_some() => add("feed", format!("{node:?}")),
            RecordData::Node(node) => {
                add(
                    "node",
                    format!("{:?}", (&node.name, &node.members, &node.outcasts)),
                );
                node.items.iter().for_each(|it| {
                    add(
                        "item",
                        format!("{} {} {:?}", node.name, it.id, it.publisher),
                    )
                });
            }
        }
    }
    lines.sort();
    lines
}
