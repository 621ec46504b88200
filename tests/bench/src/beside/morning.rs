//! The morning's login: each user logs in, fetches the roster and sends presence, until all have
//! the presence of all their contacts.

use std::sync::Arc;
use std::time::Instant;

use anyhow::{Result, ensure};
use xmpp_tests::crowd::crowd;

use super::tally::Tally;
use crate::measure::Meter;
use crate::population::Population;
use crate::record::{Figure, Figures};
use crate::report::mebibytes;
use crate::server::Server;

/// The latency is that from connecting until the roster has come.
pub(super) async fn measure(server: &Server, population: Population) -> Result<Figures> {
    let Population {
        users, contacts, ..
    } = population;
    if server.pids().is_empty() {
        server.revive(0).await?;
        server.calm().await;
    }
    let (tally, turn) = (
        Arc::<Tally>::default(),
        server.clients().await?.next_number(),
    );
    let start = (Meter::start(server.pids()), Instant::now());
    let clients = crowd(users, async |user| {
        let began = Instant::now();
        let (address, mut client) = server.client_of(user, user).await?;
        let items = client.mutual_contacts().await?;
        ensure!(items == contacts, "{address} has {items} contacts");
        tally.waited(began);
        client.send(PRESENCE).await?;
        let mut missing: Vec<_> = population.contacts_of(user).collect();
        let tally = Arc::clone(&tally);
        Ok(client.serve(move |stanza| {
            // A presence may come twice: as the answer to a probe, and as a broadcast.
            if tally.type_of(stanza).is_empty()
                && let Some(from) = stanza.attribute("from")
                && let Some(Ok(number)) = from.rsplit_once("/r").map(|it| it.1.parse::<usize>())
                && number / users > turn
                && let Some(at) = missing.iter().position(|it| *it == number % users)
            {
                missing.swap_remove(at);
                tally.count(true);
            }
        }))
    })
    .await?;
    let due = (users * contacts) as u64;
    let mut figures = tally.figures(server, due, start).await?;
    figures.insert(Figure::MemoryMib, mebibytes(server.memory().sum()));
    // A peer would need another minute to tell all contacts of all who leave.
    if server.nodes.len() == 1 {
        server.kill(0).await;
    }
    drop(clients);
    tally.left().await;
    Ok(figures)
}

const PRESENCE: &str = "<presence><priority>0</priority><status>At my desk</status>\
    <c xmlns='http://jabber.org/protocol/caps' hash='sha-1' node='https://client.example.test' ver='9LjPAcC6YBaI2Zc3NGmgUOV3FGs='/>\
    <x xmlns='vcard-temp:x:update'><photo>5f1c0de7a3b94e62d80c7715aa90b3c4e6d2f817</photo></x></presence>";
