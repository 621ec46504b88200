//! The hooks by which `tests/simulation` replaces the network and the timing of the disk.
//! They complement those of [`simulation`], and shipped programs lack them too.

use std::fmt::Debug;
use std::io;
use std::net::SocketAddr;
use std::sync::OnceLock;
use std::time::Duration;

use futures::future::BoxFuture;
use tokio::io::{AsyncRead, AsyncWrite};
use xmpp_base::system::simulation::{self, System};
use xmpp_core::router::Level;

/// The machine of the simulated node that runs on the calling thread.
pub trait Machine: System {
    /// Opens a connection to another machine.
    fn connect(&self, to: SocketAddr) -> BoxFuture<'static, io::Result<Box<dyn Socket>>>;

    /// How long the next sync of the log takes.
    fn disk_delay(&self) -> Duration;

    /// The version of the node's build.
    fn version(&self) -> &'static str;

    /// The highest level that the node's build supports.
    fn newest_level(&self) -> Level;
}

/// A simulated port for other nodes.
pub trait Port: Debug + Send + Sync {
    /// The next connection, and its source.
    fn accept(&self) -> BoxFuture<'_, io::Result<(Box<dyn Socket>, SocketAddr)>>;
}

/// A connection between nodes, real or simulated.
pub trait Socket: AsyncRead + AsyncWrite + Debug + Send + Sync + Unpin {
    /// Sets `TCP_NODELAY`.
    ///
    /// # Errors
    /// The system refused the option.
    fn set_nodelay(&self, nodelay: bool) -> io::Result<()>;
}

impl Socket for tokio::net::TcpStream {
    fn set_nodelay(&self, nodelay: bool) -> io::Result<()> {
        Self::set_nodelay(self, nodelay)
    }
}

/// Makes all nodes of this process simulated ones. Further calls have no effect.
pub fn install(machine: &'static dyn Machine) {
    simulation::install(machine);
    MACHINE.get_or_init(|| machine);
}

/// `None` unless this process is a simulation.
pub(crate) fn machine() -> Option<&'static dyn Machine> {
    MACHINE.get().copied()
}

static MACHINE: OnceLock<&'static dyn Machine> = OnceLock::new();
