//! The simulated network: the sockets of [`xmpp_replication::peer`], and what becomes of their
//! bytes.
//!
//! Bytes take one to a few milliseconds and the time for their distance, in order; [`super::ways`]
//! has what else can happen to them. A machine without power neither answers nor closes its
//! connections; once it runs again, it resets the connections that it no longer knows.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use bytes::{Buf, Bytes, BytesMut};
use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::{mpsc, oneshot};
use xmpp_replication::simulation::{Port, Socket};

use super::here;
use super::ways::{Distances, Firewall, Packet, RTO_INITIAL, Retransmission, Way};

/// Bytes of one direction of a connection that are under way or unread, at most.
const BUFFER_BYTES: usize = 256 * 1024;

/// All connections between the nodes of one simulation.
#[derive(Debug)]
pub(crate) struct Network {
    inner: Mutex<Inner>,
}

#[derive(Debug)]
struct Inner {
    /// Milliseconds.
    now: u64,
    random: fastrand::Rng,
    listeners: BTreeMap<SocketAddr, mpsc::UnboundedSender<(TcpStream, SocketAddr)>>,
    calls: Vec<Call>,
    connections: BTreeMap<u64, Connection>,
    connections_ever: u64,
    ways: BTreeMap<(IpAddr, IpAddr), Way>,
    distances: Distances,
    /// The region of each machine.
    regions: BTreeMap<IpAddr, usize>,
    /// Machines without power.
    dark: BTreeSet<IpAddr>,
    /// The number of writes of each machine.
    packets: BTreeMap<IpAddr, u64>,
    trace: DefaultHasher,
}

/// An attempt to connect.
#[derive(Debug)]
struct Call {
    due: u64,
    /// Milliseconds until the next attempt, if this one is lost.
    again: u64,
    from: IpAddr,
    to: SocketAddr,
    answer: oneshot::Sender<io::Result<TcpStream>>,
}

/// A connection: the end 0 has dialled, the end 1 has accepted.
#[derive(Debug)]
struct Connection {
    ends: [End; 2],
    /// One end was lost with its machine.
    lost: bool,
}

/// One end of a connection, and the bytes on their way to it.
#[derive(Debug)]
struct End {
    at: IpAddr,
    /// Whether somebody still has the socket.
    open: bool,
    /// With the times at which they arrive; empty bytes are the end.
    under_way: VecDeque<(u64, Bytes)>,
    under_way_bytes: usize,
    retransmission: Retransmission,
    unread: BytesMut,
    ended: bool,
    reset: bool,
    reader: Option<Waker>,
    /// The other end, which waits for space.
    writer: Option<Waker>,
}

impl End {
    fn new(at: IpAddr) -> Self {
        Self {
            at,
            open: true,
            under_way: VecDeque::new(),
            under_way_bytes: 0,
            retransmission: Retransmission::default(),
            unread: BytesMut::new(),
            ended: false,
            reset: false,
            reader: None,
            writer: None,
        }
    }

    /// Sends bytes to this end. They never overtake what was sent before.
    fn send(&mut self, due: u64, bytes: Bytes) {
        let before = self.under_way.back().map_or(0, |(due, _)| *due);
        self.under_way_bytes += bytes.len();
        self.under_way.push_back((due.max(before), bytes));
    }

    /// Whether the oldest bytes arrive.
    fn is_due(&self, now: u64) -> bool {
        self.under_way.front().is_some_and(|(due, _)| *due <= now)
    }

    fn wake(&mut self) {
        self.reader.take().into_iter().for_each(Waker::wake);
        self.writer.take().into_iter().for_each(Waker::wake);
    }
}

impl Network {
    pub(super) fn new(random: fastrand::Rng) -> Arc<Self> {
        Arc::new(Self {
            inner: Mutex::new(Inner {
                now: 0,
                random,
                listeners: BTreeMap::new(),
                calls: Vec::new(),
                connections: BTreeMap::new(),
                connections_ever: 0,
                ways: BTreeMap::new(),
                distances: Distances::default(),
                regions: BTreeMap::new(),
                dark: BTreeSet::new(),
                packets: BTreeMap::new(),
                trace: DefaultHasher::new(),
            }),
        })
    }

    /// Changes the way from one machine to another.
    pub(super) fn way(&self, from: IpAddr, to: IpAddr, change: impl FnOnce(&mut Way)) {
        change(self.inner.lock().ways.entry((from, to)).or_default());
    }

    /// The ways from one machine to another, and back.
    pub(super) fn ways(&self, one: IpAddr, other: IpAddr) -> [Way; 2] {
        let inner = self.inner.lock();
        let way = |ends| inner.ways.get(&ends).copied().unwrap_or_default();
        [way((one, other)), way((other, one))]
    }

    /// How far the regions are apart.
    pub(super) fn distances(&self) -> Distances {
        self.inner.lock().distances
    }

    /// The regions are so far apart from now on.
    pub(super) fn spread(&self, distances: Distances) {
        self.inner.lock().distances = distances;
    }

    /// The packets that a machine has sent so far.
    pub(super) fn packets_from(&self, machine: IpAddr) -> u64 {
        self.inner
            .lock()
            .packets
            .get(&machine)
            .copied()
            .unwrap_or(0)
    }

    /// A hash of the time, the ends and the length of all packets so far. Their bytes differ from
    /// run to run, because TLS keeps its own randomness.
    pub(super) fn trace(&self) -> u64 {
        self.inner.lock().trace.finish()
    }

    /// All ways are as usual from now on.
    pub(super) fn heal(&self) {
        self.inner.lock().ways.clear();
    }

    /// A machine loses its power.
    pub(super) fn darken(&self, machine: IpAddr) {
        let mut inner = self.inner.lock();
        inner.dark.insert(machine);
        for connection in inner.connections.values_mut() {
            connection.lost |= connection.ends.iter().any(|end| end.at == machine);
        }
    }

    /// A machine in this region has power.
    pub(super) fn lighten(&self, machine: IpAddr, region: usize) {
        let mut inner = self.inner.lock();
        inner.dark.remove(&machine);
        inner.regions.insert(machine, region);
    }

    /// Delivers what arrives in the next milliseconds.
    pub(super) fn step(self: &Arc<Self>, time: u64) {
        let mut inner = self.inner.lock();
        inner.now += time;
        let unwanted = inner.answer_calls(self);
        inner.deliver();
        drop(inner);
        // A socket needs the lock to close itself.
        drop(unwanted);
    }
}

impl Inner {
    fn way_between(&self, from: IpAddr, to: IpAddr) -> Way {
        let way = self.ways.get(&(from, to)).copied().unwrap_or_default();
        let dark = self.dark.contains(&from) || self.dark.contains(&to);
        Way {
            blocked: way.blocked || dark,
            ..way
        }
    }

    /// When something arrives that is sent now.
    fn arrival(&mut self, from: IpAddr, to: IpAddr) -> u64 {
        let mut far = self.round_trip(from, to) / 2;
        far -= self.random.u64(0..=far * self.distances.jitter / 100);
        self.now + self.random.u64(1..=3) + far + self.way_between(from, to).late
    }

    /// The milliseconds that the distance adds to a round trip.
    fn round_trip(&self, one: IpAddr, other: IpAddr) -> u64 {
        let region = |machine| self.regions.get(&machine).copied().unwrap_or(0);
        self.distances.between(region(one), region(other))
    }

    /// Whether a packet is lost on a way that loses so many percent.
    fn loses(&mut self, percent: u8) -> bool {
        percent > 0 && self.random.u8(0..100) < percent
    }

    /// The oldest bytes for this end are due. Holds them back if their packet is lost.
    fn retransmit(&mut self, id: u64, end: usize, from: IpAddr, to: IpAddr) {
        let now = self.now;
        let loss = self.way_between(from, to).loss(end == 1);
        let mut packet = Packet {
            now,
            round_trip: self.round_trip(from, to) + 4,
            is_lost: self.loses(loss),
            is_overtaken: !self.loses(loss),
            is_acknowledged: self.way_between(to, from).loss(end == 0) < 100,
        };
        let Some(connection) = self.connections.get_mut(&id) else {
            return;
        };
        let end = &mut connection.ends[end];
        packet.is_overtaken &= packet.is_acknowledged && end.under_way.len() > 1;
        if let Some(delay) = end.retransmission.delay(&packet)
            && let Some((due, _)) = end.under_way.front_mut()
        {
            *due = now + delay;
        }
    }

    /// Returns the sockets that nobody takes.
    fn answer_calls(&mut self, network: &Arc<Network>) -> Vec<TcpStream> {
        let mut unwanted = Vec::new();
        for mut call in std::mem::take(&mut self.calls) {
            let Call { due, from, to, .. } = call;
            let there = self.way_between(from, to.ip());
            let back = self.way_between(to.ip(), from);
            if call.answer.is_closed() {
                continue;
            }
            if due > self.now || there.blocked || back.blocked {
                self.calls.push(call);
                continue;
            }
            if self.loses(there.loss(true)) || self.loses(back.loss(false)) {
                call.due = self.now + call.again;
                call.again *= 2;
                self.calls.push(call);
                continue;
            }
            self.connections_ever += 1;
            let id = self.connections_ever;
            let socket = |end| TcpStream {
                network: Arc::clone(network),
                id,
                end,
            };
            let caller = SocketAddr::new(from, 50_000);
            let listener = self.listeners.get(&to);
            let listener = listener.filter(|_| there.firewall != Firewall::Rejects);
            let accepted = listener.map(|listener| {
                let ends = [End::new(from), End::new(to.ip())];
                (listener.clone(), Connection { ends, lost: false })
            });
            let answer = match accepted {
                Some((listener, connection)) => {
                    self.connections.insert(id, connection);
                    if let Err(refused) = listener.send((socket(1), caller)) {
                        unwanted.push(refused.0.0);
                    }
                    Ok(socket(0))
                }
                None => Err(io::ErrorKind::ConnectionRefused.into()),
            };
            if let Err(Ok(refused)) = call.answer.send(answer) {
                unwanted.push(refused);
            }
        }
        unwanted
    }

    fn deliver(&mut self) {
        let mut left: BTreeMap<(IpAddr, IpAddr), usize> = BTreeMap::new();
        let mut ids: Vec<u64> = self.connections.keys().copied().collect();
        // As with TCP, the two connections of a narrow way share it.
        if self.now.is_multiple_of(2) {
            ids.reverse();
        }
        for id in ids {
            for end in 0..2 {
                let Some(connection) = self.connections.get(&id) else {
                    break;
                };
                let from = connection.ends[1 - end].at;
                let to = connection.ends[end].at;
                let way = self.way_between(from, to);
                let now = self.now;
                if way.blocked || !self.connections[&id].ends[end].is_due(now) {
                    continue;
                }
                self.retransmit(id, end, from, to);
                let Some(connection) = self.connections.get_mut(&id) else {
                    break;
                };
                let rejected = end == 1 && way.firewall == Firewall::Rejects;
                if connection.lost || !connection.ends[end].open || rejected {
                    if connection.ends[end].is_due(now) {
                        for end in &mut connection.ends {
                            end.reset = true;
                            end.wake();
                        }
                    }
                    continue;
                }
                let space = left.entry((from, to)).or_insert(match way.rate {
                    0 => usize::MAX,
                    rate => rate,
                });
                let end = &mut connection.ends[end];
                let mut arrived = false;
                while end.is_due(now)
                    && *space > 0
                    && let Some((_, bytes)) = end.under_way.front_mut()
                {
                    arrived = true;
                    let piece = bytes.split_to(bytes.len().min(*space));
                    end.ended |= piece.is_empty();
                    *space -= piece.len();
                    end.under_way_bytes -= piece.len();
                    end.unread.extend_from_slice(&piece);
                    if bytes.is_empty() {
                        end.under_way.pop_front();
                    }
                }
                if arrived {
                    end.reader.take().into_iter().for_each(Waker::wake);
                }
            }
        }
        let gone = |connection: &Connection| connection.ends.iter().all(|end| !end.open);
        self.connections.retain(|_, connection| !gone(connection));
    }

    fn close(&mut self, id: u64, end: usize) {
        let Some(connection) = self.connections.get(&id) else {
            return;
        };
        let from = connection.ends[end].at;
        let to = connection.ends[1 - end].at;
        // The delay must not be drawn at random. A runtime drops its tasks in the order of their
        // ids, which depend on what else this process has run.
        let due =
            self.now + 1 + id % 3 + self.round_trip(from, to) / 2 + self.way_between(from, to).late;
        if let Some(connection) = self.connections.get_mut(&id) {
            connection.ends[end].open = false;
            connection.ends[1 - end].send(due, Bytes::new());
        }
    }
}

/// A simulated connection.
#[derive(Debug)]
pub(crate) struct TcpStream {
    network: Arc<Network>,
    id: u64,
    end: usize,
}

impl TcpStream {
    /// Connects from the node that runs now.
    pub(crate) async fn connect(to: SocketAddr) -> io::Result<Self> {
        let (network, from) = here(|here| (Arc::clone(&here.network), here.address));
        let (answer, answered) = oneshot::channel();
        {
            let mut inner = network.inner.lock();
            // The answer has to come back.
            let due = inner.arrival(from, to.ip()) + inner.round_trip(from, to.ip()) / 2;
            inner.calls.push(Call {
                due,
                again: RTO_INITIAL,
                from,
                to,
                answer,
            });
        }
        answered.await.map_err(io::Error::other)?
    }
}

impl Socket for TcpStream {
    /// Nothing waits in this network for more to send.
    fn set_nodelay(&self, _: bool) -> io::Result<()> {
        Ok(())
    }
}

impl AsyncRead for TcpStream {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let mut inner = self.network.inner.lock();
        let Some(connection) = inner.connections.get_mut(&self.id) else {
            return Poll::Ready(Err(io::ErrorKind::ConnectionReset.into()));
        };
        let end = &mut connection.ends[self.end];
        if !end.unread.is_empty() {
            let count = end.unread.len().min(buffer.remaining());
            buffer.put_slice(&end.unread[..count]);
            end.unread.advance(count);
            end.writer.take().into_iter().for_each(Waker::wake);
            return Poll::Ready(Ok(()));
        }
        if end.reset {
            return Poll::Ready(Err(io::ErrorKind::ConnectionReset.into()));
        }
        if end.ended {
            return Poll::Ready(Ok(()));
        }
        end.reader = Some(cx.waker().clone());
        Poll::Pending
    }
}

impl AsyncWrite for TcpStream {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let mut inner = self.network.inner.lock();
        let ends = inner.connections.get(&self.id).map(|connection| {
            (
                connection.ends[self.end].at,
                connection.ends[1 - self.end].at,
            )
        });
        let Some((from, to)) = ends else {
            return Poll::Ready(Err(io::ErrorKind::BrokenPipe.into()));
        };
        let due = inner.arrival(from, to);
        let Some(connection) = inner.connections.get_mut(&self.id) else {
            return Poll::Ready(Err(io::ErrorKind::BrokenPipe.into()));
        };
        if connection.ends[self.end].reset {
            return Poll::Ready(Err(io::ErrorKind::BrokenPipe.into()));
        }
        let other = &mut connection.ends[1 - self.end];
        let space = BUFFER_BYTES.saturating_sub(other.under_way_bytes + other.unread.len());
        if space == 0 {
            other.writer = Some(cx.waker().clone());
            return Poll::Pending;
        }
        let bytes = Bytes::copy_from_slice(&bytes[..bytes.len().min(space)]);
        let count = bytes.len();
        if count > 0 {
            other.send(due, bytes);
            *inner.packets.entry(from).or_default() += 1;
            (inner.now, self.id, from, to, count).hash(&mut inner.trace);
            tracing::trace!(%to, connection = self.id, count, "packet");
        }
        Poll::Ready(Ok(count))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut inner = self.network.inner.lock();
        let now = inner.now;
        if let Some(connection) = inner.connections.get_mut(&self.id) {
            connection.ends[1 - self.end].send(now + 1, Bytes::new());
        }
        Poll::Ready(Ok(()))
    }
}

impl Drop for TcpStream {
    fn drop(&mut self) {
        self.network.inner.lock().close(self.id, self.end);
    }
}

/// A simulated port.
#[derive(Debug)]
pub(crate) struct TcpListener {
    network: Arc<Network>,
    address: SocketAddr,
    waiting: tokio::sync::Mutex<mpsc::UnboundedReceiver<(TcpStream, SocketAddr)>>,
}

impl TcpListener {
    /// Opens the port on the machine of the node that runs now.
    pub(crate) fn bind(address: SocketAddr) -> Self {
        let network = here(|here| Arc::clone(&here.network));
        let (sender, waiting) = mpsc::unbounded_channel();
        network.inner.lock().listeners.insert(address, sender);
        Self {
            network,
            address,
            waiting: tokio::sync::Mutex::new(waiting),
        }
    }
}

impl Port for TcpListener {
    fn accept(&self) -> BoxFuture<'_, io::Result<(Box<dyn Socket>, SocketAddr)>> {
        Box::pin(async {
            let next = self.waiting.lock().await.recv().await;
            let (stream, from) = next.ok_or(io::ErrorKind::NotConnected)?;
            Ok((Box::new(stream) as _, from))
        })
    }
}

impl Drop for TcpListener {
    fn drop(&mut self) {
        let closed = self.network.inner.lock().listeners.remove(&self.address);
        // Sockets that wait there need the lock themselves.
        drop(closed);
    }
}
