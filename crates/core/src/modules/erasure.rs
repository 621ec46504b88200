//! Erasure with a grace period. A target goes out of service at once and keeps all its data. Until
//! the deadline, cancelling puts it back.
//!
//! This module holds the schedule, and names no other one. It announces each [`Step`] as
//! [`Event::Erasure`], and the module that has the data acts on it. That module also calls
//! [`forget`] when an explicit command removes the target or puts it back into service, so that a
//! pending erasure never meets a later user or service of the same name.
//!
//! | Target | Out of service means |
//! |---|---|
//! | user | It is disabled, and what it has published is hidden. Messages to it wait. |
//! | room service | Occupants are sent out, and stanzas are refused. Its domain stays taken. |
//! | domain | Nodes admit no client there. All its users are pending too. |
//! | retention | Older messages or files cannot be read. The module keeps its longer retention until the deadline. |
//! | retention of a room | The same for one room. A further one replaces it, and is not due earlier. |
//! | queued messages, files of rooms, left files | Nothing: they are still delivered, which loses nothing. |
//!
//! Bounds: a tick erases [`BATCH_SIZE`] targets, and [`MAX_SERVICES`] room services can be pending.

mod holds;
mod schedule;

use serde::{Deserialize, Serialize};

use self::holds::Holds;
pub use self::schedule::Schedule;
use super::clock;
use super::store::Content;
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Envelope, Event, Fact, Module, Outcome, RenameObstacle, Stored};
use crate::router::{ConfigureError, Digest, Effects, Level, Router, first, levels};

/// The maximum number of targets that one tick erases.
const BATCH_SIZE: usize = 16;
/// After this much [work](Effects::add_work), the next tick continues.
const TICK_WORK: usize = 16_384;
/// The maximum number of pending room services.
const MAX_SERVICES: usize = 512;
/// What a pending room service holds if it was the default one.
pub(super) const DEFAULT_SERVICE: &str = "default room service";
const DAY: u64 = 86_400_000;
/// How long a domain that still has users waits for the next attempt, in milliseconds.
const RETRY_DELAY: u64 = 60_000;

#[derive(Clone, Copy)]
pub(crate) struct Erasure(());

const THIS: Erasure = Erasure(());

/// What is erased. Of targets with one deadline, users come before their domain.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Target {
    /// The user with this bare JID.
    User(Jid),
    /// The room service with this domain.
    RoomService(String),
    /// A domain of users, other than the first.
    Domain(String),
    /// The rows of this content that are older than so many days.
    Retention(Content, u32),
    /// The messages of this room that are older than so many days.
    RoomRetention(Jid, u32),
    /// The queued messages that are older than the retention of archives, from now on.
    QueuedMessages,
    /// The files of the messages that the retention of a room ends from now on.
    RoomFiles,
    /// The files whose messages were erased before the cluster had an index of them.
    LeftFiles,
}

levels!(Target {
    User | RoomService | Domain | Retention => Level::ERASURE,
    RoomRetention | QueuedMessages => Level::ROOM_RETENTION,
    RoomFiles => Level::COMPLETE_ERASURE,
    LeftFiles => Level::REFERENCES,
});

/// A grace period, in milliseconds since 1970.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Period {
    /// When the target went out of service.
    pub since: u64,
    /// When the period ends and the erasure is due.
    pub due: u64,
}

/// What happens to a target.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Step {
    /// The target goes out of service.
    Suspend,
    /// The target is in service again.
    Resume,
    /// The target's data is erased.
    Erase,
}

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Takes a target out of service, and erases it after so many milliseconds. A pending erasure
    /// is never brought forward.
    Schedule(Target, u64),
    /// Puts a pending target back into service.
    Cancel(Target),
    /// Erases a pending target now.
    Erase(Target),
}

levels!(Command { Schedule(it) | Cancel(it) | Erase(it) => it.level() });

/// The pending erasures.
pub fn schedule(router: &Router) -> &Schedule {
    router.state(THIS)
}

/// Whether the domain of users or the room service with this name is out of service. A tenant's
/// domain counts as its service's.
pub fn is_suspended(router: &Router, domain: &str) -> bool {
    let schedule = schedule(router);
    if schedule.count() == 0 {
        return false;
    }
    match first!(router, M => M::service_of(router, domain)) {
        Some(service) => schedule.services().any(|it| it == service),
        None => schedule.get(&Target::Domain(domain.to_owned())).is_some(),
    }
}

/// Whether the erasure of a user is pending.
pub fn is_pending(router: &Router, user: BareJid<'_>) -> bool {
    let schedule = schedule(router);
    schedule.count() > 0 && schedule.get(&Target::User(user.to_jid())).is_some()
}

/// Whether nobody may read what a user has published.
pub(super) fn is_hidden(router: &Router, user: BareJid<'_>) -> bool {
    router.level() >= Level::HIDDEN_PENDING_USERS && is_pending(router, user)
}

/// Whether this pending room service was the default one.
pub fn was_default_service(router: &Router, domain: &str) -> bool {
    schedule(router).holds.contains(domain, DEFAULT_SERVICE)
}

/// The retention in days that users see while a longer one still keeps the data.
pub fn pending_retention(router: &Router, content: Content) -> Option<u32> {
    let shortest = schedule(router).retentions(content).next();
    shortest.map(|(days, _)| days)
}

/// The time before which the messages of a user or a room are out of service at the time `now`; 0
/// if none are.
pub(super) fn hidden_before(router: &Router, owner: BareJid<'_>, now: u64) -> u64 {
    let days = pending_retention(router, Content::Messages);
    let of_all = days.map(|days| now.saturating_sub(u64::from(days) * DAY));
    let own = first!(router, M => M::hidden_before(router, owner, now));
    of_all.max(own).unwrap_or(0)
}

/// Takes or releases holds.
pub(super) fn change_holds<T>(cx: &mut Effects<'_>, change: impl FnOnce(&mut Holds) -> T) -> T {
    cx.change_state(THIS, |it| change(&mut it.holds))
}

/// Drops the pending erasure of a target, if it has one.
pub(super) fn forget(cx: &mut Effects<'_>, target: &Target) {
    cx.change_state(THIS, |it| it.remove(target));
}

/// Drops the pending retention of a room, if it has one.
pub(super) fn forget_room_retention(cx: &mut Effects<'_>, room: BareJid<'_>) {
    if let Some((days, _)) = schedule(cx).room_retention(room) {
        forget(cx, &Target::RoomRetention(room.to_jid(), days));
    }
}

/// An administrator sets a retention of `wanted` days, and the module keeps its data for `kept`
/// days. Returns whether the module takes the new value now. If not, it lies between the pending
/// retention and `kept`, and the rest of the data waits for its deadline.
pub(super) fn set_retention(
    cx: &mut Effects<'_>,
    content: Content,
    kept: u32,
    wanted: u32,
) -> bool {
    let waits = pending_retention(cx, content).is_some_and(|it| (it..kept).contains(&wanted));
    cx.change_state(THIS, |it| {
        let ended = it.remove_retentions(content, |days| !waits || days < wanted);
        for period in ended.into_iter().filter(|_| waits) {
            it.extend(Target::Retention(content, wanted), period);
        }
    });
    !waits
}

/// Gives all pending targets their whole grace period again. Somebody who restores a backup to get
/// them back needs that time.
pub(crate) fn restart(cx: &mut Effects<'_>) {
    cx.change_state(THIS, |it| it.restarts = it.count() > 0);
}

impl Module for Erasure {
    const SINCE: Level = Level::ERASURE;

    type State = Schedule;
    type User = ();
    type Session = ();
    type Command = Command;

    fn outbound(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
        if !envelope.to_service || !is_suspended(cx, envelope.domain) {
            return None;
        }

        // The removal can still be undone, which would not restore the bookmarks that apps delete.
        let error = cx
            .level()
            .temporary_error(StanzaCondition::ServiceUnavailable);
        let reply = envelope.stanza.error_reply(error, None);
        Some(reply.map_or(Outcome::Discarded, Outcome::Bounce))
    }

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        match event {
            Event::Tick => tick(cx),
            Event::DomainChanged(name) => forget(cx, &Target::Domain(name.to_owned())),
            _ => {}
        }
    }

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        match command {
            Command::Schedule(target, grace) => begin(cx, &target, grace),
            Command::Cancel(target) | Command::Erase(target)
                if schedule(cx).get(&target).is_none() =>
            {
                Err(ConfigureError::Unknown)
            }
            Command::Cancel(target) => {
                cancel(cx, &target);
                Ok(())
            }
            Command::Erase(target) => erase(cx, &target),
        }
    }

    fn rename_obstacle(
        router: &Router,
        old: BareJid<'_>,
        _: BareJid<'_>,
    ) -> Option<RenameObstacle> {
        is_pending(router, old).then_some(RenameObstacle::PendingErasure)
    }

    fn user_removed(cx: &mut Effects<'_>, user: BareJid<'_>, (): ()) {
        if schedule(cx).count() > 0 {
            forget(cx, &Target::User(user.to_jid()));
        }
    }

    fn deadline(schedule: &Schedule) -> Option<u64> {
        schedule.restarts.then_some(0)
    }

    fn expiry(schedule: &Schedule) -> Option<u64> {
        schedule.iter().next().map(|(_, period)| period.due)
    }

    fn digest_configuration(schedule: &Schedule, digest: &mut Digest) {
        if schedule.checksum() != 0 {
            digest.add(&schedule.checksum());
        }
    }
}

pub(super) fn begin(
    cx: &mut Effects<'_>,
    target: &Target,
    grace: u64,
) -> Result<(), ConfigureError> {
    let pending = schedule(cx).get(target);
    let since = pending.map_or_else(|| clock::creation_time(cx), |it| it.since);
    let due = since.saturating_add(grace).max(earliest(cx, target)?);
    if let Target::RoomRetention(room, _) = target
        && let Some(room) = room.entity()
    {
        forget_room_retention(cx, room);
    }

    cx.change_state(THIS, |it| {
        it.extend(target.clone(), Period { since, due });
        if let Target::Retention(content, _) = target {
            it.order_retentions(*content);
        }
    });
    if pending.is_none() {
        if let Target::Domain(name) = target {
            cx.end_anonymous(name);
        }
        cx.emit(Event::Erasure(target, Step::Suspend));
    }
    Ok(())
}

/// Checks that a target can be scheduled, and returns its earliest deadline: a domain outlives its
/// users.
fn earliest(router: &Router, target: &Target) -> Result<u64, ConfigureError> {
    let exists = match target {
        Target::User(user) => {
            let account = user.entity().and_then(|it| router.account(it));
            user.is_bare() && account.is_some_and(|it| !it.is_temporary())
        }
        Target::RoomService(_) if schedule(router).services().count() >= MAX_SERVICES => {
            return Err(ConfigureError::Full);
        }
        Target::RoomService(domain) => {
            router.services().any(|it| it == domain) && !router.holds(Fact::Pubsub(domain))
        }
        Target::Domain(name) if name != router.domain() && router.is_local(name) => {
            let mut users = router.users_at(name).filter(|(_, it)| !it.is_temporary());
            return users.try_fold(0, |latest: u64, (local, _)| {
                let user = Jid::from_normalized(&format!("{local}@{name}")).ok();
                let period = user.and_then(|it| schedule(router).get(&Target::User(it)));
                Ok(latest.max(period.ok_or(ConfigureError::InUse)?.due))
            });
        }
        Target::Domain(_) => false,
        Target::Retention(content, days) => {
            matches!(content, Content::Messages | Content::Files) && *days > 0
        }
        Target::RoomRetention(room, days) => {
            let room = room.entity().filter(|_| room.is_bare() && *days > 0);
            let replaced = schedule(router).room_retention(room.ok_or(ConfigureError::Unknown)?);
            return Ok(replaced.map_or(0, |(_, period)| period.due));
        }
        Target::QueuedMessages | Target::RoomFiles | Target::LeftFiles => true,
    };
    exists.then_some(0).ok_or(ConfigureError::Unknown)
}

/// Puts a target back into service, with what it needs for that. It has no effect on a target that
/// is not pending.
pub(super) fn cancel(cx: &mut Effects<'_>, target: &Target) {
    let was_pending = cx.change_state(THIS, |it| it.remove(target).is_some());
    match target {
        _ if !was_pending => return,
        Target::User(user) => forget(cx, &Target::Domain(user.domain().to_owned())),
        Target::Retention(content, days) => {
            cx.change_state(THIS, |it| it.remove_retentions(*content, |it| it < *days));
        }
        Target::RoomService(_)
        | Target::Domain(_)
        | Target::RoomRetention(..)
        | Target::QueuedMessages
        | Target::RoomFiles
        | Target::LeftFiles => {}
    }
    cx.emit(Event::Erasure(target, Step::Resume));
}

fn erase(cx: &mut Effects<'_>, target: &Target) -> Result<(), ConfigureError> {
    match target {
        Target::User(user) => cx.remove_user(user),
        Target::Domain(name) => cx.remove_domain(name)?,
        Target::Retention(content, days) => {
            cx.change_state(THIS, |it| it.remove_retentions(*content, |it| it > *days));
        }
        Target::RoomService(_)
        | Target::RoomRetention(..)
        | Target::QueuedMessages
        | Target::RoomFiles
        | Target::LeftFiles => {}
    }
    forget(cx, target);
    cx.emit(Event::Erasure(target, Step::Erase));
    Ok(())
}

fn tick(cx: &mut Effects<'_>) {
    if schedule(cx).restarts {
        let since = clock::creation_time(cx);
        cx.change_state(THIS, |it| it.restart(since));
    }

    let Some(now) = clock::expiry_time(cx) else {
        return;
    };
    let due = schedule(cx).iter().take_while(|(_, it)| it.due <= now);
    let due: Vec<Target> = due.take(BATCH_SIZE).map(|(it, _)| it.clone()).collect();
    for target in due {
        if cx.add_work(0) >= TICK_WORK {
            break;
        }
        // A shorter retention may just have taken this one along.
        if let Some(period) = schedule(cx).get(&target)
            && erase(cx, &target).is_err()
        {
            let due = now + RETRY_DELAY;
            cx.change_state(THIS, |it| it.extend(target, Period { due, ..period }));
        }
    }
}
