//! The network between the nodes of a [`Lab`](crate::lab::Lab): a proxy in front of each peer port,
//! which delays bytes or holds them back. No socket closes by a fault, and it takes no privileges.
//!
//! The proxies have threads of their own, since the timers of tokio cannot delay bytes by less than
//! a millisecond.

use std::collections::HashMap;
use std::fs;
use std::io::{self, Read as _, Write as _};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use parking_lot::{Condvar, Mutex};
use xmpp_demo::Cluster;
use xmpp_node_api::address::HostPort;
use xmpp_node_api::config::Config;

/// Reads that may be under way in one direction of a connection.
const UNDER_WAY: usize = 4096;

/// See the module documentation. Dropping it closes the proxies' ports.
#[derive(Debug, Default)]
pub struct Links(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    state: Mutex<State>,
    healed: Condvar,
}

#[derive(Debug, Default)]
struct State {
    round_trip: Duration,
    /// The proxy of each peer port.
    proxies: HashMap<SocketAddr, SocketAddr>,
    /// Nothing passes on connections to this peer port.
    closed: Option<SocketAddr>,
    /// Nothing passes on connections that this process has dialled.
    muted: Option<u32>,
    dropped: bool,
}

/// A connection through a proxy.
#[derive(Debug, Clone, Copy)]
struct Route {
    /// The port from which it was dialled.
    caller: u16,
    proxy: u16,
    target: SocketAddr,
}

impl Links {
    /// Changes the configuration of a node so that others reach it, and it reaches its seeds,
    /// through proxies.
    ///
    /// # Panics
    /// The function that is returned panics if there is no free port.
    pub fn tune(&self) -> impl Fn(&mut Config) + Send + Sync + 'static {
        let shared = Arc::clone(&self.0);
        move |config| {
            let seeds = config.cluster.seeds.iter_mut();
            for address in seeds.chain([&mut config.peer.advertise]) {
                *address = shared.proxy(address).expect("loopback has a free port");
            }
        }
    }

    /// Delays all bytes by half of this time from now on.
    pub fn delay(&self, round_trip: Duration) {
        self.0.state.lock().round_trip = round_trip;
    }

    /// Lets nothing pass to the peer port of a node, like a wrong firewall rule. The node's own
    /// links still work.
    pub fn close_port(&self, cluster: &Cluster, node: usize) {
        self.0.state.lock().closed = Some(cluster.sites()[node].addresses.peer);
    }

    /// Lets nothing pass between a node and the others.
    pub fn cut_off(&self, cluster: &Cluster, node: usize) {
        let mut state = self.0.state.lock();
        state.closed = Some(cluster.sites()[node].addresses.peer);
        state.muted = cluster.process(node).map(|process| process.pid());
    }

    /// Ends the fault. What was held back arrives now.
    pub fn heal(&self) {
        let mut state = self.0.state.lock();
        (state.closed, state.muted) = (None, None);
        self.0.healed.notify_all();
    }
}

impl Drop for Links {
    fn drop(&mut self) {
        self.heal();
        let mut state = self.0.state.lock();
        state.dropped = true;
        for proxy in state.proxies.values() {
            // A connection wakes the thread that accepts.
            let _ = TcpStream::connect(proxy);
        }
    }
}

impl Shared {
    /// The proxy of a peer port, which is started if there is none yet.
    fn proxy(self: &Arc<Self>, port: &HostPort) -> Result<HostPort> {
        let target: SocketAddr = port.to_string().parse()?;
        let mut state = self.state.lock();
        if let Some(proxy) = state.proxies.get(&target) {
            return Ok(proxy.to_string().parse()?);
        }
        let listener = TcpListener::bind((target.ip(), 0))?;
        let proxy = listener.local_addr()?;
        state.proxies.insert(target, proxy);
        let shared = Arc::clone(self);
        thread::spawn(move || {
            for socket in listener
                .incoming()
                .take_while(|_| !shared.state.lock().dropped)
            {
                // If the node is down, the caller finds its connection closed.
                let _ = socket.and_then(|socket| shared.connect(socket, target));
            }
        });
        Ok(proxy.to_string().parse()?)
    }

    fn connect(self: &Arc<Self>, near: TcpStream, target: SocketAddr) -> io::Result<()> {
        let route = Route {
            caller: near.peer_addr()?.port(),
            proxy: near.local_addr()?.port(),
            target,
        };
        let far = TcpStream::connect(target)?;
        // The handshake of TCP would take a round trip.
        let established = Instant::now() + self.state.lock().round_trip;
        self.pass(near.try_clone()?, far.try_clone()?, route, established)?;
        self.pass(far, near, route, established)
    }

    /// Copies one direction of a connection, by one thread that reads and one that writes.
    fn pass(
        self: &Arc<Self>,
        mut from: TcpStream,
        mut to: TcpStream,
        route: Route,
        established: Instant,
    ) -> io::Result<()> {
        to.set_nodelay(true)?;
        let (sender, under_way) = mpsc::sync_channel(UNDER_WAY);
        let shared = Arc::clone(self);
        thread::spawn(move || {
            let mut buffer = vec![0; 64 << 10];
            loop {
                let count = from.read(&mut buffer).unwrap_or(0);
                let due = Instant::now().max(established) + shared.state.lock().round_trip / 2;
                if sender.send((due, buffer[..count].to_vec())).is_err() || count == 0 {
                    return;
                }
            }
        });
        let shared = Arc::clone(self);
        thread::spawn(move || {
            let mut known = HashMap::new();
            for (due, bytes) in under_way {
                thread::sleep(due.saturating_duration_since(Instant::now()));
                shared.wait_until_open(route, &mut known);
                if to.write_all(&bytes).is_err() {
                    break;
                }
            }
            let _ = to.shutdown(Shutdown::Both);
        });
        Ok(())
    }

    /// Waits while a fault holds this connection. `known` keeps for each process whether it is the
    /// caller.
    fn wait_until_open(&self, route: Route, known: &mut HashMap<u32, bool>) {
        let muted = self.state.lock().muted;
        // A socket that is no longer found was closed, and its last bytes can wait.
        let look_up = |pid| {
            *known
                .entry(pid)
                .or_insert_with(|| route.is_from(pid).unwrap_or(true))
        };
        let is_muted = muted.is_some_and(look_up);
        let holds = |state: &mut State| {
            state.closed == Some(route.target) || (is_muted && state.muted == muted)
        };
        self.healed.wait_while(&mut self.state.lock(), holds);
    }
}

impl Route {
    /// Whether this process has dialled. All nodes dial from the same address, so only the kernel
    /// can tell (proc(5)).
    fn is_from(self, pid: u32) -> Result<bool> {
        let ports = [self.caller, self.proxy].map(|port| format!(":{port:04X}"));
        let sockets = fs::read_to_string("/proc/net/tcp")?;
        let socket = sockets.lines().find_map(|line| {
            let fields: Vec<&str> = line.split_whitespace().collect();
            let [_, local, remote, _, _, _, _, _, _, inode, ..] = fields[..] else {
                return None;
            };
            (local.ends_with(&ports[0]) && remote.ends_with(&ports[1]))
                .then(|| format!("socket:[{inode}]"))
        });
        let socket = socket.context("the caller has closed its socket")?;
        let files = fs::read_dir(format!("/proc/{pid}/fd"))?.flatten();
        let mut files = files.filter_map(|file| fs::read_link(file.path()).ok());
        Ok(files.any(|file| file.as_os_str() == socket.as_str()))
    }
}
