//! The commands that this node proposes to the cluster: a queue in which each one stays until this
//! node has applied it.
//!
//! Every command gets the next request number. `consensus::forward` sends commands to the leader in
//! chunks of consecutive numbers. After a change of leader, a lost link or a stall it sends
//! everything again that is not applied, and `apply` skips commands that it has seen. So no command
//! is lost, and none is applied twice.
//!
//! The exception is what a node decides as the leader ([`Proposals::bind_to_term`]). When its term
//! ends, such a command becomes one without effect, so no later leader gets it.
//!
//! # When chunks are sent
//! While [`CHUNKS_AT_ONCE`] chunks are on their way, further commands gather until they are worth
//! another one ([`WORTH_BYTES`]), or until one of the chunks is applied. Under little traffic
//! nothing waits; under much traffic chunks become large. On a long way to the leader, more of them
//! are under way ([`Proposals::pipeline`]).
//!
//! Nobody waits for the decision on an acknowledgement ([`Proposals::propose_lazily`]). So it makes
//! no chunk, and no log entry, by itself: it travels with the next command, or alone after 5 or 50
//! ms ([`Proposals::propose_idly`]). Under load this saves a good part of all entries.
//!
//! # Bounds
//! A stream stops reading when the window of its stanzas that are not applied is full. So the queue
//! holds at most the sum of all windows, and a few small commands for each stream. At most
//! [`MAX_CHUNKS_IN_FLIGHT`] chunks of [`CHUNK_BYTES`] are on their way, and two more for each 10 ms
//! of the round trip. On a narrow link, [`Proposals::set_window`] lowers that.

use std::collections::VecDeque;

use bytes::Bytes;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;
use xmpp_core::router::{ChunkHeader, Command, NodeRun};
use xmpp_observability::trace::{self, Step};

pub use xmpp_base::runtime::MAX_FAN_OUT;

/// Bytes of a chunk, at most; a single command may be larger.
pub const CHUNK_BYTES: usize = 64 * 1024;
/// Chunks that may be sent and not yet applied.
pub const MAX_CHUNKS_IN_FLIGHT: usize = 8;
/// This many chunks may be on their way before size counts. With fewer, commands would miss the
/// entry that the leader gathers.
pub const CHUNKS_AT_ONCE: usize = 6;
/// Bytes that must wait for a further chunk.
pub const WORTH_BYTES: usize = 16 * 1024;

/// The queue of this node's commands. See the module documentation.
#[derive(Debug)]
pub struct Proposals {
    run: NodeRun,
    inner: Mutex<Inner>,
    wake: Notify,
}

#[derive(Debug)]
struct Inner {
    /// Request number of the first command in the queue.
    first: u64,
    queue: VecDeque<[Bytes; 2]>,
    bytes: usize,
    unsent_bytes: usize,
    /// The bytes that may be on their way. One command may exceed it.
    window: usize,
    /// Commands at the front of the queue that are on their way.
    sent: usize,
    /// Number of the last request that was ever sent. It may be applied, even after a rewind.
    last_sent: u64,
    /// Number of the last request whose decision somebody waits for.
    urgent: u64,
    /// Number of the last request from [`Proposals::propose_lazily`].
    lazy: u64,
    /// Last request number of each chunk on its way.
    in_flight: VecDeque<u64>,
    /// How many chunks in flight only fill a long round trip. They do not count towards the
    /// limits.
    pipelined: usize,
    /// The numbers of the requests that end with this node's term as the leader.
    term_bound: VecDeque<u64>,
}

/// A chunk of commands to send.
#[derive(Debug)]
pub struct Chunk {
    /// The numbers of the commands in the chunk.
    pub header: ChunkHeader,
    /// The encoded header, then the commands.
    pub pieces: Vec<Bytes>,
}

impl Proposals {
    /// An empty queue; the node's first request is `NodeUp`.
    pub fn new(run: NodeRun) -> Self {
        let inner = Inner {
            first: 1,
            queue: VecDeque::new(),
            bytes: 0,
            unsent_bytes: 0,
            window: usize::MAX,
            sent: 0,
            last_sent: 0,
            urgent: 0,
            lazy: 0,
            in_flight: VecDeque::new(),
            pipelined: 0,
            term_bound: VecDeque::new(),
        };
        let proposals = Self {
            run,
            inner: Mutex::new(inner),
            wake: Notify::new(),
        };
        proposals.propose(&Command::NodeUp);
        proposals
    }

    /// The run whose commands these are.
    pub const fn run(&self) -> NodeRun {
        self.run
    }

    /// Queues a command without raw bytes; returns its request number.
    pub fn propose(&self, command: &Command<'_>) -> u64 {
        self.push(command.encode(), Bytes::new())
    }

    /// Queues a command whose decision nobody waits for.
    pub fn propose_lazily(&self, command: &Command<'_>) {
        self.push_lazily(command.encode());
    }

    /// Queues an encoded command that waits briefly for others; returns its request number.
    pub fn push_lazily(&self, command: Bytes) -> u64 {
        let mut inner = self.inner.lock();
        let is_first = inner.is_idle();
        let request = inner.next_request();
        inner.lazy = request;
        inner.push(command, Bytes::new());

        if is_first || inner.has_chunk(false) {
            drop(inner);
            self.wake.notify_one();
        }
        request
    }

    /// Like [`Self::propose_lazily`], for a command that may wait longer for others.
    pub fn propose_idly(&self, command: &Command<'_>) {
        let mut inner = self.inner.lock();
        let is_first = inner.sent == inner.queue.len();
        inner.push(command.encode(), Bytes::new());
        drop(inner);
        if is_first {
            self.wake.notify_one();
        }
    }

    /// Whether there are commands to send, and nobody waits for any of them.
    pub fn has_only_lazy(&self) -> bool {
        let inner = self.inner.lock();
        inner.sent < inner.queue.len() && !inner.is_urgent()
    }

    /// Whether all commands that are to be sent may wait longer.
    pub fn has_only_idle(&self) -> bool {
        self.inner.lock().is_idle()
    }

    /// Queues a command, and calls `register` with its request number before it can be decided.
    pub fn propose_with<T>(&self, command: &Command<'_>, register: impl FnOnce(u64) -> T) -> T {
        let mut inner = self.inner.lock();
        let request = inner.next_request();
        let registered = register(request);
        inner.push(command.encode(), Bytes::new());
        inner.urgent = request;
        self.wake_if_ready(inner);
        registered
    }

    /// Queues an encoded command and the raw bytes behind it; returns its request number.
    pub fn push(&self, command: Bytes, raw: Bytes) -> u64 {
        let mut inner = self.inner.lock();
        let request = inner.next_request();
        inner.push(command, raw);
        inner.urgent = request;
        self.wake_if_ready(inner);
        request
    }

    /// Replaces a command by one without effect, if it has never left this node. Returns whether it
    /// did so.
    ///
    /// Without a quorum, a peer may ask one node after another to resume its session. The requests
    /// that the first nodes still hold must not be applied later: they would take the session
    /// away from the node that serves it by then.
    pub fn withdraw(&self, request: u64) -> bool {
        let mut inner = self.inner.lock();
        let at = request
            .checked_sub(inner.first)
            .and_then(|at| usize::try_from(at).ok())
            .filter(|at| request > inner.last_sent && *at < inner.queue.len());
        let Some(at) = at else {
            return false;
        };
        inner.replace_with_noop(at);
        true
    }

    /// Marks the latest request as a decision of this node as the leader, which [`Self::end_term`]
    /// takes back.
    pub fn bind_to_term(&self, request: u64) {
        self.inner.lock().term_bound.push_back(request);
    }

    /// This node no longer leads in the term in which it did. Its decisions keep their numbers and
    /// lose their effect. One that is in the log already may still be committed; `apply` then
    /// skips its replacement, on all nodes alike.
    pub fn end_term(&self) {
        let mut inner = self.inner.lock();
        while let Some(request) = inner.term_bound.pop_front() {
            let at = request.checked_sub(inner.first);
            if let Some(at) = at.and_then(|at| usize::try_from(at).ok()) {
                inner.replace_with_noop(at);
            }
        }
    }

    /// Admits one more chunk if commands wait for a slot, until `max` chunks are in flight beyond
    /// the limits.
    pub fn pipeline(&self, max: usize) {
        let mut inner = self.inner.lock();
        if inner.sent < inner.queue.len() && inner.counted_chunks() >= CHUNKS_AT_ONCE {
            inner.pipelined = max.min(inner.pipelined + 1);
        }
    }

    /// The bytes that may be on their way, and those that are.
    pub fn window(&self) -> (usize, usize) {
        let inner = self.inner.lock();
        (inner.window, inner.bytes - inner.unsent_bytes)
    }

    /// Sets the bytes that may be on their way.
    pub fn set_window(&self, bytes: usize) {
        let mut inner = self.inner.lock();
        inner.window = bytes;
        self.wake_if_ready(inner);
    }

    /// The next chunk, if there is something to send and not too much on its way; with `lazy` also
    /// if nobody waits for any of its commands.
    pub fn next_chunk(&self, lazy: bool) -> Option<Chunk> {
        let mut guard = self.inner.lock();
        let inner = &mut *guard;
        if !inner.has_chunk(lazy) {
            return None;
        }

        let first = inner.first + inner.sent as u64;
        // The first piece is reserved for the header, which needs the count and the size.
        let mut pieces = vec![Bytes::new()];
        let mut count = 0_u32;
        let mut bytes = 0;
        let max_bytes = CHUNK_BYTES.min(inner.free_window());
        for [command, raw] in inner.queue.range(inner.sent..) {
            if count > 0 && bytes + command.len() + raw.len() > max_bytes {
                break;
            }
            bytes += command.len() + raw.len();
            pieces.push(command.clone());
            if !raw.is_empty() {
                pieces.push(raw.clone());
            }
            count += 1;
        }

        inner.sent += count as usize;
        inner.unsent_bytes -= bytes;
        let last = first + u64::from(count) - 1;
        inner.last_sent = inner.last_sent.max(last);
        inner.in_flight.push_back(last);

        let header = ChunkHeader {
            node: self.run.node,
            run: self.run.run,
            first,
            count,
        };
        if let Some(front) = pieces.first_mut() {
            *front = Bytes::copy_from_slice(&header.encode(bytes));
        }
        trace::passed(Step::Forwarded, &pieces);
        Some(Chunk { header, pieces })
    }

    /// The number of the last request that ever left this node, 0 before the first.
    pub fn left(&self) -> u64 {
        self.inner.lock().last_sent
    }

    /// Waits until there may be a next chunk. Cancel-safe.
    pub async fn changed(&self) {
        self.wake.notified().await;
    }

    /// Makes everything that is not applied be sent again.
    pub fn rewind(&self) {
        let mut inner = self.inner.lock();
        inner.sent = 0;
        inner.unsent_bytes = inner.bytes;
        inner.in_flight.clear();
        inner.pipelined = 0;
        drop(inner);
        self.wake.notify_one();
    }

    /// Drops this node's requests up to `seen`, which have been applied.
    pub fn applied(&self, seen: u64) {
        let mut inner = self.inner.lock();
        if seen < inner.first {
            return;
        }

        while inner.first <= seen {
            let Some([command, raw]) = inner.queue.pop_front() else {
                break;
            };
            inner.first += 1;
            let bytes = command.len() + raw.len();
            inner.bytes -= bytes;
            // After a rewind, a command that an earlier leader got may be applied before it is sent
            // again.
            match inner.sent.checked_sub(1) {
                Some(sent) => inner.sent = sent,
                None => inner.unsent_bytes -= bytes,
            }
        }

        while inner.in_flight.front().is_some_and(|last| *last <= seen) {
            inner.in_flight.pop_front();
            inner.pipelined = inner.pipelined.saturating_sub(1);
        }
        while inner.term_bound.front().is_some_and(|it| *it <= seen) {
            inner.term_bound.pop_front();
        }

        self.wake_if_ready(inner);
    }

    fn wake_if_ready(&self, inner: MutexGuard<'_, Inner>) {
        if inner.has_chunk(false) {
            drop(inner);
            self.wake.notify_one();
        }
    }

    /// Commands and bytes that are not applied yet.
    pub fn waiting(&self) -> (usize, usize) {
        let inner = self.inner.lock();
        (inner.queue.len(), inner.bytes)
    }

    /// Whether something was sent and is not applied yet.
    pub fn is_in_flight(&self) -> bool {
        !self.inner.lock().in_flight.is_empty()
    }
}

impl Inner {
    fn next_request(&self) -> u64 {
        self.first + self.queue.len() as u64
    }

    /// The chunks on their way that count towards the limits.
    fn counted_chunks(&self) -> usize {
        self.in_flight.len() - self.pipelined
    }

    /// Replaces the command at this index of the queue with a no-op.
    fn replace_with_noop(&mut self, at: usize) {
        let noop = [Command::NodeUp.encode(), Bytes::new()];
        let size = |[command, raw]: &[Bytes; 2]| command.len() + raw.len();
        let freed = size(&self.queue[at]) - size(&noop);
        self.queue[at] = noop;
        self.bytes -= freed;
        if at >= self.sent {
            self.unsent_bytes -= freed;
        }
    }

    fn free_window(&self) -> usize {
        self.window.saturating_sub(self.bytes - self.unsent_bytes)
    }

    fn has_chunk(&self, lazy: bool) -> bool {
        let is_full = self.counted_chunks() >= MAX_CHUNKS_IN_FLIGHT || self.free_window() == 0;
        if self.sent == self.queue.len() || is_full {
            return false;
        }
        let at_once = self.counted_chunks() < CHUNKS_AT_ONCE && (lazy || self.is_urgent());
        at_once || self.unsent_bytes >= WORTH_BYTES
    }

    /// Whether somebody waits for a command that is not on its way.
    fn is_urgent(&self) -> bool {
        self.urgent >= self.first + self.sent as u64
    }

    fn is_idle(&self) -> bool {
        self.urgent.max(self.lazy) < self.first + self.sent as u64
    }

    fn push(&mut self, command: Bytes, raw: Bytes) {
        self.bytes += command.len() + raw.len();
        self.unsent_bytes += command.len() + raw.len();
        self.queue.push_back([command, raw]);
    }
}

#[cfg(test)]
mod tests {
    use xmpp_core::router::SessionId;

    use super::*;

    fn proposals() -> Proposals {
        Proposals::new(NodeRun { node: 7, run: 3 })
    }

    #[test]
    fn idle_commands_wait_only_as_long_as_no_other_does() {
        let proposals = proposals();
        proposals.next_chunk(false).expect("the first command");
        proposals.propose_idly(&Command::Tick);
        assert!(proposals.has_only_lazy() && proposals.has_only_idle());
        proposals.propose_lazily(&Command::Tick);
        assert!(proposals.has_only_lazy() && !proposals.has_only_idle());
        assert!(proposals.next_chunk(false).is_none());
        proposals.propose(&Command::Tick);
        assert_eq!(
            proposals.next_chunk(false).expect("a chunk").header.count,
            3
        );
    }

    #[test]
    fn only_what_is_not_on_its_way_can_be_withdrawn() {
        let proposals = proposals();
        let detach = Command::Detach {
            session: SessionId(7),
            stream: 1,
            closed: false,
        };
        let sent = proposals.propose(&detach);
        proposals.next_chunk(false).expect("two commands wait");
        assert!(!proposals.withdraw(sent));
        proposals.rewind();
        assert!(
            !proposals.withdraw(sent),
            "the leader that has it may be gone, not the entry"
        );
        proposals.next_chunk(false).expect("both are sent again");
        let unsent = proposals.propose(&detach);
        assert!(!proposals.withdraw(unsent + 1), "there is no such command");
        assert!(proposals.withdraw(unsent));
        // The number stays taken, as commands are consecutive.
        let chunk = proposals.next_chunk(false).expect("one waits");
        assert_eq!((chunk.header.first, chunk.header.count), (unsent, 1));
        assert_eq!(chunk.pieces[1], Command::NodeUp.encode());
        proposals.applied(unsent);
        assert_eq!(proposals.waiting(), (0, 0));
        assert!(!proposals.withdraw(unsent), "it is applied");
    }

    #[test]
    fn no_later_leader_gets_the_decisions_of_a_term() {
        let proposals = proposals();
        let down = Command::NodeDown { node: 9, run: 1 };
        let decide = || proposals.bind_to_term(proposals.propose(&down));
        decide();
        decide();
        proposals.next_chunk(false).expect("three commands wait");
        proposals.applied(2);
        proposals.propose(&Command::TellDepartures);
        decide();
        proposals.end_term();
        proposals.rewind();
        let chunk = proposals.next_chunk(false).expect("three are not applied");
        let expected = [Command::NodeUp, Command::TellDepartures, Command::NodeUp];
        assert_eq!(chunk.pieces[1..], expected.map(|it| it.encode()));
        proposals.applied(5);
        assert_eq!(proposals.waiting(), (0, 0));
    }

    #[test]
    fn a_long_way_takes_further_chunks_one_at_a_time() {
        let proposals = proposals();
        let sends = || {
            proposals.propose(&Command::NodeUp);
            proposals.next_chunk(false).is_some()
        };
        assert_eq!((0..99).take_while(|_| sends()).count(), CHUNKS_AT_ONCE);
        for more in [true, true, false] {
            proposals.pipeline(2);
            assert_eq!([sends(), sends()], [more, false]);
        }
    }

    #[test]
    fn what_is_not_applied_is_sent_again_under_the_same_numbers() {
        let proposals = proposals();
        let request = proposals.propose(&Command::NodeUp);
        assert_eq!(request, 2);
        let first = proposals.next_chunk(false).expect("two commands wait");
        assert_eq!((first.header.first, first.header.count), (1, 2));
        assert!(proposals.next_chunk(false).is_none());
        proposals.applied(1);
        proposals.rewind();
        let again = proposals
            .next_chunk(false)
            .expect("one command is not applied");
        assert_eq!((again.header.first, again.header.count), (2, 1));
        proposals.applied(2);
        assert_eq!(proposals.waiting(), (0, 0));
        assert!(!proposals.is_in_flight());
    }

    #[test]
    fn commands_gather_while_chunks_are_in_flight() {
        let proposals = proposals();
        for _ in 0..CHUNKS_AT_ONCE {
            proposals.propose(&Command::NodeUp);
            assert!(proposals.next_chunk(false).is_some());
        }
        for _ in 0..10 {
            proposals.propose(&Command::NodeUp);
        }
        assert!(proposals.next_chunk(false).is_none());
        proposals.applied(2);
        assert_eq!(
            proposals.next_chunk(false).map(|chunk| chunk.header.count),
            Some(10)
        );
    }

    #[test]
    fn what_nobody_waits_for_travels_with_the_rest_or_when_told() {
        let proposals = proposals();
        proposals.next_chunk(false).expect("the first command");
        proposals.applied(1);
        proposals.propose_lazily(&Command::NodeUp);
        assert!(proposals.has_only_lazy());
        assert!(proposals.next_chunk(false).is_none());
        proposals.propose(&Command::NodeUp);
        assert!(!proposals.has_only_lazy());
        let both = proposals.next_chunk(false).map(|chunk| chunk.header.count);
        assert_eq!(both, Some(2));
        proposals.propose_lazily(&Command::NodeUp);
        let told = proposals.next_chunk(true).map(|chunk| chunk.header.count);
        assert_eq!(told, Some(1));
        assert!(!proposals.has_only_lazy(), "nothing waits");
        // Sent again after a change of leader, they wait for something to travel with again.
        proposals.applied(3);
        proposals.rewind();
        assert!(proposals.has_only_lazy());
        assert!(proposals.next_chunk(false).is_none());
    }

    #[test]
    fn a_chunk_ends_at_its_size() {
        let proposals = proposals();
        for _ in 0..3 {
            proposals.push(
                Bytes::from_static(b"x"),
                Bytes::from(vec![0; CHUNK_BYTES / 2]),
            );
        }
        let sizes: Vec<u32> = std::iter::from_fn(|| proposals.next_chunk(false))
            .map(|chunk| chunk.header.count)
            .collect();
        assert_eq!(sizes, [2, 1, 1]);
    }
}
