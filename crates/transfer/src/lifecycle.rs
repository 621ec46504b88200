//! Exports and imports what erases or attributes messages: the former names and the pending erasure
//! of a user, and the retention of a room.
//!
//! An import must not erase data that the cluster had before. So it takes a retention and former
//! names only for what it creates, and erases only a user whom an import has disabled. It reports
//! the rest.

use xmpp_core::jid::{BareJid, Jid};
use xmpp_core::modules::accounts::{self, DisabledBy};
use xmpp_core::modules::erasure::{self, Period, Target};
use xmpp_core::modules::{incarnation, retention, transfer};
use xmpp_core::router::{Command, Level, Router};
use xmpp_node_api::admin::MAX_GRACE_SECONDS;
use xmpp_node_api::admin::transfer::{
    FormerName, LeftOut, Lifecycle, Record, RecordData, RoomRetention,
};

/// What an export says about a user, unless there is nothing to say.
pub fn of_user(router: &Router, user: BareJid<'_>) -> Option<Lifecycle> {
    let former = |(jid, until): (&str, u64)| FormerName {
        jid: jid.to_owned(),
        until,
    };
    let renames = router.user_renames(user.as_str());
    let pending = erasure::schedule(router).get(&Target::User(user.to_jid()));

    let lifecycle = Lifecycle {
        former_names: renames.into_iter().map(former).collect(),
        grace_seconds: pending.map(grace_seconds),
    };
    (lifecycle != Lifecycle::default()).then_some(lifecycle)
}

/// What an export says about the retention of a room, unless there is nothing to say.
pub fn of_room(router: &Router, room: BareJid<'_>) -> Option<RoomRetention> {
    let pending = erasure::schedule(router).room_retention(room);
    Some(RoomRetention {
        days: retention::room_days(router, room)?,
        grace_seconds: pending.map(|(_, period)| grace_seconds(period)),
    })
}

/// What the records of an import carry, until their users and rooms exist.
#[derive(Default)]
pub struct Carried {
    changes: Vec<(usize, Jid, Change)>,
    /// What cannot be taken.
    pub left_out: Vec<LeftOut>,
}

enum Change {
    FormerName(Jid, u64),
    Erasure(u64),
    Retention(RoomRetention),
}

impl Carried {
    /// Compares the records with the state before the import.
    pub fn of(router: &Router, records: &[Record]) -> Self {
        let mut carried = Self::default();
        for (index, record) in records.iter().enumerate() {
            let parsed = || Jid::parse(&record.owner).ok().filter(Jid::is_bare);
            let (owner, found) = match &record.data {
                RecordData::User(user) if let Some(owner) = parsed() => {
                    let found =
                        user_changes(router, &owner, user.lifecycle.as_ref(), user.disabled);
                    (owner, found)
                }
                RecordData::Room(room)
                    if let Some(wanted) = room.retention
                        && let Some(owner) = parsed() =>
                {
                    let found = room_change(router, &owner, wanted);
                    (owner, Vec::from_iter(found))
                }
                _ => continue,
            };

            for change in found {
                match change {
                    Ok(_) if router.level() < Level::CARRIED_RESTRICTIONS => {
                        carried.leave_out(index, TOO_NEW);
                    }
                    Ok(change) => carried.changes.push((index, owner.clone(), change)),
                    Err(reason) => carried.leave_out(index, reason),
                }
            }
        }
        carried
    }

    /// The commands for the state after the import.
    pub fn commands(&mut self, router: &Router) -> Vec<Command<'static>> {
        let mut commands = Vec::new();
        for (index, jid, change) in std::mem::take(&mut self.changes) {
            // The import has reported why it has not added this user or room.
            let Some(owner) = jid
                .entity()
                .filter(|it| transfer::progress(router, *it).is_ok())
            else {
                continue;
            };

            match change {
                Change::FormerName(old, until) => {
                    commands.push(incarnation::Command::Import(jid, old, until).into());
                }
                Change::Erasure(_) if !is_disabled_by_import(router, owner) => {
                    self.leave_out(index, IN_USE);
                }
                Change::Erasure(grace) => commands.push(schedule(Target::User(jid), grace)),
                Change::Retention(it) => commands.push(match it.grace_seconds {
                    Some(grace) => schedule(Target::RoomRetention(jid, it.days), grace),
                    None => retention::Command::SetRoom(jid, Some(it.days)).into(),
                }),
            }
        }
        commands
    }

    fn leave_out(&mut self, record: usize, reason: &str) {
        self.left_out.push(LeftOut {
            record,
            item: None,
            reason: reason.to_owned(),
        });
    }
}

fn user_changes(
    router: &Router,
    jid: &Jid,
    given: Option<&Lifecycle>,
    is_disabled: bool,
) -> Vec<Result<Change, &'static str>> {
    let Some(user) = jid.entity() else {
        return Vec::new();
    };

    let is_pending = erasure::is_pending(router, user);
    let erasure = match given.and_then(|it| it.grace_seconds) {
        Some(grace) if !is_pending => Some(Ok(Change::Erasure(grace))),
        None if is_pending && !is_disabled && is_disabled_by_import(router, user) => {
            Some(Err(STILL_PENDING))
        }
        _ => None,
    };

    let known = router.user_renames(jid.as_str());
    let names = given.iter().flat_map(|it| &it.former_names);
    let new = names.filter(|it| known.iter().all(|(old, _)| *old != it.jid));
    let names = new.map(|name| {
        let old = Jid::parse(&name.jid).ok();
        old.filter(|old| may_have_been(router, user, old))
            .map(|old| Change::FormerName(old, name.until))
            .ok_or(NAME_TAKEN)
    });
    names.chain(erasure).collect()
}

/// Whether the messages of a former name can only be those of an imported user. Otherwise that
/// user would become the author of somebody else's.
fn may_have_been(router: &Router, user: BareJid<'_>, old: &Jid) -> bool {
    let is_unused = |name: BareJid<'_>| {
        !router.had_former_user(name)
            && (router.user(name.as_str()).is_none() || transfer::is_untouched(router, name))
    };
    let name = old
        .entity()
        .filter(|it| old.is_bare() && it.domain() == user.domain());
    name.is_some_and(is_unused) && is_unused(user)
}

fn room_change(
    router: &Router,
    jid: &Jid,
    wanted: RoomRetention,
) -> Option<Result<Change, &'static str>> {
    let present = retention::room_days(router, jid.entity()?);
    match router.room(jid.as_str()) {
        _ if wanted.days == 0 => Some(Err(NO_DAYS)),
        None => Some(Ok(Change::Retention(wanted))),
        Some(_) => present
            .is_none_or(|days| days > wanted.days)
            .then_some(Err(SHORTER)),
    }
}

fn is_disabled_by_import(router: &Router, user: BareJid<'_>) -> bool {
    let account = accounts::account(router, user.as_str());
    account.is_some_and(|it| it.is_disabled_by(DisabledBy::Import))
}

fn schedule(target: Target, grace_seconds: u64) -> Command<'static> {
    let seconds = grace_seconds.clamp(MIN_GRACE_SECONDS, MAX_GRACE_SECONDS);
    erasure::Command::Schedule(target, seconds * 1000).into()
}

const fn grace_seconds(period: Period) -> u64 {
    period.due.saturating_sub(period.since) / 1000
}

/// A deadline must not come while the import still adds data.
const MIN_GRACE_SECONDS: u64 = 86_400;
const TOO_NEW: &str =
    "only a former name, a pending erasure or a retention is left out: it requires cluster level 9";
const IN_USE: &str = "only the pending erasure is left out, because the user is in use here: run \
     `xmpp user remove` if it is the same person";
const STILL_PENDING: &str = "only the end of a pending erasure is left out: run `xmpp erasure \
     cancel`, or the user will be erased here";
const NAME_TAKEN: &str = "only a former name is left out, because it is invalid, or it or the \
     present name has been in use here";
const SHORTER: &str = "only the retention is left out, because an import never shortens one: run \
     `xmpp room set --archive-days`";
const NO_DAYS: &str = "only the retention is left out: it must be at least 1 day";
