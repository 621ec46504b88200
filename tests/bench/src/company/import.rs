//! Loads a company into a cluster of ours through the admin request `import`, and restarts the
//! nodes.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use tokio::time::sleep;
use xmpp_node_api::admin::transfer::{
    Contact, Import, Message, PepItem, PepNode, Record, RecordData, RoomData, ScramKeys, UserData,
};
use xmpp_node_api::admin::{AffiliationName, Chat, Request, RoomSettings, Secret, call};
use xmpp_node_api::time::Timestamp;
use xmpp_rules::size::Size;
use xmpp_tests::crowd::user;
use xmpp_tests::lab::{Lab, within};

use super::content::{Node, Stored};
use super::{Company, GROUP, address, full_name, room_address, room_title, team};
use crate::population::{ITERATIONS, SALT, keys};
use crate::server::Server;

/// The restart drops the memory that the import has left behind, as the peers start after their
/// data was written.
pub(crate) async fn load(server: &Server, company: &Company, say: &dyn Fn(&str)) -> Result<()> {
    let lab = server.lab().context("the cluster is ours")?;
    server.rooms().await?;
    let chat = Request::SetChat(Box::<Chat>::default());
    lab.cluster.call(0, &chat).await?;
    set_size(lab, company.people.try_into()?).await?;

    let (people, rooms, keys) = (company.people, company.members.len(), scram_keys());
    say(&format!("importing {people} accounts and {rooms} rooms"));
    send(lab, Erased::LeftOut, 0..people, 2000, |person| {
        vec![account(company, person, &keys)]
    })
    .await?;
    send(lab, Erased::LeftOut, 0..rooms, 40, |number| {
        room(company, number)
    })
    .await?;
    for first in (0..people).step_by(PROGRESS) {
        say(&format!("importing the data of people from {first}"));
        let some = first..people.min(first + PROGRESS);
        send(lab, Erased::LeftOut, some, 16, |person| {
            account_data(company, person)
        })
        .await?;
    }
    let is_stored = async || server.has_stored_all().await.unwrap_or(false);
    within(SLOW, "the stores have the company", is_stored).await?;

    say("restarting the nodes");
    force_snapshot(lab, company).await?;
    for node in 0..server.nodes.len() {
        lab.cluster.kill(node).await;
    }
    for node in 0..server.nodes.len() {
        lab.cluster.start_node(node)?;
    }
    healthy(lab).await.map(drop)
}

/// Imports the archives of all people and rooms again.
pub(crate) async fn restore_history(lab: &Lab, company: &Company) -> Result<()> {
    let archive = |owner: String, stored: Vec<Stored>| {
        owned_by(&owner, vec![RecordData::Archive(messages(stored))])
    };
    let of_person = |person: usize| archive(address(person), company.archive(person));
    send(lab, Erased::Included, 0..company.people, 16, of_person).await?;
    let of_room = |room: usize| archive(room_address(room), company.room_archive(room));
    send(lab, Erased::Included, 0..company.members.len(), 40, of_room).await
}

/// Keeps the default limits and budgets, and sets the expected number of users only if it exceeds
/// the default.
async fn set_size(lab: &Lab, people: u32) -> Result<()> {
    let client = lab.cluster.client(healthy(lab).await?);
    let expected_users = (people > Size::DEFAULT_USERS).then_some(people);
    client.request(call::SetSize { expected_users }).await?;
    Ok(())
}

/// Adds and removes a user. All nodes then write a snapshot, and purge their logs.
pub(crate) async fn force_snapshot(lab: &Lab, company: &Company) -> Result<()> {
    let (extra, keys) = (company.people, scram_keys());
    send(lab, Erased::LeftOut, extra..extra + 1, 1, |it| {
        vec![account(company, it, &keys)]
    })
    .await?;
    let files = lab.cluster.sites().iter().map(|it| it.dir.join(SCRUBBED));
    let read = |file| Some((fs::read(&file).ok()?, file));
    let scrubbed: Vec<(Vec<u8>, PathBuf)> = files.filter_map(read).collect();
    let leader = healthy(lab).await?;
    let applied = lab.metric(leader, "xmpp_raft_applied_index").await?;
    let name = user(extra);
    lab.cluster
        .call(leader, &Request::RemoveUser { name })
        .await?;
    snapshots_after(lab, applied).await?;
    // A node that is killed before the purge repeats the snapshot at its next start.
    for (old, file) in &scrubbed {
        let has_changed = async || fs::read(file).is_ok_and(|new| !new.is_empty() && new != *old);
        within(SLOW, "each node purges its log", has_changed).await?;
    }
    Ok(())
}

/// Waits until every node has a snapshot beyond this index of the log.
pub(crate) async fn snapshots_after(lab: &Lab, index: f64) -> Result<()> {
    for node in 0..lab.cluster.sites().len() {
        let has_it = async || {
            let snapshot = lab.metric(node, "xmpp_raft_snapshot_index").await;
            snapshot.is_ok_and(|it| it > index)
        };
        within(SLOW, "each node writes a snapshot", has_it).await?;
    }
    Ok(())
}

/// Waits until all nodes are ready, which takes long with a large state. Returns the leader.
pub(crate) async fn healthy(lab: &Lab) -> Result<usize> {
    lab.cluster.whole(SLOW).await?;
    for node in 0..lab.cluster.sites().len() {
        let is_ready = async || matches!(lab.page(node, "/readyz").await, Ok((200, _)));
        within(SLOW, "each node is ready", is_ready).await?;
    }
    Ok(lab.cluster.whole(SLOW).await?)
}

/// What an import does with messages that were cleared.
#[derive(Clone, Copy, PartialEq)]
enum Erased {
    LeftOut,
    Included,
}

/// Imports the records of some people or rooms, `each` of them in one request.
async fn send(
    lab: &Lab,
    erased: Erased,
    numbers: std::ops::Range<usize>,
    each: usize,
    records: impl Fn(usize) -> Vec<Record>,
) -> Result<()> {
    let client = lab.cluster.client(healthy(lab).await?);
    let import = async |first: usize| {
        let began = Instant::now();
        let answer = loop {
            let records = (first..numbers.end.min(first + each))
                .flat_map(&records)
                .collect();
            let import = Import {
                include_erased: erased == Erased::Included,
                records,
                dry_run: false,
            };
            match client.request(call::Import(import.into())).await {
                // An import can be repeated, for example after an election during a large snapshot.
                Err(_) if began.elapsed() < RETRY => sleep(Duration::from_secs(1)).await,
                answer => break answer?,
            }
        };
        ensure!(
            answer.left_out.is_empty(),
            "not imported: {:?}",
            answer.left_out.first()
        );
        Ok(())
    };
    let requests = stream::iter(numbers.clone().step_by(each)).map(import);
    requests.buffer_unordered(3).try_collect().await
}

fn scram_keys() -> ScramKeys {
    let [stored_key, server_key] = keys().map(|key| Secret::new(BASE64_STANDARD.encode(key)));
    ScramKeys {
        iterations: ITERATIONS.get(),
        salt: BASE64_STANDARD.encode(SALT),
        stored_key,
        server_key,
    }
}

fn account(company: &Company, person: usize, keys: &ScramKeys) -> Record {
    let data = UserData {
        scram_sha_256: Some(keys.clone()),
        groups: Vec::from_iter((person < company.group).then(|| GROUP.to_owned())),
        display_name: full_name(person),
        ..UserData::default()
    };
    Record {
        owner: address(person),
        data: RecordData::User(data),
    }
}

fn account_data(company: &Company, person: usize) -> Vec<Record> {
    let contact = |other| Contact {
        jid: address(other),
        name: full_name(other),
        groups: vec![team(other)],
        to: true,
        from: true,
        ..Contact::default()
    };
    let contacts = company.contacts(person).into_iter().map(contact);
    let mut all = vec![RecordData::Contacts(contacts.collect())];
    all.extend(company.nodes(person).into_iter().map(node));
    let offline = messages(company.offline(person));
    all.extend((!offline.is_empty()).then_some(RecordData::Waiting(offline)));
    all.push(RecordData::Archive(messages(company.archive(person))));
    owned_by(&address(person), all)
}

fn node(node: Node) -> RecordData {
    let fields = node.options();
    let field =
        |(name, value): &(&str, &str)| (format!("pubsub#{name}"), vec![(*value).to_owned()]);
    let items = node
        .items
        .into_iter()
        .map(|(id, payload)| PepItem::new(id, payload));
    RecordData::Node(PepNode {
        name: node.name,
        config: fields.iter().map(field).collect(),
        items: items.collect(),
        ..PepNode::default()
    })
}

fn room(company: &Company, room: usize) -> Vec<Record> {
    let members = &company.members[room];
    let member = |person: &usize| (address(*person), AffiliationName::Member);
    let mut affiliations: BTreeMap<_, _> = members.iter().map(member).collect();
    affiliations.insert(address(members[0]), AffiliationName::Owner);
    let data = RoomData {
        settings: RoomSettings {
            title: Some(room_title(room)),
            persistent: Some(true),
            members_only: Some(true),
            non_anonymous: Some(true),
            ..RoomSettings::default()
        },
        affiliations,
        ..RoomData::default()
    };
    let archive = RecordData::Archive(messages(company.room_archive(room)));
    owned_by(
        &room_address(room),
        vec![RecordData::Room(data.into()), archive],
    )
}

fn messages(stored: Vec<Stored>) -> Vec<Message> {
    let message = |it: Stored| Message {
        id: it.id,
        time: Timestamp::from_unix_ms(1000 * it.time),
        stanza: it.stanza,
    };
    stored.into_iter().map(message).collect()
}

fn owned_by(owner: &str, all: Vec<RecordData>) -> Vec<Record> {
    let record = |data| Record {
        owner: owner.to_owned(),
        data,
    };
    all.into_iter().map(record).collect()
}

/// The timeout of steps whose duration grows with the company.
const SLOW: Duration = Duration::from_secs(600);
/// In this file, a node records that it has purged its log.
const SCRUBBED: &str = "snapshots/scrubbed.json";
const RETRY: Duration = Duration::from_secs(120);
/// People between two lines of progress.
const PROGRESS: usize = 10_000;
