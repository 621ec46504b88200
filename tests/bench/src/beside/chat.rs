//! Users chat, and the server archives every message. Queries check that after each measurement.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use futures::future::try_join_all;
use tokio::time::{Instant, sleep};
use xmpp_tests::client::Client;
use xmpp_tests::crowd::{self, crowd};
use xmpp_tests::lab::TIMEOUT;
use xmpp_tests::measure::Threads;

use super::Plan;
use super::comparison::deliveries;
use crate::load::{self, Ends, Load, Mode};
use crate::record::{Figure, Figures};
use crate::server::Server;

/// Whether the user with this number is at the partner of the server. The users 0 and 1 are a pair,
/// and so on.
pub(super) type Placement = fn(usize) -> bool;

/// All users are at the server itself.
pub(super) const LOCAL: Placement = |_| false;

/// Lets so many `users` chat for so long while `uploaders` others upload one file after the other.
///
/// The CPU time counts from before the first message until all stores have synced the last one,
/// and are idle.
pub(super) async fn measure(
    server: &Server,
    users: usize,
    (mode, uploaders, placement): (Mode, usize, Placement),
    plan: &Plan,
    during: Duration,
) -> Result<Figures> {
    ensure!(
        users + uploaders <= crowd::USERS,
        "at most {} users can chat",
        crowd::USERS
    );
    let mut chatting = sessions(server, placement, 0, users).await?;
    let mut uploading = sessions(server, LOCAL, users, uploaders).await?;
    let before = archived(&mut chatting).await?;
    server.calm().await;

    let (bytes, threads) = (plan.bytes, Threads::of(server.pids()));
    let (measured, (uploaded, spent)) = load::run_and(
        Ends::Clients(chatting),
        Load { mode, bytes },
        Duration::ZERO,
        upload(server, &mut uploading, during),
        async |uploaded| (uploaded, until_stored(server, || threads.since()).await),
    )
    .await?;
    let (uploaded, spent) = (uploaded?, spent?);
    ensure!(measured.received > 0, "no message arrived in time");

    let mut asking = sessions(server, placement, 0, users).await?;
    let (added, delivered) = (archived(&mut asking).await? - before, measured.delivered);
    for (_, client) in asking.into_iter().chain(uploading) {
        drop(client.serve(|_| ()));
    }
    ensure!(
        added == 2 * delivered,
        "{delivered} messages were delivered, and the archives of both parties have {added} more"
    );
    let mut figures = deliveries(&measured);
    let (figure, value) = match uploaded {
        0 => (Figure::CpuUs, spent.as_secs_f64() * 1e6 / delivered as f64),
        _ => (Figure::UploadedMb, uploaded as f64 / 1e6 / measured.seconds),
    };
    figures.insert(figure, value);
    Ok(figures)
}

/// A session for each of some users, on one node after the other.
pub(super) async fn sessions(
    server: &Server,
    placement: Placement,
    first: usize,
    users: usize,
) -> Result<Vec<(String, Client)>> {
    let leader = server.first().await?;
    crowd(users, async |number| {
        let partner = server.partner.as_deref().filter(|_| placement(number));
        let side = partner.unwrap_or(server);
        side.client_of(first + number, leader + number).await
    })
    .await
}

/// The messages in the archives of all these users.
pub(super) async fn archived(clients: &mut [(String, Client)]) -> Result<u64> {
    let mut all = 0;
    for (address, client) in clients {
        all += client.archived().await.context(address.clone())?;
    }
    Ok(all)
}

/// Lets each client begin uploads for so long, at one node after the other. Returns their bytes.
async fn upload(
    server: &Server,
    clients: &mut [(String, Client)],
    during: Duration,
) -> Result<usize> {
    let (end, file) = (Instant::now() + during, &vec![1; FILE_BYTES]);
    let sites = server.lab().map_or(&[][..], |lab| lab.cluster.sites());
    let placed = clients.iter_mut().zip(sites.iter().cycle());
    let uploads = placed.map(async |((_, client), site)| {
        let mut bytes = 0;
        while Instant::now() < end {
            client.upload(site.addresses.websocket, file).await?;
            bytes += file.len();
        }
        anyhow::Ok(bytes)
    });
    let (bytes, ()) = tokio::join!(try_join_all(uploads), sleep(during));
    Ok(bytes?.into_iter().sum())
}

/// Asking a node costs it CPU time, so the time is read first, and holds only if all was stored by
/// then.
pub(super) async fn until_stored<T>(server: &Server, read: impl Fn() -> T) -> Result<T> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        sleep(SYNCED).await;
        server.calm().await;
        let spent = read();

        // A server that stays busy is measured as it is.
        let is_late = Instant::now() >= deadline;
        if (is_late || server.stays_calm().await) && server.has_stored_all().await? {
            return Ok(spent);
        }
        ensure!(!is_late, "the stores do not catch up");
    }
}

/// The usual number of users who chat, in pairs.
pub(super) const USERS: usize = 20;
const FILE_BYTES: usize = 1 << 20;
/// The time in which our stores usually sync a record. The peers wait as long, so all pay for the
/// same time at rest.
const SYNCED: Duration = Duration::from_millis(1300);
