//! A member is cut off or paused while it removes something. The request ends without it, an
//! administrator creates the same names again, and the member returns.
//!
//! The rule: what was created after the end of a request is never changed by that request.

use std::sync::Arc;

use parking_lot::Mutex;
use xmpp_core::modules::{operator_records, shared_roster};
use xmpp_core::router::{Command, Level, Router};
use xmpp_node::admin::http::Caller;
use xmpp_node::admin::{Control as _, fulfil};
use xmpp_node::node::Node;
use xmpp_node_api::admin::{AdminError, Request};

use super::host::{Host, Setup};
use super::ways::Distances;
use super::world::World;

const TENANT: &str = "tenant.test";
const GROUP: &str = "staff";
const USERS: usize = 40;
/// The milliseconds after which an administrator gives up a request that has left no trace.
const TRACE_TIMEOUT: u64 = 10_000;
const TIMEOUT: u64 = 40_000;

#[derive(Clone, Copy, Debug)]
enum Removal {
    Domain,
    Group,
    /// It has one step, and so no record.
    User,
}

#[derive(Clone, Copy, Debug)]
enum Loss {
    CutOff,
    Paused,
}

/// Returns a summary, or how the rule was broken.
pub(super) fn run(seed: u64, newest: Level) -> Result<String, String> {
    let mut random = fastrand::Rng::with_seed(seed);
    let size = [3, 5][random.usize(..2)];
    let round_trip = random.u64(4..=20);
    let setup = Setup {
        newest,
        distances: Distances::equal(round_trip),
        ..Setup::default()
    };
    let mut world = World::of(seed, Some(size), setup);
    world.until("all are ready", TIMEOUT, |it| {
        it.hosts.iter().all(Host::is_ready)
    });
    create(&mut world, 0);

    let removals = [
        Removal::Domain,
        Removal::Domain,
        Removal::Group,
        Removal::User,
    ];
    let removal = removals[random.usize(..removals.len())];
    let runner = random.usize(..size);
    let answer = begin(&world, runner, removal.request());
    // Most members are lost while their steps are under way, and the others before that.
    if random.u8(..4) > 0 {
        world.until("the request has begun", TIMEOUT, |it| {
            let waiting = node(it, runner).streams.proposals.waiting().0;
            let is_recorded = !records(it, runner).is_empty();
            waiting > 0 && (is_recorded || matches!(removal, Removal::User))
        });
    }
    pass(&mut world, random.u64(..2 * round_trip));
    let mut lost = vec![lose(&mut world, runner, &mut random)];

    // The member that takes the request over may be lost too.
    let witness = |lost: &[(usize, Loss)]| {
        let mut others = (0..size).filter(|it| lost.iter().all(|(host, _)| host != it));
        others.next().expect("a majority is left")
    };
    if size == 5 && random.bool() {
        let before = records(&world, witness(&lost));
        let end = world.now + TRACE_TIMEOUT;
        while world.now < end && records(&world, witness(&lost)) == before {
            world.step(false);
        }
        pass(&mut world, random.u64(..2 * round_trip));
        let leads = |it: &usize| *it != runner && world.hosts[*it].leads();
        if let Some(leader) = (0..size).find(leads) {
            lost.push(lose(&mut world, leader, &mut random));
        }
    }

    let witness = witness(&lost);
    pass(&mut world, TRACE_TIMEOUT);
    world.until("the request has ended", TIMEOUT, |it| {
        it.hosts[witness].is_ready() && records(it, witness).is_empty()
    });
    // The request may never have begun, so the administrator repeats it.
    let repeated = begin(&world, witness, removal.request());
    world.until("it is answered", TIMEOUT, |_| repeated.lock().is_some());
    create(&mut world, witness);
    let created = objects(&node(&world, witness).streams.applied.router());

    for (host, _) in &lost {
        if let Some((since, time)) = &mut world.hosts[*host].frozen {
            *time = world.now - *since;
        }
        let Host {
            address, region, ..
        } = world.hosts[*host];
        world.network.lighten(address, region);
    }
    world.until("nothing is under way", TIMEOUT, |world| {
        let is_idle = |it: &Host| {
            it.node()
                .is_some_and(|it| it.streams.proposals.waiting().0 == 0)
        };
        world.hosts.iter().all(|it| it.is_ready() && is_idle(it)) && answer.lock().is_some()
    });
    pass(&mut world, 3000);

    let answer = answer.lock().take().map(|it| it.map_err(|it| it.code));
    let summary = format!("{removal:?} at {runner} of {size}, {lost:?}, {answer:?}");
    for host in 0..size {
        let left = objects(&node(&world, host).streams.applied.router());
        let changed: Vec<_> = created.iter().filter(|it| !left.contains(it)).collect();
        if !changed.is_empty() {
            return Err(format!("{summary}: the request has changed {changed:?}"));
        }
        assert_eq!(records(&world, host), [""; 0], "{summary}");
    }
    Ok(summary)
}

impl Removal {
    fn request(self) -> Request {
        match self {
            Self::Domain => Request::RemoveDomain {
                name: TENANT.to_owned(),
                users: true,
            },
            Self::Group => Request::RemoveGroup {
                name: GROUP.to_owned(),
                domain: Some(TENANT.to_owned()),
            },
            Self::User => Request::RemoveUser { name: user(0) },
        }
    }
}

type Answer = Arc<Mutex<Option<Result<(), AdminError>>>>;

/// Gives a request to a member, as its socket would.
fn begin(world: &World, host: usize, request: Request) -> Answer {
    let node = node(world, host);
    let answer = Answer::default();
    let given = Arc::clone(&answer);
    world.hosts[host].run(async move {
        let outcome = fulfil(node, &Caller::Socket(None), request).await;
        *given.lock() = Some(outcome.map(drop));
    });
    answer
}

fn lose(world: &mut World, host: usize, random: &mut fastrand::Rng) -> (usize, Loss) {
    let loss = [Loss::CutOff, Loss::Paused][random.usize(..2)];
    match loss {
        Loss::CutOff => world.network.darken(world.hosts[host].address),
        Loss::Paused => world.hosts[host].frozen = Some((world.now, u64::MAX / 2)),
    }
    (host, loss)
}

/// Creates the domain, its users and their group, as far as they are missing.
fn create(world: &mut World, host: usize) {
    let node = node(world, host);
    let request = |name, body: String| Request::parse(name, body.as_bytes()).expect(name);
    let users: Vec<String> = (0..USERS).map(user).collect();
    let domain = format!(r#"{{"domain": {{"name": "{TENANT}", "passwords": true}}}}"#);
    let group = format!(r#"{{"name": "{GROUP}", "domain": "{TENANT}", "add_members": {users:?}}}"#);

    let done = Arc::new(Mutex::new(false));
    let is_done = Arc::clone(&done);
    world.hosts[host].run(async move {
        let added = node.call(request("put_domain", domain)).await;
        added.expect("a domain");
        for name in &users {
            if node.streams.applied.router().user(name).is_none() {
                let put = Command::PutUser {
                    name,
                    expected: 0,
                    sealed: b"s",
                    max_users: u32::MAX,
                };
                node.consensus.configure(&put).await.expect("a user");
            }
        }
        let added = node.call(request("set_group", group)).await;
        added.expect("a group");
        *done.lock() = true;
    });
    world.until("everything is created", TIMEOUT, |_| *is_done.lock());
}

/// The domain, its users and their memberships.
fn objects(router: &Router) -> Vec<String> {
    let domain = router.is_local(TENANT).then(|| TENANT.to_owned());
    let users = (0..USERS).map(user).filter_map(|name| {
        let generation = router.user(&name)?.generation();
        let groups = Vec::from_iter(shared_roster::grants(router, &name).into_keys());
        Some(format!("{name} {generation} {groups:?}"))
    });
    domain.into_iter().chain(users).collect()
}

/// The names of the records of unfinished requests, as a member knows them.
fn records(world: &World, host: usize) -> Vec<String> {
    let node = node(world, host);
    let router = node.streams.applied.router();
    operator_records::all(&router).keys().cloned().collect()
}

fn user(number: usize) -> String {
    format!("u{number}@{TENANT}")
}

fn node(world: &World, host: usize) -> Arc<Node> {
    Arc::clone(world.hosts[host].node().expect("it runs"))
}

fn pass(world: &mut World, milliseconds: u64) {
    (0..milliseconds).for_each(|_| world.step(false));
}
