//! The hooks by which `tests/simulation` replaces a node's ports, store and services. They
//! complement those of [`xmpp_replication::simulation`], and shipped programs lack them too.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use xmpp_replication::consensus::handover::Services;
use xmpp_replication::simulation::{Machine, Port};
use xmpp_store::{Database, Error};

use crate::node::Node;

/// The host of the simulated node that runs on the calling thread.
pub trait Host: Machine + Services {
    /// Receives the node before its tasks start.
    fn opened(&self, node: &Arc<Node>);

    /// Opens the port for other nodes. A simulated node has no other.
    fn bind(&self, address: SocketAddr) -> Box<dyn Port>;

    /// Opens the store in `dir`.
    ///
    /// # Errors
    /// The store has a simulated fault.
    fn open_store(&self, dir: &Path) -> Result<Arc<dyn Database>, Error>;

    /// How long the next call of the store takes.
    fn store_delay(&self) -> Duration;
}

/// Makes all nodes of this process simulated ones. Further calls have no effect.
pub fn install(host: &'static dyn Host) {
    xmpp_replication::simulation::install(host);
    HOST.get_or_init(|| host);
}

/// `None` unless this process is a simulation.
pub(crate) fn host() -> Option<&'static dyn Host> {
    HOST.get().copied()
}

static HOST: OnceLock<&'static dyn Host> = OnceLock::new();
