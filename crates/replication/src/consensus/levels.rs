//! The builds of the members, and when the level of the cluster rises.
//!
//! `xmpp_core::router::Level` says what a level is. Each node asks the other members which build
//! they run. Once all of them, learners too, have supported a higher level for
//! `timing.raise_level_after`, or when an administrator says so, the leader raises the cluster to
//! the newest level that all support, with one command for each level in between. From then on
//! no member can go back to a build that does not support it. So a member that cannot be asked
//! blocks the rise, and nobody joins meanwhile.
//!
//! Only the previous release works together with this one. A node neither joins nor admits an older
//! one, and does not start beside it ([`super::membership_check`]).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;
use xmpp_base::runtime::ticks;
use xmpp_base::{info, warn};
use xmpp_core::router::{Command, Level};
use xmpp_node_api::status::{BuildStatus, LevelStatus};
use xmpp_node_api::version::{TooOld, VERSION};

use super::types::Member;
use super::{Consensus, ConsensusError, rpc};
use crate::peer::Link;

/// How often a node asks the other members which build they run, if that may have changed.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How long a member may take to answer.
const TIMEOUT: Duration = Duration::from_secs(1);

/// A build of this program.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Build {
    /// The version with its commit, such as `0.2.0 (1a2b3c4)`.
    version: String,
    /// The lowest level that it supports.
    oldest: Level,
    /// The highest level that it supports.
    newest: Level,
}

impl Build {
    /// The build of this process. A simulated node may be of an older build.
    pub(super) fn own() -> Self {
        #[cfg(feature = "simulation")]
        if let Some(machine) = crate::simulation::machine() {
            return Self::new(machine.version(), machine.newest_level());
        }
        Self::new(VERSION, Level::NEWEST)
    }

    fn new(version: &str, newest: Level) -> Self {
        Self {
            version: version.to_owned(),
            oldest: Level::OLDEST,
            newest,
        }
    }

    /// Asks a node which build it runs.
    pub(super) async fn of(link: &Link) -> Option<Self> {
        Self::read(&ask_build(link).await?)
    }

    fn read(answer: &[u8]) -> Option<Self> {
        match answer {
            // Only the first release does not know the question.
            [] => Some(Self::new("0.1.0", Level(0))),
            answer => rpc::decode("build", answer).ok(),
        }
    }

    /// Why this node cannot work together with `node`, which runs this build, and what to do.
    pub(super) fn too_old(&self, node: &str) -> Option<String> {
        TooOld::of(node, &self.version).map(|it| format!("{it}: {}", TooOld::FIX))
    }

    /// Why a node of this build cannot become a member of a cluster with this level.
    fn incompatibility(&self, node: &str, level: Level) -> Option<String> {
        let Self {
            version,
            oldest,
            newest,
        } = self;
        let install =
            format!("install the members' release ({VERSION}) on that node, and join again");
        if let Some(too_old) = TooOld::of(node, version) {
            return Some(format!("{too_old}: {install}"));
        }
        if *newest < level {
            return Some(format!(
                "{node} runs {version}, which supports levels up to {newest}, but the cluster has level {level}: {install}"
            ));
        }
        (*oldest > level).then(|| {
            format!(
                "{node} runs {version}, which requires at least level {oldest}, but the cluster has level {level}: upgrade the members ({VERSION}) first, raise the level (`xmpp cluster level raise`), and join again"
            )
        })
    }
}

/// The highest level that this build supports.
fn newest() -> Level {
    Build::own().newest
}

/// The last answers of the other members. A member that did not answer is missing.
#[derive(Debug, Default)]
pub(super) struct Builds {
    by_member: Mutex<BTreeMap<u64, Bytes>>,
}

impl Builds {
    fn answer(&self, id: u64) -> Option<Bytes> {
        let answers = self.by_member.lock();
        answers.get(&id).cloned()
    }

    fn of(&self, id: u64) -> Option<Build> {
        Build::read(&self.answer(id)?)
    }
}

/// The level to which the cluster can rise, and since when. Another level, or a new leader, starts
/// the wait again: each release gets the whole time in which a member can go back.
#[derive(Debug, Default)]
struct Wait(Option<(Level, Instant)>);

impl Wait {
    /// Returns `target` once it has been the same for `after`.
    fn due(&mut self, target: Option<Level>, after: Duration, now: Instant) -> Option<Level> {
        if self.0.map(|(level, _)| level) != target {
            self.0 = target.map(|level| (level, now));
        }
        let (level, since) = self.0?;
        (now - since >= after).then_some(level)
    }
}

/// Asks for the builds of the members, and raises the level when its time has come, for ever.
pub(super) async fn run(consensus: Arc<Consensus>) {
    let after = consensus.timing.raise_level_after;
    let mut tick = ticks::every(POLL_INTERVAL);
    let mut wait = Wait::default();
    let mut links = consensus.peers.events();
    loop {
        tick.tick().await;
        // Another build is another process, and comes with a new connection.
        if !links.is_empty() || !consensus.knows_builds() {
            links = links.resubscribe();
            consensus.ask_builds().await;
        }
        let raises = consensus.raft.is_leader() && !after.is_zero();
        let current = consensus.applied.router().level();
        let target = consensus
            .common_level()
            .filter(|to| raises && *to > current);
        if let Some(to) = wait.due(target, after, Instant::now())
            && let Err(error) = consensus.raise_level(to).await
        {
            warn!(level = to.0, %error, "cannot raise the cluster level yet");
        }
    }
}

/// Answers which build this node runs. The port for its users follows.
pub(super) fn answer_build(consensus: &Consensus) -> Bytes {
    rpc::encode(&(Build::own(), consensus.local.served_port))
}

async fn ask_build(link: &Link) -> Option<Bytes> {
    link.request(rpc::BUILD, Vec::new(), TIMEOUT).await.ok()
}

impl Consensus {
    fn knows_builds(&self) -> bool {
        let mut members = self.members().into_iter();
        members.all(|(id, _)| id == self.local.id || self.builds.answer(id).is_some())
    }

    /// Asks all other members at once which build they run, and returns those that have answered.
    pub(super) async fn ask_builds(&self) -> BTreeMap<u64, Build> {
        let members = self.members().into_iter();
        let others = members.filter(|(id, _)| *id != self.local.id);
        let asked = others.map(async |(id, _)| Some((id, ask_build(&self.peers.link(id)?).await?)));
        let answers: BTreeMap<u64, Bytes> = join_all(asked).await.into_iter().flatten().collect();

        let read = |(id, answer): (&u64, &Bytes)| Some((*id, Build::read(answer)?));
        let builds = answers.iter().filter_map(read).collect();
        *self.builds.by_member.lock() = answers;
        builds
    }

    /// The build of a member; none if it could not be asked.
    pub fn build_status(&self, id: u64) -> Option<BuildStatus> {
        self.builds.of(id).map(|build| BuildStatus {
            version: Some(build.version),
            supported: build.newest.0,
        })
    }

    /// The port at which a member serves clients, or else bridges; none if it does not tell.
    pub fn served_port(&self, id: u64) -> Option<u16> {
        let answer = rpc::decode::<(Build, u16)>("build", &self.builds.answer(id)?);
        answer.ok().map(|(_, port)| port)
    }

    /// The level, and what keeps it from rising.
    pub fn level_status(&self) -> LevelStatus {
        let level = self.applied.router().level();
        LevelStatus {
            current: level.0,
            supported: newest().0,
            blocked_by: if level < newest() {
                self.obstacles(level.next())
            } else {
                Vec::new()
            },
        }
    }

    /// The newest level that all members support; none if a member could not be asked.
    fn common_level(&self) -> Option<Level> {
        let members = self.members().into_iter();
        let mut others = members.filter(|(id, _)| *id != self.local.id);
        others.try_fold(newest(), |level, (id, _)| {
            Some(level.min(self.builds.of(id)?.newest))
        })
    }

    /// Why the other members keep the level from rising to `to`.
    fn obstacles(&self, to: Level) -> Vec<String> {
        let members = self.members().into_iter();
        let others = members.filter(|(id, _)| *id != self.local.id);
        let obstacles = others.filter_map(|(id, member)| self.obstacle(id, &member, to));
        obstacles.collect()
    }

    /// Why this member keeps the level from rising to `to`, if it does.
    fn obstacle(&self, id: u64, member: &Member, to: Level) -> Option<String> {
        let name = &member.name;
        let Some(build) = self.builds.of(id) else {
            return Some(format!("{name} has not reported its release"));
        };
        (build.newest < to).then(|| {
            format!(
                "{name} runs {}, which supports levels up to {}",
                build.version, build.newest
            )
        })
    }

    /// Raises the level of the cluster to `to`. Does nothing if the cluster has that level already.
    ///
    /// # Errors
    /// [`ConsensusError::NotLeader`], [`ConsensusError::Level`] if a member does not support it, or
    /// an error of [`Consensus::configure`].
    pub async fn raise_level(&self, to: Level) -> Result<(), ConsensusError> {
        // Nobody joins meanwhile.
        let _changing = self.changing.lock().await;
        self.require_leader()?;
        let term = self.term();
        let mut level = self.applied.router().level();
        if level >= to {
            return Ok(());
        }
        if to > newest() {
            let reason = format!("{VERSION} supports levels up to {}", newest());
            return Err(ConsensusError::Level(reason));
        }

        self.ask_builds().await;
        let obstacles = self.obstacles(to);
        if !obstacles.is_empty() {
            return Err(ConsensusError::Level(obstacles.join("; ")));
        }

        while level < to {
            level = level.next();
            // A member may go back to an older build while the command waits for a later leader.
            self.configure_in_term(&Command::Raise { to: level }, Some(term))
                .await?;
            info!(level = level.0, "the cluster level was raised");
        }
        Ok(())
    }

    /// Gives a new cluster, whose only member this node is, the highest level that it supports.
    pub(super) async fn raise_first(&self) -> Result<(), ConsensusError> {
        let mut level = self.applied.router().level();
        while level < newest() {
            level = level.next();
            self.configure(&Command::Raise { to: level }).await?;
        }
        Ok(())
    }

    /// Refuses a node whose build does not fit the level of the cluster.
    pub(super) fn require_fit(&self, node: &str, build: &Build) -> Result<(), ConsensusError> {
        let incompatibility = build.incompatibility(node, self.applied.router().level());
        incompatibility.map_or(Ok(()), |incompatibility| {
            Err(ConsensusError::Level(incompatibility))
        })
    }

    /// Adds a learner that an administrator names. Only on the leader. If the node does not run
    /// yet, nobody knows its build, so the level cannot rise before it answers.
    ///
    /// # Errors
    /// As [`Consensus::take_learner`].
    pub async fn add_learner(&self, id: u64, member: Member) -> Result<(), ConsensusError> {
        self.require_leader()?;
        let asked = async {
            let (_, link) = self.peers.dial_once(&member.peer).await.ok()?;
            Build::of(&link).await
        };
        let build = asked.await;
        self.take_learner(id, member, build.as_ref()).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_build_is_written_as_before() {
        let build = Build {
            version: "v".to_owned(),
            oldest: Level::OLDEST,
            newest: Level::OLDEST,
        };
        rpc::frozen(&build, &[1, b'v', 0, 0]);
    }

    #[test]
    fn one_wait_covers_all_steps_and_starts_again_with_another_target() {
        let mut wait = Wait::default();
        let start = Instant::now();
        for (second, target, due) in [
            (0, Some(4), None),
            (9, Some(6), None),
            (18, Some(6), None),
            (19, Some(6), Some(6)),
            // The rise has failed halfway.
            (20, Some(6), Some(6)),
            (21, None, None),
            (22, Some(6), None),
        ] {
            let now = start + Duration::from_secs(second);
            let found = wait.due(target.map(Level), Duration::from_secs(10), now);
            assert_eq!(found, due.map(Level), "{second}");
        }
    }

    #[test]
    fn an_empty_answer_is_that_of_the_first_release() {
        assert_eq!(Build::read(b""), Some(Build::new("0.1.0", Level(0))));
        let own = rpc::encode(&Build::own());
        assert_eq!(Build::read(&own), Some(Build::own()));
        // A later build tells more.
        let longer = [&own[..], b"more"].concat();
        assert_eq!(Build::read(&longer), Some(Build::own()));
        assert_eq!(Build::read(&[9]), None);
    }

    #[test]
    fn a_node_joins_only_if_its_build_supports_the_level() {
        let build = |oldest, newest| Build {
            version: "9.9.9 (1a2b3c4)".to_owned(),
            oldest: Level(oldest),
            newest: Level(newest),
        };
        assert_eq!(build(0, 1).incompatibility("xmpp4", Level(0)), None);
        assert_eq!(build(1, 3).incompatibility("xmpp4", Level(1)), None);

        let too_old = Build::new("0.7.0", Level(9)).incompatibility("xmpp4", Level(9));
        assert!(too_old.is_some_and(|it| it.contains("xmpp4 runs release 0.7.0")));

        for (build, level, words) in [
            (
                build(0, 1),
                2,
                "9.9.9 (1a2b3c4), which supports levels up to 1",
            ),
            (
                build(2, 3),
                1,
                "9.9.9 (1a2b3c4), which requires at least level 2",
            ),
        ] {
            let text = build
                .incompatibility("xmpp4", Level(level))
                .expect("is refused");
            for part in [
                words,
                "xmpp4 runs",
                &format!("the cluster has level {level}"),
                VERSION,
            ] {
                assert!(text.contains(part), "{text}");
            }
        }
    }
}
