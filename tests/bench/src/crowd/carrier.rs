//! Carries the connections for which this process may not open files.
//!
//! A child process holds their sockets, and passes their bytes through one pipe. TLS and XMPP stay
//! here, so that one script checks all clients, and a server sees ordinary connections.

mod pipe;

use std::future::ready;
use std::io;
use std::iter::repeat_n;
use std::net::SocketAddr;
use std::os::fd::{AsFd as _, OwnedFd};
use std::os::unix::net::UnixStream;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use anyhow::Result;
use rustix::process::{Resource, getrlimit};
use tokio::io::{DuplexStream, duplex};
use tokio::process::{Child, Command};
use xmpp_tests::client::{Client, Clients};

use self::pipe::{Event, Pipe};
use super::OTHER_FILES;

/// Where a client has its socket.
#[derive(Clone)]
pub(crate) enum Line {
    /// In this process.
    Direct,
    /// In a child process.
    Carried(Arc<Carrier>),
}

impl Line {
    /// One for each client. As many as possible are direct.
    pub(crate) fn for_clients(clients: usize) -> Result<Vec<Self>> {
        let files = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
        let of_process = usize::try_from(files.saturating_sub(OTHER_FILES))?.max(1);
        let mut lines = vec![Self::Direct; clients.min(of_process)];
        while lines.len() < clients {
            let count = of_process.min(clients - lines.len());
            lines.extend(repeat_n(Self::Carried(Arc::new(Carrier::start()?)), count));
        }
        Ok(lines)
    }

    /// Opens a stream and waits for its features.
    pub(super) async fn connect(&self, all: &Arc<Clients>, to: SocketAddr) -> Result<Client> {
        match self {
            Self::Direct => all.connect(to).await,
            Self::Carried(carrier) => all.over(all.encrypt(carrier.connect(to)).await?).await,
        }
    }
}

/// A child process that holds sockets. Dropping this ends it.
pub(crate) struct Carrier {
    pipe: Arc<Pipe>,
    opened: AtomicU32,
    _child: Child,
}

impl Carrier {
    fn start() -> Result<Self> {
        let (ours, theirs) = UnixStream::pair()?;
        let child = Command::new(std::env::current_exe()?)
            .arg("--as-carrier")
            .env("TOKIO_WORKER_THREADS", "1")
            .stdin(OwnedFd::from(theirs))
            .kill_on_drop(true)
            .spawn()?;
        Ok(Self {
            pipe: Pipe::start(ours)?.0,
            opened: AtomicU32::new(0),
            _child: child,
        })
    }

    /// If the server refuses the connection, the returned stream ends.
    fn connect(&self, to: SocketAddr) -> DuplexStream {
        let connection = self.opened.fetch_add(1, Ordering::Relaxed);
        let (client, carried) = duplex(BUFFER_BYTES);
        self.pipe.carry(connection, ready(io::Result::Ok(carried)));
        self.pipe.send(connection, Event::Open(to));
        client
    }
}

/// Carries connections until the parent closes the pipe, which is the standard input.
///
/// # Errors
/// If the standard input is not a Unix socket.
pub async fn serve() -> Result<()> {
    let input = io::stdin().as_fd().try_clone_to_owned()?;
    let (_pipe, receiving) = Pipe::start(UnixStream::from(input))?;
    Ok(receiving.await?)
}

const BUFFER_BYTES: usize = 64 << 10;
