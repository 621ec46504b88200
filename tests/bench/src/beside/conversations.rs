//! Measures the first page of `list_conversations` for users with large archives or many rooms, and
//! checks that it writes nothing to the log. The archives are filled as in [`super::history`].

use std::path::Path;
use std::time::Instant;

use anyhow::{Context as _, Result, ensure};
use serde_json::{Value, json};
use xmpp_core::modules::store::{Change, Data, Record as Stored, Row};
use xmpp_demo::site::DOMAIN;
use xmpp_node_api::admin::{ConversationSearch, call};
use xmpp_store::{Batch, Database as _, Sqlite};
use xmpp_tests::lab::Lab;

use super::Plan;
use super::history::{id, write_stores};
use crate::record::{Figure, Figures, Record};
use crate::report::{milliseconds, quantile};
use crate::server::{OURS, Server};

/// A user whose list is measured.
struct Case {
    user: &'static str,
    title: &'static str,
    /// The count of each conversation on the first page.
    unread: u32,
    /// For the age of a message, its contact and whether the user has sent it.
    message: fn(u64) -> (u64, bool),
}

pub(super) async fn run(
    binary: &Path,
    plan: &Plan,
    record: &mut Record,
    say: &dyn Fn(&str),
) -> Result<()> {
    let server = Server::chatting(binary, 0).await?;
    let lab = server.lab().context("the cluster is ours")?;
    record.programs.insert(server.version.clone());

    let messages = *plan.messages.first().context("--messages is empty")?;
    say(&format!(
        "conversations: writing {messages} messages for each user"
    ));
    prepare(lab, messages / MESSAGES_PER_ROOM).await?;
    write_stores(&server, |store| fill(store, messages)).await?;

    for round in 1..=plan.rounds {
        say(&format!("conversations, round {round}"));
        for case in &CASES {
            server.calm().await;
            let title = format!("{messages} messages, {}", case.title);
            record.note(&title, OURS, measure(lab, case).await);
        }
    }
    Ok(())
}

async fn prepare(lab: &Lab, rooms: u64) -> Result<()> {
    // The first message of a user makes the collection.
    for Case { user, .. } in &CASES {
        ask(
            lab,
            json!({ "put_user": { "name": user, "password": "only for benchmarks" } }),
        )
        .await?;
        ask(
            lab,
            json!({ "send_message": { "from": user, "to": user, "text": "Note" } }),
        )
        .await?;
    }

    ask(lab, json!({ "serve_rooms": {} })).await?;
    for number in 0..rooms {
        let room = format!("order-{number}@conference.{DOMAIN}");
        let members = json!({ format!("seller@{DOMAIN}"): "member" });
        ask(
            lab,
            json!({ "create_room": { "name": room, "affiliations": members } }),
        )
        .await?;
        ask(
            lab,
            json!({ "send_message": { "to": room, "text": "Paid" } }),
        )
        .await?;
    }
    Ok(())
}

async fn ask(lab: &Lab, request: Value) -> Result<()> {
    lab.cluster
        .call(0, &serde_json::from_value(request)?)
        .await?;
    Ok(())
}

fn fill(store: &Sqlite, messages: u64) -> Result<()> {
    let notes = store.read(0, u64::MAX)?.records;
    for case in &CASES {
        let user = format!("{}@{DOMAIN}", case.user);
        let note = notes.iter().find_map(|it| match &it.change {
            Change::Put(of, row) if row.peer == user => Some((*of, row.id)),
            _ => None,
        });
        let (archive, note) = note.context("a user has no archive")?;

        let put = |number| {
            let (contact, is_own) = (case.message)(messages - 1 - number);
            let peer = format!("contact{contact}@{DOMAIN}");
            let (from, to) = if is_own {
                (&user, &peer)
            } else {
                (&peer, &user)
            };
            let text = format!(
                "<message xmlns='jabber:client' from='{from}' to='{to}' type='chat' id='m{number}'>\
                 <body>Has order {number} shipped?</body></message>"
            );
            Change::Put(
                archive,
                Row {
                    id: id(number),
                    peer,
                    data: Data(text.into()),
                },
            )
        };
        let changes = (0..messages).map(put).chain([Change::erase(archive, note)]);

        let after = store.cursor()?;
        let records = changes
            .zip(after + 1..)
            .map(|(change, number)| Stored { number, change });
        store.write(&Batch {
            after,
            through: after + messages + 1,
            records: records.collect(),
        })?;
    }

    while store.index()? {}
    Ok(store.sync().map(drop)?)
}

async fn measure(lab: &Lab, case: &Case) -> Result<Figures> {
    let node = lab.follower().await?;
    let client = lab.cluster.client(node);
    let search = ConversationSearch {
        name: case.user.to_owned(),
        ..ConversationSearch::default()
    };

    let before = lab.status(node).await?.applied;
    let mut times = Vec::new();
    for _ in 0..REQUESTS {
        let began = Instant::now();
        let page = client
            .request(call::ListConversations(search.clone().into()))
            .await?;
        times.push(began.elapsed());

        let counts: Vec<_> = page.conversations.iter().map(|it| it.unread).collect();
        ensure!(counts == [case.unread; 20], "wrong counts: {counts:?}");
    }

    // The leader's timers write a few entries.
    let entries = lab.status(node).await?.applied - before;
    ensure!(
        entries < REQUESTS / 2,
        "{REQUESTS} lists wrote {entries} log entries"
    );

    times.sort_unstable();
    let median = milliseconds(quantile(&times, 0.5));
    ensure!(
        cfg!(debug_assertions) || median <= MAX_MS,
        "a list takes {median} ms"
    );
    Ok([(Figure::PageMs, median)].into())
}

const CASES: [Case; 4] = [
    Case {
        user: "regular",
        title: "answered chats",
        unread: 3,
        message: answered,
    },
    Case {
        user: "absent",
        title: "all unread",
        unread: 100,
        message: |age| (age % 20, false),
    },
    Case {
        user: "desk",
        title: "first-time contacts",
        unread: 2,
        message: |age| (age / 2, false),
    },
    Case {
        user: "seller",
        title: "a room for every 20",
        unread: 1,
        message: answered,
    },
];

/// 200 contacts take turns with ten messages each.
const fn answered(age: u64) -> (u64, bool) {
    (age / 10 % 200, age % 10 == 3)
}

const MESSAGES_PER_ROOM: u64 = 20;
const REQUESTS: u64 = 50;
const MAX_MS: f64 = 50.0;
