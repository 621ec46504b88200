//! Requests about erasures with a grace period. Any member fulfils them, by one command for each
//! target; one that was interrupted can be repeated.

use futures::{StreamExt as _, TryStreamExt as _, stream};
use xmpp_base::runtime::managed;
use xmpp_core::jid::Jid;
use xmpp_core::modules::erasure::{self, Command, Target};
use xmpp_core::modules::store::Content;
use xmpp_core::router::{ConfigureError, Level, Router};
use xmpp_node_api::admin::{AdminError, ErasureTarget, PendingErasure};

use super::domains::require_unused;
use super::state::ProposalError::Refused;
use super::state::{Reader, Writer};
use crate::auth::domains::address;
use crate::node::status::services::{pending, shown};

/// The number of commands that are under way at the same time.
const CONCURRENCY: usize = 16;

pub(super) async fn schedule_erasure(
    state: &Writer,
    targets: &[ErasureTarget],
    grace_seconds: u64,
) -> Result<(), AdminError> {
    let targets = resolve_targets(state, targets)?;
    for target in &targets {
        match target {
            Target::Domain(name) if name == state.first_domain() => {
                let text = format!("targets: {name} is the first domain and cannot be erased");
                return Err(AdminError::conflict(text));
            }
            Target::Domain(name) | Target::RoomService(name) => {
                require_unused(&state.router(), "targets", name)?;
            }
            Target::User(_) | Target::Retention(..) | Target::RoomFiles | Target::LeftFiles => {}
            Target::RoomRetention(..) | Target::QueuedMessages => {
                state.require_level(Level::ROOM_RETENTION)?;
            }
        }
    }
    let grace = grace_seconds.saturating_mul(1000);
    for_each_target(state, targets.clone(), |it| Command::Schedule(it, grace)).await?;
    match grace {
        0 => erase_targets(state, targets).await,
        _ => Ok(()),
    }
}

pub(super) async fn cancel_erasure(
    state: &Writer,
    targets: &[ErasureTarget],
) -> Result<(), AdminError> {
    for_each_target(state, resolve_targets(state, targets)?, Command::Cancel).await
}

pub(super) async fn erase_now(state: &Writer, targets: &[ErasureTarget]) -> Result<(), AdminError> {
    erase_targets(state, resolve_targets(state, targets)?).await
}

pub(super) fn list_erasures(router: &Router) -> Vec<PendingErasure> {
    pending(router).collect()
}

/// Refuses to add something to a domain that is out of service, with which it would be erased.
pub(super) fn require_in_service(
    router: &Router,
    field: &str,
    domain: &str,
) -> Result<(), AdminError> {
    if !erasure::is_suspended(router, domain) {
        return Ok(());
    }
    let text = format!("{field}: {domain} is disabled and scheduled for erasure");
    Err(AdminError::conflict(text).with_fix(managed::either(
        "see `xmpp erasure list`; to restore the domain, run `xmpp erasure cancel`",
        "see `xmpp erasure list`; to restore the domain, add it to spec.domains of \
             XmppCluster <cluster> again",
    )))
}

async fn erase_targets(state: &Writer, mut targets: Vec<Target>) -> Result<(), AdminError> {
    let users: Vec<Target> = {
        let router = state.router();
        let schedule = erasure::schedule(&router);
        let goes_with_domain = |target: &&Target| {
            let Target::User(user) = target else {
                return false;
            };
            let domain = Target::Domain(user.domain().to_owned());
            schedule.get(&domain).is_some() && targets.contains(&domain)
        };
        let all = schedule.iter().map(|(target, _)| target);
        all.filter(goes_with_domain).cloned().collect()
    };
    targets.extend(users);
    for_each_target(state, targets, Command::Erase).await
}

/// Proposes a command for each target. Domains come last, since they depend on their users.
async fn for_each_target(
    state: &Writer,
    targets: Vec<Target>,
    command: impl Fn(Target) -> Command + Sync,
) -> Result<(), AdminError> {
    let (domains, others): (Vec<_>, Vec<_>) = targets
        .into_iter()
        .partition(|it| matches!(it, Target::Domain(_)));
    for group in [others, domains] {
        let propose = |target: Target| propose_erasure(state, command(target.clone()), target);
        let all = stream::iter(group).map(Ok);
        all.try_for_each_concurrent(CONCURRENCY, propose).await?;
    }
    Ok(())
}

async fn propose_erasure(
    state: &Writer,
    command: Command,
    target: Target,
) -> Result<(), AdminError> {
    let conflict = |text: &str, fix: &str| {
        let target = shown(&state.router(), &target);
        let text = format!("targets: {target}: {text}");
        Err(AdminError::conflict(text).with_fix(fix))
    };
    match state.propose(&command.into()).await {
        // The target is as the caller wants it, perhaps by an earlier attempt.
        Ok(()) | Err(Refused(ConfigureError::Unknown)) => Ok(()),
        Err(Refused(ConfigureError::InUse)) => conflict(
            "the domain has users who are not scheduled for erasure",
            "schedule these users for erasure too, or remove them",
        ),
        Err(Refused(ConfigureError::Full)) => conflict(
            "too many room services are already scheduled for erasure",
            "run `xmpp erasure now` to erase some of those room services",
        ),
        Err(error) => Err(error.into()),
    }
}

pub(super) fn resolve_targets(
    state: &Reader,
    named: &[ErasureTarget],
) -> Result<Vec<Target>, AdminError> {
    let target = |named: &ErasureTarget| match named {
        ErasureTarget::User { name } => {
            let jid = Jid::parse(&address(name, state.first_domain())).ok();
            jid.filter(Jid::is_bare).map(Target::User).ok_or_else(|| {
                let text = format!("targets: {named}: not a valid user name");
                AdminError::invalid(text)
            })
        }
        ErasureTarget::RoomService { domain } => Ok(Target::RoomService(domain.clone())),
        ErasureTarget::Domain { name } => Ok(Target::Domain(name.clone())),
        ErasureTarget::Archive { days } => Ok(Target::Retention(Content::Messages, *days)),
        ErasureTarget::Files { days } => Ok(Target::Retention(Content::Files, *days)),
        ErasureTarget::RoomArchive { name, days } => {
            let jid = match name.contains('@') {
                true => Jid::parse(name).ok().filter(Jid::is_bare),
                false => Jid::localpart(name)
                    .ok()
                    .and_then(|it| state.router().room_jid(&it)),
            };
            jid.map(|it| Target::RoomRetention(it, *days))
                .ok_or_else(|| {
                    let text = format!("targets: {named}: not the name or address of a room");
                    AdminError::invalid(text)
                })
        }
        ErasureTarget::OfflineMessages {} => Ok(Target::QueuedMessages),
        ErasureTarget::RoomFiles {} => state
            .require_level(Level::COMPLETE_ERASURE)
            .map(|()| Target::RoomFiles),
        ErasureTarget::LeftFiles {} => state
            .require_level(Level::REFERENCES)
            .map(|()| Target::LeftFiles),
    };
    named.iter().map(target).collect()
}
