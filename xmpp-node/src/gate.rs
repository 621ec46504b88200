//! The gate through which a node reaches anything outside its cluster.
//!
//! A copy of a cluster has all that it needs to act in the name of its original, which may still
//! run. So the gate is closed for a cluster that was restored from a backup, until it takes over,
//! and for a process that the operator has isolated.
//!
//! Only a [`Pass`] opens a connection: `scripts/check/layers.toml` forbids the other ways. The gate
//! never closes again while a process runs, so a pass stays valid.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use reqwest::ClientBuilder;
use tokio::net::TcpStream;
use xmpp_base::runtime::managed;
use xmpp_core::router::Router;
use xmpp_outgoing::{Route, Trust, s3};
use xmpp_store::{Epoch, Shared};

const RESTORED: &str = "this cluster was restored and its original may still run, so it reaches \
     nothing outside until `xmpp cluster take-over`";

/// The permission to reach something outside the cluster.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pass(());

/// The pass for whatever others would take for an act of the original, or else why there is none.
pub(crate) fn pass(router: &Router) -> Result<Pass, String> {
    let pass = pass_to_bucket()?;
    match router.awaits_takeover() {
        true => Err(RESTORED.to_owned()),
        false => Ok(pass),
    }
}

/// The pass for reading the bucket, and for trying one that an administrator has just named.
pub(crate) fn pass_to_bucket() -> Result<Pass, String> {
    managed::check_not_isolated().map(Pass)
}

/// The pass for the store in PostgreSQL.
pub(crate) fn pass_to_database() -> Result<Pass, String> {
    // A restored state does not name the original's database, and neither a restore nor a move
    // accepts one that has the store of another cluster. Only a copied volume does.
    match managed::is_drill() {
        true => Ok(Pass(())),
        false => managed::check_not_isolated().map(Pass),
    }
}

/// The pass for asking who somebody is. Without it, nobody could log in to check a copy.
pub(crate) const PASS_FOR_LOGINS: Pass = Pass(());

impl Pass {
    /// See [`xmpp_outgoing::builder`].
    pub(crate) fn http(
        self,
        route: Route,
        trust: Trust<'_>,
    ) -> Result<ClientBuilder, rustls::Error> {
        xmpp_outgoing::builder(route, trust)
    }

    /// See [`xmpp_outgoing::connect`].
    pub(crate) async fn connect(self, address: SocketAddr) -> io::Result<TcpStream> {
        xmpp_outgoing::connect(address).await
    }

    /// A client of a bucket.
    pub(crate) fn bucket(
        self,
        place: s3::Settings,
        key: &s3::AccessKey,
    ) -> Result<s3::Client, String> {
        s3::Client::with_key(place, key).map_err(|error| error.to_string())
    }

    /// See [`xmpp_store::postgresql`].
    pub(crate) fn database(
        self,
        url: &str,
        ca: Option<&str>,
        cluster: &str,
        epochs: &[Epoch],
    ) -> Result<Arc<dyn Shared>, xmpp_store::Error> {
        xmpp_store::postgresql(url, ca, cluster, epochs)
    }
}
