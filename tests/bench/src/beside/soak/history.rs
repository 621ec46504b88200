//! Keeps the archives at the same size on every morning.
//!
//! The shortest retention is a day, so no message of a run expires within it. The company's history
//! is older than that: each night, it expires and is imported again. Rooms are also cleared.
//! Nothing clears the archive of a person, so only visitors archive their personal messages.

use anyhow::{Context as _, Result};
use xmpp_node_api::admin::Request;
use xmpp_tests::crowd::{crowd, user};
use xmpp_tests::lab::until;

use crate::company::import::restore_history;
use crate::company::{Company, address, room_address, room_name};
use crate::server::{Access, Server};

/// Sets the archive preferences of everybody who logs in (XEP-0441).
pub(super) async fn turn_personal_archives_off(server: &Server, company: &Company) -> Result<()> {
    let turn_off = async |person: usize| {
        let mut client = server.session(&user(person), person, Access::Tcp).await?;
        let preferences = "<prefs xmlns='urn:xmpp:mam:2' default='never'/>";
        client.ask("type='set'", preferences).await?;
        client.close().await
    };
    crowd(company.active().len(), turn_off).await.map(drop)
}

/// Empties all archives, and imports the history again. The next day checks their sizes.
pub(super) async fn turn_over(server: &Server, company: &Company) -> Result<()> {
    let lab = server.lab().context("the cluster is ours")?;
    let retain = async |days| {
        let name = room_name(0);
        let request = Request::SetRoomRetention { name, days };
        Ok(lab.cluster.call(0, &request).await.map(drop)?)
    };
    expire((server, company), 0, retain(Some(RETENTION_DAYS))).await?;
    retain(None).await?;

    expire((server, company), 1, server.set_chat(Some(RETENTION_DAYS))).await?;
    let is_empty = async || matches!(archived(server, 0, &address(0)).await, Ok(0));
    until("the history of a person expires", is_empty).await?;

    for room in 0..company.members.len() {
        let name = room_name(room);
        lab.cluster.call(0, &Request::ClearRoom { name }).await?;
    }

    // An import leaves out what is beyond the retention.
    server.set_chat(None).await?;
    restore_history(lab, company).await
}

/// Waits until a new retention has taken the imported messages from a room, and no others.
async fn expire(
    (server, company): (&Server, &Company),
    room: usize,
    set_retention: impl Future<Output = Result<()>>,
) -> Result<()> {
    let (member, address) = (company.members[room][0], room_address(room));
    let before = archived(server, member, &address).await?;
    let imported = company.archived_in(room).0.count() as u64;

    set_retention.await?;
    let has_expired = async || {
        let left = archived(server, member, &address).await;
        left.is_ok_and(|it| it + imported == before)
    };
    until(&format!("the history of {address} expires"), has_expired).await
}

/// The size of an archive that this person may read.
async fn archived(server: &Server, person: usize, archive: &str) -> Result<u64> {
    let mut client = server.session(&user(person), person, Access::Tcp).await?;
    let count = client.archived_in(archive).await?;
    client.close().await?;
    Ok(count)
}

/// The least age of the company's history.
pub(super) const AGE_DAYS: u32 = RETENTION_DAYS + 1;
const RETENTION_DAYS: u32 = 1;
