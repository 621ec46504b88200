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
use crate::company::{Company, room_name};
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
    server.set_chat(Some(RETENTION_DAYS)).await?;
    let has_expired = async || matches!(archived(server).await, Ok(0));
    until("old history expires", has_expired).await?;

    for room in 0..company.members.len() {
        let name = room_name(room);
        lab.cluster.call(0, &Request::ClearRoom { name }).await?;
    }

    // An import leaves out what is beyond the retention.
    server.set_chat(None).await?;
    restore_history(lab, company).await
}

/// The size of the first person's archive.
async fn archived(server: &Server) -> Result<u64> {
    let mut client = server.session(&user(0), 0, Access::Tcp).await?;
    let count = client.archived().await?;
    client.close().await?;
    Ok(count)
}

/// The least age of the company's history.
pub(super) const AGE_DAYS: u32 = RETENTION_DAYS + 1;
const RETENTION_DAYS: u32 = 1;
