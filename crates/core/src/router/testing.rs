//! Access to the router's private state, for the tests in `tests/router`. Tests use the public API
//! wherever they can. These functions bypass the log and the isolation of modules, and panic if
//! something that they name does not exist.
//!
//! This crate is optimised even in development builds, which takes time. So functions that tests
//! rarely call are `#[inline]`: that compiles them as a part of the unoptimised tests.

mod changes;
mod frozen;
mod invariants;
mod modules;

use std::cell::Cell;

use bytes::Bytes;

pub use self::changes::*;
pub use self::frozen::*;
pub use self::invariants::*;
pub use self::modules::*;
use super::bridges::shared;
use super::{
    Command, ConfigureError, Context, Level, Limits, Malformed, NodeRun, Queue, Route, RouteStep,
    Router, Session, SessionId, Unreadable, User, entry, snapshot,
};
use crate::jid::BareJid;
use crate::module::Listed;
use crate::modules::muc::Muc;
use crate::modules::muc::state::Rooms;
use crate::modules::references::{self, Indexing, Judging, List, Memory, Reading};
use crate::modules::store::{Change, Model, Record, journal};
use crate::modules::{blocking, muc, roster};
use crate::stanza::RoutedStanza;

thread_local! {
    static LOOKUPS: Cell<(u64, u64)> = const { Cell::new((0, 0)) };
}

/// How often this thread has looked up a session, and read a user, since the last call.
pub fn take_lookups() -> (u64, u64) {
    LOOKUPS.take()
}

pub(super) fn count_lookup(sessions: u64, users: u64) {
    let before = LOOKUPS.get();
    LOOKUPS.set((before.0 + sessions, before.1 + users));
}

/// Runs single steps of the kernel, as if they were parts of one log entry.
pub struct EntryContext(Context);

impl EntryContext {
    /// Begins the entry with this index and time stamp.
    #[inline]
    pub fn new(index: u64, stamp: u64) -> Self {
        Self(Context::new(index, stamp, Vec::new()))
    }

    /// Sends a stanza as a module does, and returns whether it was queued.
    #[inline]
    pub fn send(&mut self, router: &mut Router, to: SessionId, stanza: RoutedStanza) -> bool {
        router.effects(&mut self.0).send(to, stanza)
    }

    /// Applies a step of a route.
    #[inline]
    pub fn route_step(
        &mut self,
        router: &mut Router,
        id: SessionId,
        at: NodeRun,
        step: &RouteStep,
    ) {
        router.route_step(id, (at, 0), step, &mut self.0);
    }
}

/// The id of the session with this number.
#[inline]
pub fn session_id(number: u128) -> SessionId {
    SessionId(number << 96 | number)
}

/// Sets the level without converting the state.
#[inline]
pub fn set_level(router: &mut Router, level: Level) {
    router.level = level;
}

/// Raises the level as its command does, but records no request of a node.
#[inline]
pub fn raise(router: &mut Router, to: Level) -> Result<(), ConfigureError> {
    router.raise(to, &mut Context::new(0, 0, Vec::new()))
}

/// Applies the command of a module, but records no request of a node.
#[inline]
pub fn configure(router: &mut Router, command: &Command<'_>) -> Result<(), ConfigureError> {
    router.check_level(command)?;
    let Command::Module(command) = command else {
        panic!("this is not the command of a module");
    };
    router.module_command(command, &mut Context::new(0, 0, Vec::new()))
}

/// The limits, for changes that nothing checks.
#[inline]
pub fn limits_mut(router: &mut Router) -> &mut Limits {
    &mut router.limits
}

/// A session, for changes that nothing checks.
#[inline]
pub fn session_mut(router: &mut Router, id: SessionId) -> &mut Session {
    router.sessions.get_mut(&id).expect("a session")
}

/// The route of a session.
#[inline]
pub fn route_mut(session: &mut Session) -> &mut Route {
    session.route.as_mut().expect("a route")
}

/// Changes a user of the first domain without telling the modules.
#[inline]
pub fn change_user(router: &mut Router, name: &str, change: impl FnOnce(&mut User)) {
    let jid = format!("{name}@{}", router.domain);
    let jid = BareJid::of(&jid).expect("a bare JID");
    router.users.change(jid, change).expect("a user");
}

/// Forgets a user's first resource, but keeps its session.
#[inline]
pub fn drop_first_resource(user: &mut User) {
    user.sessions.pop_first();
}

/// Drops a user's oldest offline message without an outcome in the ledger.
#[inline]
pub fn drop_offline_message(user: &mut User) {
    user.offline.pop();
}

/// Condenses the whole queue of a session.
#[inline]
pub fn condense(router: &mut Router, id: SessionId) {
    router.condense(id, 0);
}

/// Renumbers the items of a queue, as if so many had been confirmed before them.
#[inline]
pub fn set_confirmed(queue: &mut Queue, confirmed: u64) {
    *queue = Queue::restore(confirmed, queue.take());
}

/// The number of items for which a queue has memory.
#[inline]
pub fn capacity(queue: &Queue) -> usize {
    queue.capacity()
}

/// The generation that a new user's credentials get.
#[inline]
pub fn next_generation(router: &Router) -> u32 {
    router.removed_generation + 1
}

/// How many former clusters are remembered.
#[inline]
pub fn former_clusters(router: &Router) -> usize {
    router.former.len()
}

/// Whether any sender is charged for a queued stanza.
#[inline]
pub fn has_leases(router: &Router) -> bool {
    router.has_leases()
}

/// Whether a snapshot would have a section for routes.
#[inline]
pub fn has_stored_routes(router: &Router) -> bool {
    router.stored_routes().is_some()
}

/// The bytes that the texts of stanzas take in a snapshot.
#[inline]
pub fn snapshot_texts_len(router: &Router) -> usize {
    let mut texts = Vec::new();
    snapshot::metadata::write_texts(router, &mut texts).expect("in memory");
    texts.len()
}

/// A copy of what all modules hold for the cluster, for comparison.
#[inline]
pub fn module_states(router: &Router) -> impl Eq + use<> {
    router.modules.clone()
}

/// A copy of all users, for comparison.
#[inline]
pub fn user_states(router: &Router) -> impl Eq + use<> {
    router.users.clone()
}

/// All users, including anonymous ones.
pub fn all_users(router: &Router) -> Vec<(BareJid<'_>, &User)> {
    router.users.iter().collect()
}

/// Whether two routers have equal sessions.
pub fn same_sessions(one: &Router, other: &Router) -> bool {
    one.sessions == other.sessions
}

/// Whether the modules hold equal state for two sessions.
pub fn same_session_slots(one: &Session, other: &Session) -> bool {
    one.slots == other.slots
}

/// Whether the modules hold equal state for two users.
pub fn same_user_slots(one: &User, other: &User) -> bool {
    one.slots == other.slots
}

/// What stands for a queue in the digest.
pub fn queue_checksum(queue: &Queue) -> impl Eq + std::fmt::Debug + use<> {
    queue.checksum()
}

/// Splits a batch into its time stamp and its chunks.
pub fn open_batch(batch: &[u8]) -> Result<(u64, &[u8]), Unreadable> {
    entry::open_batch(batch)
}

/// Reads the first command, and the raw bytes that follow it.
pub fn next_command<'a>(commands: &mut &'a [u8]) -> Result<(Command<'a>, &'a [u8]), Unreadable> {
    entry::command::next_command(commands)
}

/// Reads the first stanza of `packed`, which is a slice of `batch`.
pub fn next_stanza(batch: &Bytes, packed: &mut &[u8]) -> Result<RoutedStanza, Malformed> {
    entry::packing::next_stanza(batch, packed).map(|it| it.stanza)
}

fn rooms_mut(router: &mut Router) -> &mut Rooms {
    &mut Muc::entry_mut(&mut router.modules).state
}

/// Writes a snapshot, and reads it back.
#[inline]
fn round_trip(router: &Router) -> Router {
    let mut bytes = Vec::new();
    router.write_snapshot(&mut bytes).expect("in memory");
    Router::read_snapshot(&mut &bytes[..]).expect("readable")
}

/// JIDs that a user may block.
pub const BLOCKED: usize = blocking::MAX_BLOCKED_JIDS;
/// Contacts of a user.
pub const CONTACTS: usize = roster::items::MAX_CONTACTS;
/// Unlisted contacts of a user.
pub const STRANGERS: usize = roster::items::MAX_STRANGERS;
/// The longest subscription request that is stored whole.
pub const REQUEST_BYTES: usize = roster::items::MAX_REQUEST_BYTES;
/// Pushes that may replace a whole roster.
pub const PUSHES: usize = roster::versions::MAX_PUSHES;
/// Rooms of an anonymous user.
pub const ROOMS_OF_ANONYMOUS: usize = muc::MAX_ROOMS_PER_ANONYMOUS_USER;
/// Open requests of one session of a shared bridge.
pub const MAX_REQUESTS: usize = shared::MAX_REQUESTS;
/// Bytes that one such request counts for.
pub const REQUEST_COST: u64 = shared::REQUEST_COST;
/// Bytes of a roster or a blocklist.
pub const LIST_BYTES: u64 = crate::user_list::MAX_LIST_BYTES;

/// The next command that a leader would propose for the index, if the store has all records.
pub fn next_index_step(router: &Router, store: &Model) -> Option<references::Command> {
    fn run(mut work: impl Reading, router: &Router, store: &Model) -> Option<references::Command> {
        while let Some(query) = work.query() {
            let page = store.query(query).unwrap_or_default();
            work.read(&page);
        }
        work.finish(router)
    }

    let (after, journal) = (references::indexed_through(router)?, journal(router));
    if after == journal.last() {
        let mut lists = [List::Agenda].into_iter().chain(List::TIMED);
        return lists.find_map(|it| run(Judging::new(router, it)?, router, store));
    }

    // The model does not keep erasures, and the rows that they have erased need none.
    let earlier = store.rows.iter().map(|((of, _, number), row)| Record {
        number: *number,
        change: Change::Put(*of, row.clone()),
    });
    let dropped = after + 1..=journal.trimmed();
    let mut records = Vec::from_iter(earlier.filter(|it| dropped.contains(&it.number)));
    records.sort_by_key(|it| it.number);
    records.extend(journal.after(after).cloned());
    let indexing = Indexing::new(router, Memory::default(), &records, journal.last());
    run(indexing, router, store)
}
