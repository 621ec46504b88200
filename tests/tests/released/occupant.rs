//! A client that talks in a room, checks all that it hears, and resumes its session on another node
//! (XEP-0198).

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use tokio::sync::watch;
use tokio::time::{Instant, MissedTickBehavior, interval, timeout};
use xmpp_core::framer::Element;
use xmpp_tests::client::{Client, Clients};

use super::node::TIMEOUT;

/// The room in which all talk.
pub(crate) const ROOM: &str = "hall@conference.example.test";

/// What an occupant has said and heard.
#[derive(Clone, Debug, Default)]
pub(crate) struct Tally {
    /// Number of its messages.
    pub(crate) said: usize,
    /// Number of messages from each nick. Each message is numbered, and has come once and in
    /// order.
    pub(crate) heard: BTreeMap<String, usize>,
    /// How often it has resumed its session.
    pub(crate) resumptions: usize,
}

/// A client in the room. Its nick is the name of its user.
pub(crate) struct Occupant {
    clients: Arc<Clients>,
    nodes: Vec<SocketAddr>,
    /// Index of its node.
    at: usize,
    nick: String,
    client: Client,
    session: String,
    /// All its stanzas, of which it sends again what a node has not accepted.
    sent: Vec<String>,
    pub(crate) tally: watch::Sender<Tally>,
}

impl Occupant {
    /// Logs in at the node with the index `at`, and enters the room.
    pub(crate) async fn enter(
        clients: &Arc<Clients>,
        nodes: &[SocketAddr],
        at: usize,
        nick: &str,
    ) -> Result<Self> {
        let mut client = clients.connect(nodes[at]).await?;
        client.log_in(nick).await?;
        let session = client.bind("desk").await?;
        let presence = format!("<presence to='{ROOM}/{nick}'><x xmlns='{MUC}'/></presence>");
        client.send(&presence).await?;
        // The subject comes last (XEP-0045, 7.1).
        loop {
            let stanza = client.stanza().await?;
            ensure!(
                stanza.attribute("type").as_deref() != Some("error"),
                "{stanza:?}"
            );
            if stanza.name() == "message" {
                break;
            }
        }
        let mut sent = vec![presence];
        // The first one has created the room, and unlocks it (XEP-0045, 10.1.2).
        if at == 0 {
            let form = "<x xmlns='jabber:x:data' type='submit'/>";
            sent.push(format!(
                "<iq type='set' id='u' to='{ROOM}'><query xmlns='{MUC}#owner'>{form}</query></iq>"
            ));
            client.send(&sent[1]).await?;
            while client.stanza().await?.name() != "iq" {}
        }
        Ok(Self {
            clients: Arc::clone(clients),
            nodes: nodes.to_vec(),
            at,
            nick: nick.to_owned(),
            client,
            session,
            sent,
            tally: watch::Sender::default(),
        })
    }

    /// Listens for ever, and talks while `talking` is true. Returns the first thing that goes
    /// wrong.
    pub(crate) async fn run(mut self, talking: watch::Receiver<bool>) -> Result<()> {
        let mut ticks = interval(PAUSE);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let open = tokio::select! {
                stanza = self.client.stanza() => match stanza {
                    Ok(stanza) => self.hear(&stanza).map(|()| true)?,
                    Err(_) => false,
                },
                _ = ticks.tick() => !*talking.borrow() || self.say().await.is_ok(),
            };
            if !open {
                self.move_on().await?;
            }
        }
    }

    async fn say(&mut self) -> Result<()> {
        let Tally { said, heard, .. } = self.tally.borrow().clone();
        if said - heard.get(&self.nick).unwrap_or(&0) >= WINDOW {
            return Ok(());
        }
        let filler = "x".repeat(FILLER);
        let message = format!(
            "<message type='groupchat' to='{ROOM}' id='{said}'><body>{said} {filler}</body></message>"
        );
        self.sent.push(message.clone());
        self.tally.send_modify(|tally| tally.said += 1);
        self.client.send(&message).await
    }

    fn hear(&self, stanza: &Element) -> Result<()> {
        let (me, kind) = (&self.nick, stanza.attribute("type"));
        let harmless = !matches!(kind.as_deref(), Some("error" | "unavailable"));
        ensure!(harmless, "{me} got {stanza:?}");
        let Some(body) = stanza.text_at(&["body"]) else {
            return Ok(());
        };
        let from = stanza.attribute("from").context("no sender")?;
        let (_, nick) = from.split_once('/').context("no nick")?;
        let number: usize = body.split(' ').next().unwrap_or_default().parse()?;
        let due = self.tally.borrow().heard.get(nick).copied().unwrap_or(0);
        ensure!(
            number == due,
            "{me} got message {number} of {nick}, not {due}"
        );
        self.tally
            .send_modify(|tally| *tally.heard.entry(nick.to_owned()).or_default() += 1);
        Ok(())
    }

    /// Tries one node after the other until one resumes the session.
    async fn move_on(&mut self) -> Result<()> {
        let began = Instant::now();
        let mut ticks = interval(PAUSE);
        loop {
            ticks.tick().await;
            self.at = (self.at + 1) % self.nodes.len();
            match timeout(TIMEOUT, self.resume()).await? {
                Err(_) if began.elapsed() < TIMEOUT => {}
                result => return result.with_context(|| format!("{} cannot resume", self.nick)),
            }
        }
    }

    async fn resume(&mut self) -> Result<()> {
        let mut client = self.clients.connect(self.nodes[self.at]).await?;
        client.log_in(&self.nick).await?;
        let accepted = client.resume_counting(&self.session, self.client.handled);
        let rest = self.sent.get(accepted.await?..);
        client
            .send(&rest.context("more than was sent")?.concat())
            .await?;
        self.client = client;
        self.tally.send_modify(|tally| tally.resumptions += 1);
        Ok(())
    }
}

const MUC: &str = "http://jabber.org/protocol/muc";
/// Time between two messages, and between two attempts to resume.
const PAUSE: Duration = Duration::from_millis(20);
/// The most messages of an occupant that have not come back to it.
const WINDOW: usize = 16;
/// Bytes in each message, so that the log soon becomes long enough for a snapshot.
const FILLER: usize = 3000;
