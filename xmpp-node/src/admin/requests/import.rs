//! The request `import`. Any member fulfils it.
//!
//! A thread checks and converts the records ([`Converter`]). Their commands then pass through the
//! log, where the stanzas of this node queue behind them. So at most [`WINDOW_BYTES`] bytes are
//! under way, and nothing is proposed while the journal is half full.

pub(super) mod merge;
mod pubsub;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use tokio::time::{Instant, sleep};
use xmpp_base::security::sealing::{self, SealingKey};
use xmpp_base::system::spawn_blocking;
use xmpp_core::jid::{BareJid, Jid};
use xmpp_core::modules::store::{self, Failure, MAX_PAGE_ROWS, Query};
use xmpp_core::modules::transfer::{self, Command, Message, Part, Progress};
use xmpp_core::router::{self, ConfigureError, Level, Router};
use xmpp_core::scram::{Credentials, DEFAULT_ITERATIONS};
use xmpp_node_api::admin::transfer::{Import, Imported, LeftOut, Record};
use xmpp_node_api::admin::{AdminError, ErrorCode};
use xmpp_node_api::time::Timestamp;
use xmpp_node_api::wire_text;
use xmpp_transfer::import::{Converter, Secrets, Step, WINDOW_BYTES};
use xmpp_transfer::lifecycle::Carried;

use super::deletion::stored_offline_messages;
use super::state::ProposalError::Refused;
use super::state::{Reader, Writer};
use crate::store::Store;

/// How long a request waits for space in the journal, and how often it looks.
const JOURNAL_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

const OTHER_ROOM: &str = "a room of this name exists here and was not created by an import: run \
     `xmpp room destroy` to remove the existing room, then import again";
const CONFUSABLE: &str = "apps cannot tell this name from that of another user or room \
     (nodeprep): choose a new name with --rename, and import again";

/// Derives and seals the credentials of imported users.
struct Passwords {
    key: Arc<SealingKey>,
    dry_run: bool,
}

impl Secrets for Passwords {
    fn derive(&self, password: &str) -> Result<Option<Credentials>, &'static str> {
        let prepared = xmpp_core::password::prepared(password).filter(|it| !it.is_empty());
        let prepared =
            prepared.ok_or("the password is empty or contains prohibited characters (RFC 4013)")?;
        let salt = || sealing::random().map_err(|_| "the system's random number generator failed");
        let salts = [salt()?, salt()?];
        Ok((!self.dry_run).then(|| Credentials::derive(&prepared, &salts, DEFAULT_ITERATIONS)))
    }

    fn seal(&self, user: &Jid, credentials: &Credentials) -> Result<Vec<u8>, String> {
        let sealed = self.key.seal(user.as_str(), &credentials.encode());
        sealed.map_err(|error| error.to_string())
    }
}

/// The commands that are proposed together.
#[derive(Default)]
struct Window {
    commands: Vec<(usize, Kind, router::Command<'static>)>,
    owners: BTreeSet<Jid>,
    bytes: usize,
}

impl Window {
    /// Adds a command, and returns whether the window is full.
    fn push(&mut self, record: usize, kind: Kind, command: router::Command<'static>) -> bool {
        self.bytes += command.encode().len();
        self.commands.push((record, kind, command));
        self.bytes >= WINDOW_BYTES
    }
}

/// What the refusal of a command means.
#[derive(Clone, Copy)]
enum Kind {
    User,
    Part(&'static str),
    Archive,
    Pubsub,
}

pub(super) async fn import(
    state: &Writer,
    store: &Store,
    import: Import,
) -> Result<Imported, AdminError> {
    let converter = converter(state, &import.records, import.dry_run, Level::IMPORT)?;
    let converter = converter.including_erased(import.include_erased);
    let dry_run = import.dry_run;
    let carried = Carried::of(&state.router(), &import.records);
    let converted = spawn_blocking(move || converter.convert(import.records)).await;
    let (mut steps, left_out) = converted.map_err(AdminError::internal)?;
    let mut done = nothing_imported(state, left_out);
    steps.retain(|step| estimate(&state.router(), step, &mut done));
    if !dry_run {
        let subscribers = pubsub::Subscribers::of(&steps);
        propose_records(state, store, steps, &mut done).await?;
        subscribers.report_missing(&state.router(), &mut done);
    }
    carry(state, carried, dry_run, &mut done).await?;
    done.left_out.sort_by_key(|it| (it.record, it.item));
    Ok(done)
}

/// Completes the users and rooms of an import with their former names, erasures and retentions.
async fn carry(
    state: &Writer,
    mut carried: Carried,
    dry_run: bool,
    done: &mut Imported,
) -> Result<(), AdminError> {
    if !dry_run {
        let commands = carried.commands(&state.router());
        let all = commands.iter().map(|it| state.propose(it));
        for decision in join_all(all).await {
            match decision {
                // The user or the room has just been removed.
                Ok(()) | Err(Refused(ConfigureError::Unknown)) => {}
                Err(error) => return Err(error.into()),
            }
        }
    }
    done.left_out.append(&mut carried.left_out);
    Ok(())
}

fn nothing_imported(state: &Reader, left_out: Vec<LeftOut>) -> Imported {
    let users = state.router().lasting_users() as u64;
    let max_users = u64::from(state.max_users());
    Imported {
        left_out,
        free_users: max_users.saturating_sub(users),
        max_users,
        ..Imported::default()
    }
}

fn converter(
    state: &Reader,
    records: &[Record],
    dry_run: bool,
    needed: Level,
) -> Result<Converter, AdminError> {
    let key = state.sealing_key()?;
    state.require_level(needed)?;
    let passwords = Passwords { key, dry_run };
    let max_users = state.max_users();
    Ok(Converter::new(
        &state.router(),
        records,
        Box::new(passwords),
        Timestamp::from_unix_ms(state.now()),
        max_users,
    ))
}

async fn propose_records(
    state: &Writer,
    store: &Store,
    steps: Vec<Step>,
    done: &mut Imported,
) -> Result<(), AdminError> {
    let mut window = Window::default();
    for (record, mut command) in steps {
        let (Command::User(owner, _) | Command::Add(owner, _) | Command::Archive(owner, ..)) =
            &command;
        let owner = owner.clone();
        let kind = match &mut command {
            Command::User(..) => Kind::User,
            Command::Add(_, Part::ServiceNode(_) | Part::ServiceItems(..)) => Kind::Pubsub,
            Command::Add(_, part) => {
                if let Part::Waiting(messages) = part {
                    let (_, rows) = stored_offline_messages(state, store, &owner).await?;
                    transfer::drop_waiting(messages, &rows);
                }
                Kind::Part(bounds(part))
            }
            Command::Archive(_, expected, messages) => {
                // What the archive has must be known before its next messages are chosen.
                if window.owners.contains(&owner) {
                    flush(state, std::mem::take(&mut window), done).await?;
                }
                *expected = keep_new(state, store, &owner, messages).await?;
                if messages.is_empty() {
                    continue;
                }
                window.owners.insert(owner);
                Kind::Archive
            }
        };
        if window.push(record, kind, command.into()) {
            flush(state, std::mem::take(&mut window), done).await?;
        }
    }
    flush(state, window, done).await
}

async fn flush(state: &Writer, window: Window, done: &mut Imported) -> Result<(), AdminError> {
    await_journal(state).await?;
    let decisions = join_all(
        window
            .commands
            .iter()
            .map(|(.., command)| state.propose(command)),
    )
    .await;
    for ((record, kind, _), decision) in window.commands.iter().zip(decisions) {
        let refusal = match decision {
            Ok(()) => continue,
            Err(Refused(refusal)) => refusal,
            Err(error) => return Err(error.into()),
        };
        let reason = match (kind, refusal) {
            (Kind::User, ConfigureError::Exists) => continue,
            (Kind::Pubsub, refusal) => pubsub::reason(refusal),
            (Kind::User, ConfigureError::Full) => {
                "the cluster has the maximum number of users: raise the expected number of \
                 users, or clients.users if it is set, and import again"
            }
            (Kind::Archive, ConfigureError::Changed | ConfigureError::Full) => {
                return Err(again(
                    "another import is writing to the same archive, or the journal is full",
                ));
            }
            (Kind::Part(bounds), ConfigureError::Full) => bounds,
            (_, ConfigureError::Confusable) => CONFUSABLE,
            (_, ConfigureError::Exists) => OTHER_ROOM,
            _ => "the user or room that owns this data does not exist in this cluster",
        };
        leave_out(done, *record, reason);
    }
    Ok(())
}

/// Reports a refused command. A record can have several in a row, such as a room and its switches.
/// Once the whole record is left out, the others only follow from that.
fn leave_out(done: &mut Imported, record: usize, reason: &str) {
    let is_reported = done.left_out.last().is_some_and(|it| {
        it.record == record && it.item.is_none() && !wire_text::import::is_partial(&it.reason)
    });
    if !is_reported {
        done.left_out.push(LeftOut {
            record,
            item: None,
            reason: reason.to_owned(),
        });
    }
}

/// Waits until the journal is half empty. The other half is for the messages of those who chat
/// meanwhile.
async fn await_journal(state: &Reader) -> Result<(), AdminError> {
    let end = Instant::now() + JOURNAL_TIMEOUT;
    loop {
        let budget = store::budget(&state.router());
        if budget.used < budget.limit / 2 {
            return Ok(());
        }
        if Instant::now() >= end {
            return Err(again("the stores are not accepting writes"));
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Leaves out the messages that an archive has, and returns the progress at which that holds.
async fn keep_new(
    state: &Reader,
    store: &Store,
    owner: &Jid,
    messages: &mut Vec<Message>,
) -> Result<Progress, AdminError> {
    let (progress, collection, cursor) = {
        let (router, owner) = (state.router(), owner.entity());
        let progress = owner.and_then(|it| transfer::progress(&router, it).ok());
        (
            progress.unwrap_or_default(),
            owner.and_then(|it| transfer::archive_of(&router, it)),
            store::journal(&router).last(),
        )
    };
    let level = state.router().level();
    let mut seen = BTreeSet::new();
    messages.retain(|it| seen.insert(it.row_id(level)));
    let Some(collection) = collection else {
        return Ok(progress);
    };
    // An id of our own may be that of a message which this very cluster has exported.
    let doubtful = messages
        .iter()
        .filter(|it| it.time <= progress.latest || it.row_id(level).to_string() == it.id);
    let doubtful: Vec<_> = doubtful.map(|it| it.row_id(level)).collect();
    let (Some(first), Some(last)) = (doubtful.iter().min(), doubtful.iter().max()) else {
        return Ok(progress);
    };
    // Mostly the archive has nothing of that time, which saves a search for each message.
    let any = Query {
        times: first.time..=last.time,
        limit: 1,
        ..Query::of(collection)
    };
    if store
        .query(cursor, any)
        .await
        .is_ok_and(|it| it.rows.is_empty() && it.is_complete)
    {
        return Ok(progress);
    }
    let mut groups: Vec<&[_]> = doubtful.chunks(MAX_PAGE_ROWS as usize).collect();
    while let Some(ids) = groups.pop() {
        let query = Query {
            ids: ids.to_vec(),
            limit: 1,
            ..Query::of(collection)
        };
        match store.query(cursor, query).await {
            Ok(_) => seen.retain(|it| !ids.contains(it)),
            Err(Failure::NotFound) if ids.len() > 1 => {
                groups.extend(ids.chunks(ids.len().div_ceil(2)))
            }
            Err(Failure::NotFound) => {}
            Err(Failure::Unavailable) => return Err(again("no store is available")),
        }
    }
    messages.retain(|it| seen.contains(&it.row_id(level)));
    Ok(progress)
}

/// Adds what a command will cost, and returns whether it is to be proposed.
fn estimate(router: &Router, (record, command): &Step, done: &mut Imported) -> bool {
    let (Command::User(jid, _) | Command::Add(jid, _) | Command::Archive(jid, ..)) = command;
    let Some(owner) = BareJid::of(jid.as_str()) else {
        return pubsub::estimate(router, *record, command, done);
    };
    let progress = transfer::progress(router, owner);
    let is_confusable = || match router.is_local(owner.domain()) {
        true => router.confusable_user(owner).is_some(),
        false => router.confusable_room(owner.as_str()).is_some(),
    };
    let obstacle = match progress {
        Err(ConfigureError::Exists) => Some(OTHER_ROOM),
        Err(_) if is_confusable() => Some(CONFUSABLE),
        _ => None,
    };
    if let Some(reason) = obstacle {
        leave_out(done, *record, reason);
        return false;
    }

    match command {
        Command::User(..)
        | Command::Add(_, Part::Room(_) | Part::RoomWith(..) | Part::RoomOfGroups(..))
            if progress.is_ok() && !transfer::is_untouched(router, owner) =>
        {
            done.kept.push(*record)
        }
        Command::User(..) => done.new_users += u64::from(progress.is_err()),
        Command::Add(_, part) => {
            let (budget, bytes, stored) = part.cost(router, owner);
            *done.budgets.entry(budget.to_owned()).or_default() += bytes;
            done.store_bytes += stored;
        }
        Command::Archive(.., messages) => {
            let new = messages.iter().filter(|it| {
                progress
                    .ok()
                    .is_none_or(|progress| it.time > progress.latest)
            });
            done.store_bytes += new.map(Message::size).sum::<u64>();
        }
    }
    true
}

/// Why a part may find no space.
// Do not reword: reasons are JSON keys of the import report, and `xmpp` matches the prefixes `only
// ` and `not all `.
const fn bounds(part: &Part) -> &'static str {
    match part {
        Part::Room(_)
        | Part::RoomWith(..)
        | Part::RoomOfGroups(..)
        | Part::ReadOnly(_)
        | Part::Switches(..) => {
            "the cluster has the maximum number of rooms, or the muc storage budget is exhausted \
             (see `xmpp cluster limits`)"
        }
        Part::Groups(_) | Part::GroupsWith(_) => wire_text::import::GROUPS_FULL,
        Part::Contacts(_) => wire_text::import::ROSTER_FULL,
        Part::Blocked(_) => {
            "the user's block list has the maximum of 1000 addresses, or the blocking storage \
             budget is exhausted (see `xmpp cluster limits`)"
        }
        Part::Private(_) => {
            "the user's private storage has the maximum of 100 elements or 128 KiB, or the \
             private_xml or pep storage budget is exhausted (see `xmpp cluster limits`)"
        }
        Part::Vcard(_) | Part::Node(_) => wire_text::import::PEP_FULL,
        Part::ServiceNode(_) | Part::ServiceItems(..) => pubsub::reason(ConfigureError::Full),
        Part::Waiting(_) => wire_text::import::QUEUE_FULL,
        Part::ArchivePreferences(_) => {
            "the archive storage budget is exhausted (see `xmpp cluster limits`)"
        }
    }
}

fn again(why: &str) -> AdminError {
    AdminError::new(ErrorCode::Unavailable, format!("records: {why}")).with_fix(
        "check `xmpp store show`, and try again; repeating an import creates no duplicates",
    )
}
