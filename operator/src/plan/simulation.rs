//! A cluster whose members come and go, and the plan that has to keep it alive: a model of Raft
//! membership, pods and volumes, small enough to be tried in all states and in long random
//! histories.

mod edits;
mod pods;
mod remedies;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use proptest::prelude::*;
use xmpp_node_api::status::NodeId;

use self::pods::{Fault, TICK, Template};
use super::revision::Revisions;
use super::tests::{names, node, pod};
use super::*;
use crate::members::view::{Containers, Volume};
use crate::model::Failures;

/// A pod of the model. Its volume outlives it.
#[derive(Clone, Debug, Default)]
struct Slot {
    exists: bool,
    up: bool,
    /// Ticks until it is up again.
    away: u8,
    /// The pod's index in [`Model::templates`].
    template: usize,
    /// Ticks since its creation.
    age: u64,
    /// The pod's containers have run before.
    has_started: bool,
    restarts: u32,
    /// Ticks for which its containers have run since their last start.
    ran: u64,
    /// The pod's last crash has followed another one.
    is_looping: bool,
    /// Ticks for which it has not been ready.
    unready: u64,
    /// The operator has reconciled since the pod's creation.
    was_seen: bool,
    replace: bool,
    /// The pod is not in the Services.
    hidden: bool,
    /// Ticks until nobody finds it any more.
    found: u8,
    /// Identity on the volume, if it has one.
    id: Option<u64>,
    caught_up: bool,
}

#[derive(Clone, Debug)]
struct Model {
    desired: i32,
    replicas: i32,
    record: Record,
    slots: Vec<Slot>,
    /// Members: id to (ordinal, votes).
    group: BTreeMap<u64, (usize, bool)>,
    leader: Option<u64>,
    next_id: u64,
    stopped_by_us: u32,
    templates: Vec<Template>,
    /// The template that the spec asks for.
    asked: usize,
    /// The template of the StatefulSet.
    present: usize,
    generation: i64,
    is_window_open: bool,
    /// The operator keeps revisions, and makes dry runs.
    has_revisions: bool,
    /// The rules about wrong edits are checked.
    has_rules: bool,
    /// The templates that have ever lost their Secret or their image, and when the last one did.
    damaged: BTreeSet<usize>,
    changed_at: i64,
    failures: Failures,
    revisions: Revisions,
    now: i64,
}

impl Model {
    fn new(desired: i32) -> Self {
        Self {
            desired,
            replicas: 0,
            record: Record::New("c1".to_owned()),
            slots: vec![Slot::default(); 7],
            group: BTreeMap::new(),
            leader: None,
            next_id: 1,
            stopped_by_us: 0,
            templates: vec![Template::CORRECT],
            asked: 0,
            present: 0,
            generation: 1,
            is_window_open: true,
            has_revisions: true,
            has_rules: true,
            damaged: BTreeSet::new(),
            changed_at: -3600,
            failures: Failures::default(),
            revisions: Revisions::default(),
            now: 0,
        }
    }

    fn holder(&self, id: u64) -> Option<&Slot> {
        let (ordinal, _) = self.group.get(&id)?;
        let slot = &self.slots[*ordinal];
        (slot.up && slot.id == Some(id)).then_some(slot)
    }

    fn voters(&self) -> Vec<u64> {
        self.group
            .iter()
            .filter(|(_, (_, votes))| *votes)
            .map(|(id, _)| *id)
            .collect()
    }

    /// A majority of voters is up and has caught up.
    fn quorum(&self) -> bool {
        let voters = self.voters();
        let good = voters
            .iter()
            .filter(|id| self.holder(**id).is_some_and(|p| p.caught_up))
            .count();
        !voters.is_empty() && good > voters.len() / 2
    }

    /// Kubernetes and Raft do their part.
    fn tick(&mut self) {
        self.now += TICK as i64;
        for ordinal in 0..self.slots.len() {
            let desired = i32::try_from(ordinal).expect("below 7") < self.replicas;
            let slot = &mut self.slots[ordinal];
            if !desired {
                *slot = Slot {
                    id: slot.id,
                    ..Slot::default()
                };
                continue;
            }
            if !slot.exists {
                self.create(ordinal);
            }
            if self.slots[ordinal].exists {
                self.run_pod(ordinal);
            }
        }
        for at in 0..self.slots.len() {
            let slot = &self.slots[at];
            self.slots[at].unready = if self.is_ready(slot) {
                0
            } else {
                slot.unready + 1
            };
        }
        if !self.quorum() {
            self.leader = None;
        } else if self
            .leader
            .is_none_or(|leader| self.holder(leader).is_none())
        {
            let able = |id: &u64| self.holder(*id).is_some_and(|slot| slot.caught_up);
            self.leader = self.voters().into_iter().find(able);
        }
    }

    fn is_ready(&self, slot: &Slot) -> bool {
        let member = slot.id.and_then(|id| self.group.get(&id));
        let is_reached = member.is_some_and(|(_, votes)| *votes || self.reaches(slot));
        slot.up && is_reached && self.quorum()
    }

    /// Whether the leader reaches the member in a pod.
    fn reaches(&self, slot: &Slot) -> bool {
        let leader = self.leader.and_then(|id| self.holder(id));
        !self.is_isolated(slot) && !leader.is_some_and(|it| self.is_isolated(it))
    }

    fn view(&self) -> View {
        let mut view = View {
            desired: self.desired,
            replicas: self.replicas,
            record: self.record.clone(),
            revision: Some(self.present.to_string()),
            creation_diagnosis: self.creation_diagnosis(),
            failures: self.failures.clone(),
            ..View::default()
        };
        for (ordinal, slot) in self.slots.iter().enumerate() {
            let ordinal = i32::try_from(ordinal).expect("below 7");
            if let Some(id) = slot.id {
                view.volumes.push(Volume {
                    ordinal,
                    claim: names().claim(ordinal),
                    uid: id.to_string(),
                });
            }
            if !slot.exists {
                continue;
            }
            let mut pod = pod(ordinal);
            self.describe(slot, &mut pod);
            pod.ready = self.is_ready(slot);
            pod.replace = slot.replace;
            pod.running = slot.up;
            pod.serving = !slot.hidden;
            pod.drained = slot.hidden && slot.found == 0;
            if let Some(id) = slot.id.filter(|_| slot.up) {
                let member = self.group.get(&id);
                let leads = self.leader == Some(id);
                let peers = self
                    .group
                    .iter()
                    .filter(|(other, _)| member.is_some() && **other != id);
                let peers: Vec<_> = peers
                    .map(|(other, (ordinal, votes))| {
                        let holder = self.holder(*other).filter(|it| *votes || self.reaches(it));
                        let caught_up = holder.is_some_and(|slot| slot.caught_up);
                        (
                            names().pod(*ordinal as i32),
                            *other,
                            *votes,
                            holder.is_some(),
                            caught_up,
                        )
                    })
                    .collect();
                pod.node = Some(node(&pod.name, id, member.is_some(), leads, &peers));
            }
            view.pods.push(pod);
        }
        view
    }

    fn ordinal(pod: &str) -> usize {
        names()
            .ordinal(pod)
            .and_then(|n| usize::try_from(n).ok())
            .expect("a pod of the model")
    }

    /// Does what the plan says, as nodes and Kubernetes would.
    fn execute(&mut self, plan: &Plan) {
        self.replicas = plan.replicas;
        if let Step::Join { pod, .. } = &plan.step
            && let slot = &self.slots[Self::ordinal(pod)]
            && !self.reaches(slot)
        {
            // The attempt leaves a learner behind.
            let id = slot.id.expect("it answered");
            self.group.insert(id, (Self::ordinal(pod), false));
            return self.failures.failed(&plan.step);
        }

        self.failures.passed(&plan.step);
        match &plan.step {
            Step::Rest | Step::Wait(_) | Step::Shrink => {}
            Step::Initialize { pod } => {
                let ordinal = Self::ordinal(pod);
                assert!(self.group.is_empty(), "initialised twice");
                let id = self.slots[ordinal].id.expect("it answered");
                self.group.insert(id, (ordinal, true));
                self.slots[ordinal].caught_up = true;
                self.leader = Some(id);
            }
            Step::Record { id } => self.record = Record::Started(id.clone()),
            Step::Restore { .. } | Step::Recover { .. } | Step::GoBack => {
                panic!("the model asks for no backup, and never loses a majority")
            }
            Step::StartAnew => panic!("the model never loses everything at once"),
            Step::Join { pod, .. } => {
                let ordinal = Self::ordinal(pod);
                let id = self.slots[ordinal].id.expect("it answered");
                let old = self
                    .group
                    .iter()
                    .find(|(other, (at, _))| *at == ordinal && **other != id);
                if let Some(old) = old.map(|(old, _)| *old) {
                    assert!(self.holder(old).is_none(), "the old member lives");
                    self.group.remove(&old);
                }
                self.slots[ordinal].caught_up = true;
                self.group.insert(id, (ordinal, true));
            }
            Step::Remove { id, .. } => {
                self.group.remove(&id.0);
            }
            Step::ChangeVoters { ids } => {
                for (id, (_, votes)) in &mut self.group {
                    *votes = ids.contains(&NodeId(*id));
                }
            }
            Step::Transfer { to } => {
                let ordinal = Self::ordinal(to);
                let id = self.slots[ordinal].id.expect("it is a voter");
                assert!(self.holder(id).is_some_and(|slot| slot.caught_up));
                self.leader = Some(id);
            }
            Step::Drain { pod, .. } => {
                let slot = &mut self.slots[Self::ordinal(pod)];
                (slot.hidden, slot.found) = (true, 2);
            }
            Step::Serve { pod, .. } => self.slots[Self::ordinal(pod)].hidden = false,
            Step::DeleteVolume { pod, uid, .. } => {
                let ordinal = Self::ordinal(pod);
                let slot = &mut self.slots[ordinal];
                assert!(!slot.exists, "a pod uses the volume");
                let id = slot.id.take().expect("it has a volume");
                assert_eq!(id.to_string(), *uid);
                let is_member = self.group.values().any(|(at, _)| *at == ordinal);
                assert!(!is_member, "a member lost its volume: {self:#?}");
            }
            Step::Restart { pod, .. } | Step::Replace { pod, .. } => {
                let is_admitted = self.admits(self.present, Self::ordinal(pod));
                assert!(
                    is_admitted || !self.has_rules,
                    "its replacement is refused: {plan:?}"
                );

                let slot = &mut self.slots[Self::ordinal(pod)];
                let wiped = matches!(plan.step, Step::Replace { .. });
                self.stopped_by_us += u32::from(slot.up);
                *slot = Slot {
                    id: slot.id.filter(|_| !wiped),
                    ..Slot::default()
                };
            }
        }
    }

    /// One reconciliation of the operator, and what must hold of it.
    fn reconcile(&mut self) -> Step {
        let mut view = self.view();
        let has_changed = self.revise(&mut view);
        let plan = plan(&names(), &view);
        self.slots.iter_mut().for_each(|it| it.was_seen = it.exists);

        if plan.replicas < self.replicas {
            let last = usize::try_from(plan.replicas).expect("positive");
            let voter = self.group.values().find(|(at, _)| *at >= last);
            assert_eq!(voter, None, "a member's pod is taken: {plan:?}");
        }

        let is_refused = matches!(&plan.step, Step::Restart { pod, .. } | Step::Replace { pod, .. }
            if self.has_revisions && !self.may_delete(Self::ordinal(pod)));
        if has_changed || is_refused {
            self.replicas = plan.replicas;
            return Step::Wait(Waiting::Controllers);
        }

        let (before, voters) = (self.quorum(), self.voters().len());
        let stops = match &plan.step {
            Step::Restart { pod, ask: true, .. } | Step::Replace { pod, .. } => {
                Some(Self::ordinal(pod))
            }
            _ => None,
        };
        if let Step::Restart { pod, ask: true, .. } = &plan.step {
            let stopped = Self::ordinal(pod);
            let is_member = |id: Option<u64>| id.is_some_and(|id| self.group.contains_key(&id));
            let serves = |slot: &Slot| slot.up && !slot.hidden && is_member(slot.id);
            let slot = &self.slots[stopped];
            let mut others = self.slots.iter().enumerate();
            let others = others.any(|(at, slot)| at != stopped && serves(slot));
            assert!(
                !others || !slot.up || (!serves(slot) && slot.found == 0),
                "bridges still find it: {plan:?}\n{self:#?}"
            );
        }
        let votes_at = |stopped: &usize| {
            let id = self.slots[*stopped].id;
            id.is_some_and(|id| self.group.get(&id).is_some_and(|(_, votes)| *votes))
        };
        if let Some(stopped) = stops.filter(votes_at) {
            let down = self.slots.iter().enumerate().filter(|(at, slot)| {
                let votes = slot
                    .id
                    .is_some_and(|id| self.group.get(&id).is_some_and(|(_, votes)| *votes));
                *at != stopped && votes && !slot.up
            });
            assert_eq!(
                down.count(),
                0,
                "a second member goes down: {plan:?}\n{self:#?}"
            );
        }
        self.execute(&plan);
        if before && !(voters == 1 && stops.is_some()) {
            assert!(
                self.quorum(),
                "the plan lost the majority: {plan:?}\n{self:#?}"
            );
        }
        plan.step
    }

    fn settle(&mut self) {
        for pass in 0..1000 {
            // The longest pause before a retry passes.
            self.now += if pass % 250 == 249 { 6 * 3600 } else { 0 };
            self.tick();
            let step = self.reconcile();
            let still = self
                .slots
                .iter()
                .all(|slot| !slot.exists || (slot.up && slot.caught_up));
            if step == Step::Rest && still && self.revisions.unfinished().is_none() {
                let voters: BTreeSet<usize> = self
                    .group
                    .values()
                    .filter(|(_, votes)| *votes)
                    .map(|(at, _)| *at)
                    .collect();
                assert_eq!(
                    voters,
                    (0..usize::try_from(self.desired).expect("positive")).collect()
                );
                assert_eq!(self.group.len(), voters.len(), "somebody is left over");
                assert_eq!(self.replicas, self.desired);
                let volumes = self.slots.iter().filter(|slot| slot.id.is_some());
                assert_eq!(volumes.count(), voters.len(), "a volume is left over");
                assert!(
                    self.slots
                        .iter()
                        .filter(|slot| slot.exists)
                        .all(|slot| slot.template == self.asked && !slot.replace && !slot.hidden)
                );
                return;
            }
        }
        panic!(
            "no rest after 1000 passes: {:?}\n{self:#?}",
            plan(&names(), &self.view())
        );
    }
}

#[test]
fn from_nothing_to_any_size_and_back() {
    let mut model = Model::new(1);
    for desired in [1, 3, 5, 7, 5, 1, 7, 3, 1] {
        model.desired = desired;
        model.settle();
    }
}

#[test]
fn a_rolling_restart_stops_each_member_once_and_the_leader_last() {
    let mut model = Model::new(5);
    model.settle();
    model.edit(Template::CORRECT);
    let leader = model.leader;
    let mut order = Vec::new();
    while order.len() < 5 {
        model.tick();
        if let Step::Restart { pod, .. } = model.reconcile() {
            order.push(pod);
        }
    }
    model.settle();
    assert_eq!(model.stopped_by_us, 5);
    let led = model.group[&leader.expect("it had one")].0;
    assert_eq!(
        order.last(),
        Some(&names().pod(i32::try_from(led).expect("below 7")))
    );
}

/// Every state that up to five members can be in together: what is planned next never takes the
/// majority.
#[test]
fn no_state_of_up_to_five_members_leads_to_a_step_that_loses_the_majority() {
    let mut tried = 0;
    for size in [1_usize, 3, 5] {
        let states = 5_usize.pow(u32::try_from(size).expect("small"));
        for state in 0..states {
            let digits =
                (0..size).map(|at| state / 5_usize.pow(u32::try_from(at).expect("small")) % 5);
            let digits: Vec<usize> = digits.collect();
            for (desired, [outdated, hidden], leader) in circumstances(0..size) {
                let mut model = Model::new(desired);
                model.replicas = i32::try_from(size).expect("small").max(desired);
                model.record = Record::Started("c1".to_owned());
                model.has_revisions = false;
                if outdated {
                    model.edit(Template::CORRECT);
                    model.present = model.asked;
                }
                for (at, digit) in digits.iter().enumerate() {
                    let id = at as u64 + 1;
                    // Down, up and behind, up and good, a learner, empty with its old self still a
                    // member.
                    model.group.insert(id, (at, *digit != 3));
                    model.slots[at] = Slot {
                        exists: true,
                        up: *digit != 0,
                        hidden,
                        id: Some(if *digit == 4 { id + 100 } else { id }),
                        caught_up: *digit >= 2,
                        ..Slot::default()
                    };
                }
                model.leader = Some(leader as u64 + 1);
                if !model.quorum() || digits[leader] != 2 {
                    model.leader = None;
                }
                model.reconcile();
                tried += 1;
            }
        }
    }
    assert!(tried > 100_000, "{tried}");
}

/// How many are wanted, whether all are outdated, whether all are drained, who leads.
fn circumstances(leaders: std::ops::Range<usize>) -> impl Iterator<Item = (i32, [bool; 2], usize)> {
    [1, 3, 5].into_iter().flat_map(move |desired| {
        let leaders = leaders.clone();
        (0..4).flat_map(move |bits| {
            let all = [bits & 1 != 0, bits & 2 != 0];
            leaders.clone().map(move |leader| (desired, all, leader))
        })
    })
}

/// What befalls a cluster.
#[derive(Clone, Debug)]
enum Event {
    Nothing,
    Crash(usize),
    /// Crash and loss of the volume.
    Wipe(usize),
    Want(i32),
    Outdate,
    AskToReplace(usize),
    /// Somebody sets the StatefulSet's number of replicas, or deletes it.
    Scale(i32),
}

fn event() -> impl Strategy<Value = Event> {
    prop_oneof![
        6 => Just(Event::Nothing),
        3 => (0..7_usize).prop_map(Event::Crash),
        1 => (0..7_usize).prop_map(Event::Wipe),
        1 => prop::sample::select(vec![1, 3, 5, 7]).prop_map(Event::Want),
        1 => Just(Event::Outdate),
        1 => (0..7_usize).prop_map(Event::AskToReplace),
        1 => (0..8_i32).prop_map(Event::Scale),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2048))]

    #[test]
    fn whatever_befalls_a_cluster_the_plan_keeps_its_majority_and_comes_to_rest(
        events in prop::collection::vec(event(), 0..60)
    ) {
        let mut model = Model::new(3);
        model.settle();
        for event in events {
            match event {
                Event::Nothing => {}
                Event::Crash(at) => model.slots[at].crash(),
                // A volume may be lost where the others can do without; else all would be lost,
                // which is no plan's fault.
                Event::Wipe(at) if model.slots[at].up => {
                    let old = model.clone();
                    model.slots[at].up = false;
                    model.slots[at].caught_up = false;
                    model.slots[at].away = 2;
                    model.slots[at].id = None;
                    let lost = model.voters().iter().filter(|id| {
                        let slot = &model.slots[model.group[*id].0];
                        slot.id != Some(**id)
                    }).count();
                    if lost > (model.voters().len() - 1) / 2 {
                        model = old;
                    }
                }
                Event::Want(desired) => model.desired = desired,
                Event::Outdate => model.edit(Template::CORRECT),
                Event::AskToReplace(at) => model.slots[at].replace = model.slots[at].exists,
                Event::Scale(replicas) => model.replicas = replicas,
                Event::Wipe(_) => {}
            }
            model.tick();
            model.reconcile();
        }
        // One voter cannot be replaced; nobody may ask for ever.
        model.slots.iter_mut().for_each(|slot| slot.replace &= model.desired > 1);
        model.settle();
    }
}
