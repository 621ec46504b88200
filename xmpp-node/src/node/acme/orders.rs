//! The leader's work: it finds the names for which [`plan`] has a step, and starts a job for each.
//!
//! Each attempt and its back-off are stored before the CA is contacted, so an election does not use
//! up the CA's rate limits.
//!
//! Bounds: [`MAX_JOBS`] names at once.

mod job;

use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;
use tokio_util::task::AbortOnDropHandle;
use tracing::debug;
use xmpp_base::security::sealing::SealingKey;
use xmpp_base::system::{self, HashMap};
use xmpp_core::modules::acme::{self, Record, Settings, State};

use super::ca::Ca;
use super::plan::{self, Situation, Step};
use crate::gate::{self, Pass};
use crate::node::Node;

const MAX_JOBS: usize = 16;
/// The interval between checks for due steps. The first one lets all members open their ports.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Works on all names with the present settings, until it is dropped.
pub(super) async fn run(node: Arc<Node>) {
    let Some(leader) = Leader::new(node).map(Arc::new) else {
        return;
    };
    let mut jobs: HashMap<String, AbortOnDropHandle<()>> = HashMap::default();
    loop {
        sleep(CHECK_INTERVAL).await;
        jobs.retain(|_, job| !job.is_finished());
        for (name, is_wanted) in leader.due() {
            if jobs.len() < MAX_JOBS && !jobs.contains_key(&name) {
                let job = tokio::spawn(Arc::clone(&leader).work(name.clone(), is_wanted));
                jobs.insert(name, AbortOnDropHandle::new(job));
            }
        }
    }
}

struct Leader {
    node: Arc<Node>,
    pass: Pass,
    sealing: Arc<SealingKey>,
    generation: u64,
    settings: Settings,
    ca: Ca,
}

impl Leader {
    fn new(node: Arc<Node>) -> Option<Self> {
        let router = node.streams.applied.router();
        let state = acme::state(&router);
        let pass = gate::pass(&router).ok()?;
        Some(Self {
            node: Arc::clone(&node),
            pass,
            sealing: node.streams.sealing.load_full()?,
            generation: state.generation,
            settings: state.settings.clone(),
            ca: Ca::new(pass, &state.settings, state.account_key.clone()),
        })
    }

    /// Nothing is due once the settings have changed.
    fn step(&self, state: &State, name: &str, is_wanted: bool) -> Option<(Record, Step)> {
        (state.generation == self.generation && self.settings.enabled).then_some(())?;
        let situation = Situation {
            generation: self.generation,
            directory: &self.settings.directory,
            is_wanted,
            now: now(),
        };
        let none = Record::default();
        let record = state.names.get(name).unwrap_or(&none);
        let has_capacity = record.version > 0 || state.names.len() < acme::MAX_NAMES;
        let step = plan::step(record, situation).filter(|_| has_capacity)?;
        Some((record.clone(), step))
    }

    /// The names with a due step, and whether each is wanted.
    fn due(&self) -> Vec<(String, bool)> {
        let router = self.node.streams.applied.router();
        let state = acme::state(&router);
        let wanted = self.node.acme_names(&router);
        let former = state.names.keys().filter(|it| !wanted.contains(*it));
        let all = wanted
            .iter()
            .map(|it| (it, true))
            .chain(former.map(|it| (it, false)));
        let due = all.filter(|(name, is_wanted)| self.step(state, name, *is_wanted).is_some());
        due.map(|(name, is_wanted)| (name.clone(), is_wanted))
            .collect()
    }

    async fn work(self: Arc<Self>, name: String, is_wanted: bool) {
        loop {
            let next = self.step(
                acme::state(&self.node.streams.applied.router()),
                &name,
                is_wanted,
            );
            let Some((record, step)) = next else { return };
            if let Err(error) = job::run(&self, &name, record, step).await {
                return debug!(%name, %error, "cannot store the progress of ACME");
            }
        }
    }
}

fn now() -> u64 {
    system::now().unix_ms()
}
