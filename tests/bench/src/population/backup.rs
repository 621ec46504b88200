//! Gives a cluster of ours its users and rosters at once: a router in this process makes the state,
//! and the cluster is restored from it.
//!
//! The admin API would spend 7 ms on each password. The state has the level of release 0.2.0, which
//! every later build reads; the cluster then rises to the newest level of its build.

use std::fs::{self, File};

use anyhow::{Context as _, Result, bail, ensure};
use bytes::Bytes;
use data_encoding::HEXLOWER;
use tokio::sync::mpsc;
use xmpp_base::security::sealing::SealingKey;
use xmpp_core::framer::{self, Frame, Framer};
use xmpp_core::ns;
use xmpp_core::router::{
    BatchBuilder, ChunkHeader, Command, Level, Limits, OnConflict, Router, SessionId, StanzaPacker,
};
use xmpp_core::scram::Credentials;
use xmpp_core::stanza::Stanza;
use xmpp_demo::site::DOMAIN;
use xmpp_node_api::admin::{Request, Secret};
use xmpp_node_api::backup::{Contents, Label};
use xmpp_node_api::time::Timestamp;
use xmpp_tests::crowd::{PASSWORD, user};
use xmpp_tests::lab::{Lab, until};

use super::{ITERATIONS, Population, SALT};

/// Replaces the cluster by one with this population and the same bridges.
pub(crate) async fn restore(lab: &Lab, population: Population) -> Result<()> {
    let (cluster, backup) = (&lab.cluster, backup(population)?);
    let level = lab.status(0).await?.level;
    let level = level.context("this build is older than 0.2.0")?.current;
    for (node, site) in cluster.sites().iter().enumerate() {
        cluster.kill(node).await;

        // Under scripts/build/pgo the signal hits a wrapper, and the node writes until it has shut
        // down.
        let lock = File::open(site.dir.join("lock"))?;
        until("the node has stopped", async || lock.try_lock().is_ok()).await?;

        fs::remove_dir_all(&site.dir)?;
        fs::create_dir(&site.dir)?;
    }
    cluster.start_node(0)?;
    until("the empty node answers", async || {
        lab.status(0).await.is_ok()
    })
    .await?;
    let (sender, pieces) = mpsc::channel(1);
    sender.send(backup).await?;
    drop(sender);
    cluster.client(0).restore(pieces, None).await?;
    until("the restored node is ready", async || {
        matches!(lab.page(0, "/readyz").await, Ok((200, _)))
    })
    .await?;
    for node in 1..cluster.sites().len() {
        cluster.start_node(node)?;
    }
    let leader = lab.leader().await?;
    // The leader refuses until it has learnt the builds of the others.
    until("the level rises", async || {
        let raise = Request::RaiseLevel { to: level };
        cluster.call(leader, &raise).await.is_ok()
    })
    .await?;
    for bridge in cluster.bridges() {
        let put = Request::PutBridge {
            name: bridge.name.clone(),
            secret: Some(Secret::new(bridge.secret.clone())),
        };
        cluster.call(leader, &put).await?;
    }
    lab.agree(|_| true).await.map(drop)
}

fn backup(population: Population) -> Result<Bytes> {
    let (key, mut state) = (SealingKey::generate()?, State::default());
    state.command(&Command::Configure {
        cluster: CLUSTER,
        domain: DOMAIN,
        limits: Limits {
            state_bytes: STATE_BYTES,
            ..Limits::default()
        },
        expected: 0,
    })?;
    for to in (1..=LEVEL.0).map(Level) {
        state.command(&Command::Raise { to })?;
    }
    let credentials = Credentials::derive(PASSWORD, &[*SALT; 2], ITERATIONS.get()).encode();
    for name in (0..population.users).map(user) {
        state.command(&Command::PutUser {
            name: &name,
            expected: 0,
            sealed: &key.seal(&format!("{name}@{DOMAIN}"), &credentials)?,
            max_users: u32::MAX,
        })?;
    }
    for number in (0..population.users).filter(|_| population.contacts > 0) {
        state.subscribe(number, population)?;
    }
    let contents = Contents {
        label: Label {
            made: Timestamp::now(),
            domain: DOMAIN.to_owned(),
            level: LEVEL.0,
            release: env!("CARGO_PKG_VERSION").to_owned(),
        },
        cluster: CLUSTER.to_owned(),
        applied: state.applied,
        bridges: 0,
        users: population.users as u64,
        waiting: 0,
        store: None,
        sealing_key: Secret::new(HEXLOWER.encode(key.expose())),
        domain_ca: None,
        increment: None,
    };
    let mut backup = serde_json::to_vec(&contents)?;
    backup.push(b'\n');
    state.router.write_snapshot(&mut backup)?;
    Ok(backup.into())
}

/// A router whose log has one command in each entry, so that an index is also a request number.
#[derive(Default)]
struct State {
    router: Router,
    applied: u64,
}

impl State {
    /// Lets a user approve the subscription of each contact, in advance if need be, and subscribe
    /// to it (RFC 6121, 3).
    fn subscribe(&mut self, number: usize, population: Population) -> Result<()> {
        let (name, session) = (user(number), SessionId(number as u128 + 1));
        let account = self.router.user(&name).context("the user is missing")?;
        self.command(&Command::BindResource {
            session,
            username: &name,
            generation: account.generation(),
            resource: "r",
            on_conflict: OnConflict::Replace,
            max: 1,
        })?;
        ensure!(self.router.session(session).is_some(), "{name} is refused");
        let (stream, client, streams) = (self.applied, ns::CLIENT, ns::STREAMS);
        let mut text = format!("<stream:stream xmlns='{client}' xmlns:stream='{streams}'>");
        for to in population.contacts_of(number).map(user) {
            for kind in ["subscribed", "subscribe"] {
                text += &format!(
                    "<presence from='{name}@{DOMAIN}/r' to='{to}@{DOMAIN}' type='{kind}'/>"
                );
            }
        }
        let mut framer = Framer::new(framer::Limits::default());
        framer.buffer().extend_from_slice(text.as_bytes());
        let mut packer = StanzaPacker::default();
        while let Some(frame) = framer.next_frame()? {
            if let Frame::Element(element) = frame {
                let Ok(Some(stanza)) = Stanza::parse(&element, None, client, DOMAIN) else {
                    bail!("no stanza: {element:?}");
                };
                packer.push(&stanza, DOMAIN, None);
            }
        }
        self.apply(&<[Bytes; 2]>::from(packer.finish(session, stream)))?;
        self.command(&Command::Detach {
            session,
            stream,
            closed: true,
        })
    }

    fn command(&mut self, command: &Command<'_>) -> Result<()> {
        self.apply(&[command.encode()])
    }

    fn apply(&mut self, pieces: &[Bytes]) -> Result<()> {
        self.applied += 1;
        let header = ChunkHeader {
            node: 1,
            run: 1,
            first: self.applied,
            count: 1,
        };
        let mut batch = BatchBuilder::new(Timestamp::now().unix_ms(), 0);
        batch.chunk(header, pieces);
        let (index, batch) = (self.applied, batch.finish());
        Ok(self.router.apply(index, &batch, &mut Vec::new())?)
    }
}

const LEVEL: Level = Level::CONFORMANCE;
const CLUSTER: &str = "population";
/// Four times the default. Rosters may take a quarter of it.
const STATE_BYTES: u64 = 1 << 30;
