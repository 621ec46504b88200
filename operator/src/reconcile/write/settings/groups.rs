//! `spec.groups`: adds and removes the entries of [`crate::settings::groups`]. A problem affects
//! only `GroupsReady`.

use std::collections::{BTreeMap, BTreeSet};

use xmpp_node_api::admin::{Affiliations, Request, RoomSettings, Warning, call};
use xmpp_rules::Level;

use super::run::refused;
use super::{Results, Run, Setting, State, Status, changing, no_leader};
use crate::model::Problem;
use crate::reconcile::{ReconcileContext, Result};
use crate::settings::groups::{Actual, Entry, Part, Record, desired, duplicates};
use crate::settings::records::GROUPS;

/// The maximum number of entries that one reconciliation adds, and that it removes.
const MAX_CHANGES: usize = 50;

pub(super) struct Groups {
    desired: BTreeMap<Entry, Option<String>>,
    record: Record,
    actual: Actual,
}

impl Groups {
    pub(super) fn read(ctx: &ReconcileContext<'_>) -> Option<Self> {
        let record = ctx.noted(GROUPS).unwrap_or_default();
        let desired = desired(&ctx.cluster.spec);
        let actual = Actual::default();
        (!desired.is_empty() || !record.listed.is_empty()).then_some(Self {
            desired,
            record,
            actual,
        })
    }

    async fn observe(&mut self, run: &Run<'_>) -> Result<()> {
        let named: BTreeSet<_> = self
            .desired
            .keys()
            .chain(&self.record.listed)
            .map(|it| it.0.clone())
            .collect();
        self.actual.groups.clear();
        self.actual.has_sources = run.level().has(Level::GROUP_SOURCES);

        let all = run.request(call::ListGroups {}).await?;
        self.record.similar = None;

        for group in all {
            let key = (group.domain.clone(), group.name.clone());
            if named.contains(&key) {
                if let Some(Warning { text, fix }) = group.similar {
                    let fix = fix.unwrap_or_default();
                    self.record.similar = Some(format!("spec.groups: {text}; {fix}"));
                }
                let show = call::ShowGroup {
                    name: group.name,
                    domain: Some(group.domain),
                };
                self.actual.groups.insert(key, *run.request(show).await?);
            }
        }
        Ok(())
    }

    /// Removes the chosen ones of the entries that the spec no longer has.
    async fn remove(&mut self, run: &mut Run<'_>, is_chosen: fn(&Part) -> bool) -> Result<()> {
        let mut unwanted = self.record.listed.clone();
        unwanted.retain(|it| is_chosen(&it.1) && !self.desired.contains_key(it));
        run.is_unfinished |= unwanted.len() > MAX_CHANGES;

        for entry in unwanted.iter().take(MAX_CHANGES) {
            let is_held = self.actual.must_remove(entry, self.desired.keys());
            if !is_held
                || run
                    .send(&entry.field(), &self.actual.request(entry, false))
                    .await?
            {
                self.record.forget(entry);
            }
        }
        Ok(())
    }

    async fn add(&mut self, run: &mut Run<'_>) -> Result<()> {
        let mut lacking = Vec::new();
        for (entry, title) in &self.desired {
            if !self.actual.has(entry) {
                let was_listed = self.record.listed.contains(entry);
                let is_ready = match &entry.1 {
                    Part::Member(user) => {
                        self.actual.member(entry).is_some_and(|it| !it.directory)
                            || is_intended_member(run, entry, user, was_listed).await?
                    }
                    Part::Room(name) => create_room(run, entry, name, title.clone()).await?,
                    Part::Everyone | Part::Itself => true,
                };
                if !is_ready {
                    continue;
                }
                lacking.push(entry);
            }
            self.record.listed.insert(entry.clone());
        }

        // Each entry is recorded before its request, so that an interruption loses none.
        run.note(GROUPS, Some(&self.record)).await?;
        let mut added = 0;
        for entry in lacking {
            added += usize::from(
                run.send(&entry.field(), &self.actual.request(entry, true))
                    .await?,
            );
            if added == MAX_CHANGES {
                break;
            }
        }
        Ok(())
    }

    /// If several groups give one room a title, the first counts.
    async fn set_titles(&self, run: &mut Run<'_>) -> Result<()> {
        let mut seen = BTreeSet::new();
        for (entry, title) in &self.desired {
            if let Some((room, title)) = self.actual.room(entry).zip(title.as_ref())
                && seen.insert(&room.jid)
                && room.title != *title
            {
                let request = Request::SetRoom {
                    name: room.name.clone(),
                    settings: titled(Some(title.clone())),
                    affiliations: Affiliations::new(),
                    bookmark: None,
                };
                run.send(&entry.field(), &request).await?;
            }
        }
        Ok(())
    }
}

impl Setting for Groups {
    const NAME: &str = "groups";
    const LEVEL: Level = Level::GROUP_ROOMS;

    async fn apply(&mut self, run: &mut Run<'_>) -> Result<()> {
        self.observe(run).await?;

        // Only one group can have all users. The rest is removed last, so that a member who moves
        // between two groups of a room stays in it.
        self.remove(run, |it| *it == Part::Everyone).await?;
        self.add(run).await?;
        self.remove(run, |it| *it != Part::Itself).await?;

        if run.changed {
            run.event(
                "GroupsChanged",
                "updated the groups of spec.groups".to_owned(),
            );
            self.observe(run).await?;
        }
        if !run.is_unfinished {
            self.remove(run, |it| *it == Part::Itself).await?;
        }
        self.set_titles(run).await?;

        let gives_all_rooms = run.level().has(Level::COMMON_ROOMS);
        let shortage = self.actual.shortage(gives_all_rooms);
        run.problems
            .extend(shortage.map(|it| Problem::new("GroupFull", it)));
        run.note(GROUPS, Some(&self.record)).await
    }

    fn report(self, ctx: &ReconcileContext<'_>, state: State<'_>, results: &mut Results) {
        let status = match state {
            State::Failed(problem) => Status::False(problem),
            _ if self.desired.is_empty() => return,
            State::NoLeader => no_leader(),
            State::TooEarly(level) => Status::False(level.too_low("spec.groups", Self::LEVEL)),
            State::Changed => changing("the groups"),
            State::Unchanged => match duplicates(&ctx.cluster.spec).or(self.record.similar) {
                Some(message) => Status::True("DuplicateGroups", message),
                None => Status::True("AsDesired", "the groups match spec.groups".to_owned()),
            },
        };
        results.set("GroupsReady", status);
    }
}

/// Whether a member exists, and is not the successor of a removed user. `was_listed` says that the
/// spec listed this name before.
async fn is_intended_member(
    run: &mut Run<'_>,
    entry: &Entry,
    user: &str,
    was_listed: bool,
) -> Result<bool> {
    let show = call::ShowUser {
        name: user.to_owned(),
    };
    if let Some(error) = run.refusal(&show.clone().into()).await? {
        run.problems.push(refused(&entry.field(), &error));
        return Ok(false);
    }

    let is_successor = was_listed && run.request(show).await?.name_reused;
    if is_successor {
        let message = format!(
            "{}: the listed user {user} was removed, and the name may now be somebody else's; delete it from the \
             manifest, or confirm it with `kubectl xmpp group set --add-member`",
            entry.field()
        );
        run.problems
            .push(Problem::new("RemovedUserListed", message));
    }
    Ok(!is_successor)
}

/// Returns whether the group can get the room now. Whoever has created a room of that name would
/// read along, so an administrator must confirm it.
async fn create_room(
    run: &mut Run<'_>,
    entry: &Entry,
    name: &str,
    title: Option<String>,
) -> Result<bool> {
    let name = name.to_owned();
    if run
        .refusal(&Request::ShowRoom { name: name.clone() })
        .await?
        .is_none()
    {
        let room = run.request(call::ShowRoom { name }).await?;
        let Some(creator) = room.creator.filter(|_| room.groups.is_empty()) else {
            return Ok(true);
        };
        let message = format!(
            "{}: {creator} has created the room {}, and would keep access to it; choose another name, \
             remove the room with `kubectl xmpp room remove`, or confirm it with `kubectl xmpp group set --add-room`",
            entry.field(),
            room.room.jid
        );
        run.problems.push(Problem::new("RoomOfUser", message));
        return Ok(false);
    }

    let request = Request::CreateRoom {
        name,
        settings: titled(title).private(),
        affiliations: Affiliations::new(),
        bookmark: Some(true),
    };
    run.send(&entry.field(), &request).await
}

fn titled(title: Option<String>) -> RoomSettings {
    RoomSettings {
        title,
        ..RoomSettings::default()
    }
}
