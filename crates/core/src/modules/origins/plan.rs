//! What a command would change. Has no side effects, so a node can report it, also in a dry run.

use super::baseline::{Baseline, Change, Entries, Topic, Verdict};
use super::history::Review;
use super::{
    Command, Details, List, Merge, Origin, entries, grouping, is_being_erased, is_disabled,
    is_disabled_by, is_unrecorded, origin, pubsub,
};
use crate::jid::BareJid;
use crate::modules::accounts::DisabledBy;
use crate::modules::{accounts, muc, transfer};
use crate::router::{Added, Level, Router};

/// The differences between a source and a user or a room.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Plan {
    /// The entries that differ.
    pub changes: Vec<Change>,
    /// The number of entries of each topic that the owner has here.
    pub sizes: Vec<(Topic, usize)>,
}

/// The plan of a command. It is empty if the owner does not exist yet.
pub fn plan(router: &Router, command: &Command) -> Plan {
    let owner = command.owner().entity();
    let owner = owner.filter(|it| transfer::progress(router, *it).is_ok());

    match (command, owner) {
        (Command::MergeNode(merge), _) => pubsub::plan(router, merge),
        (_, None) => Plan::default(),
        (Command::Merge(merge), Some(owner)) => {
            Comparison::new(router, owner, merge, Details::default()).plan
        }
        (Command::MergeWith(merge, details), Some(owner)) => {
            Comparison::new(router, owner, merge, **details).plan
        }
        (Command::Retire(_), Some(owner)) => Plan {
            changes: retirement(router, owner).into_iter().collect(),
            sizes: Vec::new(),
        },
    }
}

/// A plan, and what it was made from.
pub(super) struct Comparison {
    pub(super) plan: Plan,
    /// The origin, whose history includes the plan. `None` if the owner does not belong to the
    /// source.
    pub(super) origin: Option<Origin>,
    pub(super) source: Vec<(Topic, Entries)>,
}

impl Comparison {
    pub(super) fn new(
        router: &Router,
        owner: BareJid<'_>,
        merge: &Merge,
        details: Details,
    ) -> Self {
        let source = entries::of_list(router, owner, &merge.list);
        let has_history = router.level() >= Level::WITHDRAWN_ACCESS;
        let recorded = origin(router, owner).filter(|_| has_history);
        let mut history = recorded.map(|it| (*it.history).clone()).unwrap_or_default();

        let mut origin = merge
            .source
            .as_ref()
            .and_then(|name| match origin(router, owner) {
                Some(origin) => (origin.source == *name).then(|| origin.clone()),
                None => Some(adopted(router, owner, name, &source)),
            });
        let baseline = origin
            .as_ref()
            .map_or_else(|| assumed(&source).into(), |it| it.baseline.clone());

        let mut plan = Plan::default();
        for (topic, wanted) in &source {
            let here = entries::here(router, owner, *topic);
            if let Some(recorded) = recorded {
                history.add_changed(recorded.baseline.changed_slots(*topic, &here));
            }

            let changes = baseline.compare(*topic, [&here, wanted], merge.removes);
            // Another source, or a part of one, says nothing about the entries that it lacks.
            let changes = changes
                .into_iter()
                .filter(|it| origin.is_some() || it.source.is_some());
            plan.changes
                .extend(changes.filter_map(|it| adjusted(router, owner, it)));

            // Memberships that were given here say nothing about how complete a source is.
            let counted = here.iter().filter(|(key, it)| {
                *topic != Topic::Memberships || baseline.had(*topic, key, Some(*it))
            });
            plan.sizes.push((*topic, counted.count()));
        }
        // What a source cannot say stays as it is.
        let named = merge.list.switches();
        plan.changes
            .retain(|it| entries::switch_of(it).is_none_or(|it| named.contains_key(&it)));
        grouping::adjust(router, owner, &merge.list, &mut plan.changes);

        if matches!(merge.list, List::Account(_, true)) && !transfer::is_of_directory(router, owner)
        {
            let follows = origin.as_ref().is_some_and(|it| !it.is_local);
            plan.changes
                .push(single(Topic::Passwords, Some(""), follows));
        }

        if has_history && !plan.changes.is_empty() {
            let review = Review::new(router, owner, merge, details);
            for change in plan.changes.iter_mut().filter(|_| details.keeps_withdrawn) {
                if change.verdict == Verdict::Follows && review.needs_confirmation(change, &history)
                {
                    change.verdict = Verdict::Unconfirmed;
                }
            }
            review.record(&plan.changes, &mut history);
        }

        if let Some(stored) = origin
            .as_mut()
            .and_then(|it| it.history.get_mut(router.level()))
        {
            *stored = history;
        }
        Self {
            plan,
            origin,
            source,
        }
    }
}

/// The exceptions to the three-way comparison.
fn adjusted(router: &Router, owner: BareJid<'_>, change: Change) -> Option<Change> {
    let is_untouched = transfer::is_untouched(router, owner);
    let verdict = match (change.topic, change.here, change.source) {
        (Topic::Accounts, Some(_), _) if is_being_erased(router, owner) => Verdict::Stays,
        (Topic::Accounts, Some(_), _)
            if router.level() >= Level::DISABLED_REASONS
                && is_disabled_by(router, owner, DisabledBy::Administrator) =>
        {
            Verdict::Stays
        }
        // A reason ends with its ban.
        (Topic::BanReasons, _, None) => return None,
        (Topic::Groups, Some(_), _)
            if router.level() < Level::GROUP_SOURCES
                && transfer::is_of_directory(router, owner) =>
        {
            return None;
        }
        // `transfer` adds a missing node with its items, and replaces the nodes of a user who has
        // never logged in.
        (Topic::Nodes, None, _) => return None,
        (Topic::Nodes, _, Some(_)) if is_untouched => Verdict::Follows,
        // Clients create nodes when they log in, and may have published to any node.
        (Topic::Nodes, _, None) if change.verdict == Verdict::Stays => return None,
        (Topic::Nodes, _, None) if !is_untouched => Verdict::Stays,
        _ => change.verdict,
    };
    Some(Change { verdict, ..change })
}

/// The baseline for an owner whose history is unknown: a user gets the entries that its lists lack,
/// and everything else stays.
fn assumed(source: &[(Topic, Entries)]) -> Baseline {
    let mut baseline = Baseline::default();
    for (topic, entries) in source {
        if !matches!(topic, Topic::Contacts | Topic::Blocked)
            && !grouping::USER_TOPICS.contains(topic)
        {
            baseline.extend(*topic, entries);
        }
    }
    baseline
}

/// The origin for an existing owner that has none. A user who has never logged in has changed
/// nothing, so its lists are the baseline.
pub(super) fn adopted(
    router: &Router,
    owner: BareJid<'_>,
    name: &str,
    source: &[(Topic, Entries)],
) -> Origin {
    let is_untouched = transfer::is_untouched(router, owner);
    let mut baseline = assumed(if is_untouched { &[] } else { source });
    if is_untouched {
        let lists = [Topic::Groups, Topic::Contacts, Topic::Blocked, Topic::Nodes];
        let names = (router.level() >= Level::GROUP_SOURCES).then_some(Topic::DisplayNames);
        for topic in lists.into_iter().chain(names) {
            let mut entries = entries::here(router, owner, topic);
            // The photo of a vCard creates these nodes, although the source may not have them.
            entries.retain(|key, _| !key.starts_with("urn:xmpp:avatar:"));
            baseline.extend(topic, &entries);
        }
    }
    Origin {
        source: name.to_owned(),
        is_local: !is_untouched,
        baseline: baseline.into(),
        history: Added::default(),
    }
}

/// What becomes of a user or a room that its source no longer has; `None` for a user who stays
/// disabled anyway.
pub(super) fn retirement(router: &Router, owner: BareJid<'_>) -> Option<Change> {
    let origin = origin(router, owner);
    let is_unchanged = |test: &dyn Fn(&Baseline) -> bool| {
        origin.is_some_and(|it| !it.is_local && test(&it.baseline))
    };
    if let Some(room) = muc::transfer::compared(router, owner) {
        let mut present = entries::of_room(router, owner, &room);
        let extras = transfer::room_extras(router, owner);
        present.extend(entries::of_extras(
            &extras,
            &entries::switches(router, owner),
        ));
        if router.level() >= Level::GROUP_SOURCES {
            present.push((
                Topic::RoomGroups,
                entries::here(router, owner, Topic::RoomGroups),
            ));
        }
        let present = assumed(&present);
        return Some(single(
            Topic::Rooms,
            None,
            is_unchanged(&|it| *it == present),
        ));
    }

    let follows = is_unrecorded(router, owner)
        || is_unchanged(&|it| it.had(Topic::Accounts, "", None))
            && !transfer::is_of_directory(router, owner);
    // The reason of a directory or an erasure can end, so the import adds its own.
    let adds_reason =
        follows && router.level() >= Level::DISABLED_REASONS && !is_disabled(router, owner);
    let is_enabled = accounts::account(router, owner.as_str())?
        .disabled
        .is_none();
    (is_enabled || adds_reason).then(|| single(Topic::Users, None, follows))
}

/// A change of something that is no entry of a list.
const fn single(topic: Topic, source: Option<&'static str>, follows: bool) -> Change {
    Change {
        topic,
        key: String::new(),
        here: Some(""),
        source,
        affects_rights: true,
        verdict: if follows {
            Verdict::Follows
        } else {
            Verdict::Stays
        },
    }
}
