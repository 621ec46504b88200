//! The requests `merge_import` and `list_imported`. Any member fulfils them.
//!
//! The node reports the plan that each command had before it was proposed, and what a refused
//! command has left undone. `apply` decides again, so it never overwrites a change that somebody
//! makes in between.

use std::collections::BTreeSet;
use std::mem::take;

use secrecy::ExposeSecret as _;
use xmpp_base::system::spawn_blocking;
use xmpp_core::jid::Jid;
use xmpp_core::modules::accounts::{self, DisabledBy};
use xmpp_core::modules::origins::{self, List};
use xmpp_core::modules::transfer::{Command, Part, PepNode};
use xmpp_core::router::Level;
use xmpp_core::scram::Credentials;
use xmpp_node_api::admin::AdminError;
use xmpp_node_api::admin::merge::{IMPORTED_PAGE, ImportedOwner, Merge, Merged};
use xmpp_node_api::admin::transfer::{Imported, Record, RecordData};
use xmpp_transfer::lifecycle::Carried;
use xmpp_transfer::merge::{self, Known, RecordSummary};

use super::{Kind, Window, bounds, carry, converter, estimate, flush, nothing_imported};
use crate::admin::requests::state::{Reader, Writer};

const GROUP_FULL: &str = "only a group is left out: it has the maximum number of rooms, or the \
     cluster has the maximum number of groups";

pub(crate) async fn merge_import(state: &Writer, mut request: Merge) -> Result<Merged, AdminError> {
    let mut records = take(&mut request.records);
    let level = match request.keep_withdrawn {
        true => Level::WITHDRAWN_ACCESS,
        false => Level::REPEATED_IMPORT,
    };
    let converter = converter(state, &records, request.dry_run, level)?;
    // Only the request `import` adds content, and only a repetition can undo a removal.
    let skips_removed = !request.follows.is_empty() && !request.include_erased;
    let converter = converter
        .including_erased(true)
        .skipping_removed(skips_removed);
    let carried = Carried::of(&state.router(), &records);
    let known: Vec<_> = records
        .iter()
        .map(|it| known_credentials(state, it).unwrap_or_default())
        .collect();
    let converted = spawn_blocking(move || {
        let matches = |credentials: &Credentials, password: &str| {
            xmpp_core::password::prepared(password).is_some_and(|it| credentials.matches(&it))
        };
        let each = records.iter_mut().zip(&known);
        let each = each.map(|(record, it)| RecordSummary::of(record, it, matches));
        let summaries = each.collect::<Option<Vec<_>>>()?;
        Some((summaries, converter.convert(records)))
    });
    let converted = converted.await.map_err(AdminError::internal)?;
    let (summaries, (mut steps, mut left_out)) = converted.ok_or_else(|| {
        let text = "records: must be of the kinds user, room, contacts, blocked and node";
        AdminError::invalid(text).with_fix("send the other records with the request import")
    })?;
    // The request `import` adds the nodes, and reports their cost and their faults.
    left_out.retain(|it| !summaries[it.record].is_node());
    let mut done = Merged {
        imported: nothing_imported(state, left_out),
        ..Merged::default()
    };
    merge::report_missing_nodes(&state.router(), &request, &mut done);
    merge::take_returning(&state.router(), &request, &mut steps, &mut done);
    let removed = merge::take_freed(&state.router(), &request, &mut steps, &mut done);
    steps.retain(|step| {
        matches!(step.1, Command::Add(_, Part::Node(_)))
            || estimate(&state.router(), step, &mut done.imported)
    });
    let rooms = steps
        .iter()
        .filter(|it| matches!(&it.1, Command::Add(_, part) if part.is_room()));
    let rooms: BTreeSet<usize> = rooms.map(|it| it.0).collect();
    done.imported.kept.retain(|it| !rooms.contains(it));
    let subscribers = super::pubsub::Subscribers::of(&steps);
    let left_out = &mut done.imported.left_out;
    let mut commands = merge::commands(&state.router(), &request, &summaries, steps, left_out);
    merge::hold_retirements(&state.router(), &request, &mut commands, &mut done);
    let mut plans = Vec::new();
    for (_, command) in &mut commands {
        let router = state.router();
        merge::spare_reused(&router, &request, command, &mut done);
        plans.push(origins::plan(&router, command));
    }
    let mut refused = BTreeSet::new();
    if !request.dry_run {
        let known = done.imported.left_out.len();
        propose_merges(state, &commands, &removed, &mut done.imported).await?;
        refused.extend(done.imported.left_out[known..].iter().map(|it| it.record));
        subscribers.report_missing(&state.router(), &mut done.imported);
    }
    for ((record, command), plan) in commands.iter().zip(plans) {
        let remaining = match refused.contains(record) {
            true => origins::plan(&state.router(), command),
            false => origins::Plan::default(),
        };
        let owner = command.owner();
        done.unconfirmed
            .extend(merge::unconfirmed_nodes(&summaries, owner, &plan));
        merge::report(&state.router(), owner, plan, &remaining, &mut done);
    }
    carry(state, carried, request.dry_run, &mut done.imported).await?;
    done.imported
        .left_out
        .sort_by_key(|it| (it.record, it.item));
    Ok(done)
}

/// Proposes the commands, and disables the `removed` users once they are added. Each comes with
/// the index of its record.
async fn propose_merges(
    state: &Writer,
    commands: &[(usize, origins::Command)],
    removed: &[(usize, Jid)],
    done: &mut Imported,
) -> Result<(), AdminError> {
    let mut window = Window::default();
    for (record, command) in commands {
        let mut is_full = window.push(*record, kind_of(command), command.clone().into());
        // This counts as a change made here, so no later import enables the user.
        if let Some((_, user)) = removed.iter().find(|it| it.0 == *record) {
            let disable = accounts::Command::Disable(user.clone(), DisabledBy::Administrator);
            is_full = window.push(*record, Kind::User, disable.into());
        }
        if is_full {
            flush(state, take(&mut window), done).await?;
        }
    }
    flush(state, window, done).await
}

pub(crate) fn list_imported(
    state: &Reader,
    rooms: bool,
    after: Option<&str>,
) -> Result<Vec<ImportedOwner>, AdminError> {
    state.require_level(Level::REPEATED_IMPORT)?;
    let router = state.router();
    let after = after.unwrap_or_default();
    let owners: Box<dyn Iterator<Item = _>> = match rooms {
        true => Box::new(router.rooms_after(after).map(|it| it.0)),
        false => Box::new(router.users_after(after).map(|it| it.0)),
    };
    let imported = owners.filter_map(|owner| {
        let source = origins::source_of(&router, owner);
        (source.is_some() || origins::is_unrecorded(&router, owner)).then(|| ImportedOwner {
            owner: owner.to_string(),
            source: source.unwrap_or_default().to_owned(),
            has_password: origins::has_imported_password(&router, owner),
        })
    });
    let page = imported.take(IMPORTED_PAGE).collect();
    Ok(page)
}

/// The credentials that the user of a record has and had here.
fn known_credentials(state: &Reader, record: &Record) -> Option<Known> {
    let RecordData::User(_) = record.data else {
        return None;
    };
    let user = Jid::parse(&record.owner).ok()?;
    let key = state.sealing_key().ok()?;
    let open =
        |sealed: &[u8]| Credentials::decode(key.open(user.as_str(), sealed).ok()?.expose_secret());

    let router = state.router();
    let former = origins::former_passwords(&router, user.entity()?);
    Some(Known {
        present: open(&router.user(user.as_str())?.credentials.sealed),
        former: former.iter().filter_map(|it| open(it)).collect(),
    })
}

fn kind_of(command: &origins::Command) -> Kind {
    if matches!(command, origins::Command::MergeNode(_)) {
        return Kind::Pubsub;
    }
    let (origins::Command::Merge(merge) | origins::Command::MergeWith(merge, _)) = command else {
        return Kind::User;
    };
    Kind::Part(bounds(&match &merge.list {
        List::Account(..) => return Kind::User,
        List::Room(_) | List::RoomExtras(_) | List::RoomReadOnly(..) | List::RoomSwitches(..) => {
            Part::Room(Box::default())
        }
        List::Groups(it) => Part::Groups(it.clone()),
        List::GroupsWith(it) => Part::GroupsWith(it.clone()),
        List::RoomGroups(_) => return Kind::Part(GROUP_FULL),
        List::Contacts(_) => Part::Contacts(Vec::new()),
        List::Blocked(_) => Part::Blocked(Vec::new()),
        List::Nodes(_) => Part::Node(PepNode::default()),
    }))
}
