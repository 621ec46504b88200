//! What the working day lacks: temporary rooms, abandoned sessions, uploads, push, webhooks and a
//! second server.
//!
//! *Visitors* are users who exist for one day, so their files and archives leave with them.

use std::borrow::Cow;
use std::sync::Arc;

use anyhow::{Context as _, Result, ensure};
use callbridge::{Bridge, Receiver, responder};
use tokio::time::{Instant, timeout};
use xmpp_core::ns;
use xmpp_demo::site::DOMAIN;
use xmpp_node_api::admin::Request;
use xmpp_tests::client::{Client, Clients};
use xmpp_tests::crowd::{crowd, put_user, user};
use xmpp_tests::lab::{Lab, TIMEOUT, until};

use crate::beside::api::arrivals::{Arrivals, stamp};
use crate::beside::api::back_end::{APPLICATION, put_application};
use crate::company::{Company, room_service};
use crate::server::{Access, Server};

pub(super) struct Errands<'a> {
    server: &'a Server,
    lab: &'a Lab,
    partner: &'a Server,
    /// The clients of our domain that federates with the partner.
    federated: Arc<Clients>,
}

impl<'a> Errands<'a> {
    /// Adds the partner's user.
    pub(super) async fn new(server: &'a Server, federated: Arc<Clients>) -> Result<Self> {
        let partner = server.partner.as_deref().context("the cluster federates")?;
        let (lab, remote) = server
            .lab()
            .zip(partner.lab())
            .context("the clusters are ours")?;
        put_user(remote, &first_user(partner.clients().await?)).await?;
        Ok(Self {
            server,
            lab,
            partner,
            federated,
        })
    }

    pub(super) async fn add_visitors(&self) -> Result<()> {
        for name in self.visitors() {
            put_user(self.lab, &name).await?;
        }
        Ok(())
    }

    pub(super) async fn remove_visitors(&self) -> Result<()> {
        for name in self.visitors() {
            self.lab
                .cluster
                .call(0, &Request::RemoveUser { name })
                .await?;
        }
        Ok(())
    }

    pub(super) async fn run(&self, company: &Company, day: usize) -> Result<()> {
        let meetings = company.active().len() / MEETING;
        let held = crowd(meetings, async |number| self.meet(day, number).await).await;
        held.context("in a temporary room")?;

        // Events stay in the store for a week, so the application gets only those of this errand.
        let posted = Arrivals::default();
        let (webhook, _receiving) = posted.serve_webhook().await?;
        put_application(self.server, Some(webhook)).await?;
        for earlier in 0..WAKINGS {
            let woken = self.wake_phone(earlier, &posted).await;
            woken.context("with a sleeping phone")?;
        }
        let name = APPLICATION.to_owned();
        let removal = Request::RemoveApplication { name };
        self.lab.cluster.call(0, &removal).await?;

        self.federate().await.context("with the second server")
    }

    /// Some people talk in a new room, each with a new resource.
    async fn meet(&self, day: usize, number: usize) -> Result<()> {
        let room = format!("meeting-{day}-{number}@{}", room_service());
        let (mut clients, mut texts) = (Vec::new(), Vec::new());
        for person in number * MEETING..(number + 1) * MEETING {
            let (name, access) = (user(person), Access::of_client(person));
            let mut client = self.server.session(&name, person, access).await?;
            client.enter(&room, &name).await?;
            if clients.is_empty() {
                client.configure(&room).await?;
            }
            clients.push(client);
            texts.push(format!("{name} agrees"));
        }

        for (client, text) in clients.iter_mut().zip(&texts) {
            client.send(&message("groupchat", &room, text)).await?;
        }
        for client in &mut clients {
            receive(client, &texts).await?;
        }

        // One drops the connection, so the room ends only when that session expires.
        drop(clients.pop());
        for client in clients {
            client.close().await?;
        }
        Ok(())
    }

    /// A visitor uploads a file and writes to an absent one. The app server and the webhook learn
    /// of the message, and the recipient fetches it. The number of `earlier` calls on this day
    /// selects the members.
    async fn wake_phone(&self, earlier: usize, posted: &Arrivals) -> Result<()> {
        let server = self.server;
        let (bridge, mut requests) = self.lab.bridge(APP_SERVER).await?;
        let mut phone = server.session(RECIPIENT, earlier, Access::Tcp).await?;
        let push = ns::PUSH;
        let enable = format!("<enable xmlns='{push}' jid='{APP_SERVER}.{DOMAIN}' node='phone'/>");
        phone.ask("type='set'", &enable).await?;
        phone.close().await?;

        let mut sender = server
            .session(SENDER, earlier + 1, Access::WebSocket)
            .await?;
        let port = server.nodes[earlier % server.nodes.len()].plain;
        sender.upload(port, &vec![1; FILE_BYTES]).await?;
        let text = format!("{} is the file", stamp(Instant::now(), earlier));
        let to = format!("{RECIPIENT}@{DOMAIN}");
        sender.send(&message("chat", &to, &text)).await?;

        let notified = timeout(TIMEOUT, take_notification(&bridge, &mut requests)).await;
        notified.context("the app server gets no notification")??;
        bridge.stop().await;
        sender.close().await?;
        // A webhook may get an event twice.
        let is_posted = async || posted.count() > earlier;
        until("the webhook gets the message", is_posted).await?;

        let mut phone = server.session(RECIPIENT, earlier + 2, Access::Tcp).await?;
        phone.send("<presence/>").await?;
        receive(&mut phone, &[text]).await?;
        let (archived, sent) = (phone.archived().await?, earlier as u64 + 1);
        ensure!(
            archived == sent,
            "{archived} of {sent} messages are archived"
        );
        phone.close().await
    }

    /// A visitor and the partner's user write to each other.
    async fn federate(&self) -> Result<()> {
        let port = self.server.nodes[0].client;
        let number = self.federated.next_number();
        let (here, mut ours) = self.federated.session(port, number).await?;
        let (there, mut theirs) = self.partner.client(0).await?;

        for number in 0..QUESTIONS {
            let [question, answer] = ["question", "answer"].map(|it| format!("{it} {number}"));
            ours.send(&message("chat", &there, &question)).await?;
            receive(&mut theirs, &[question]).await?;
            theirs.send(&message("chat", &here, &answer)).await?;
            receive(&mut ours, &[answer]).await?;
        }

        ours.close().await?;
        theirs.close().await
    }

    fn visitors(&self) -> [String; 3] {
        [
            SENDER.to_owned(),
            RECIPIENT.to_owned(),
            first_user(&self.federated),
        ]
    }
}

/// Fails unless the client gets each of these texts once, in any order, and no other.
async fn receive(client: &mut Client, texts: &[String]) -> Result<()> {
    let mut seen = Vec::new();
    while seen.len() < texts.len() {
        let body = timeout(TIMEOUT, client.body()).await;
        seen.push(body.with_context(|| format!("expected {texts:?}, but got {seen:?}"))??);
    }

    // A duplicate in the client's queue arrives before the result of any request.
    let query = format!("<query xmlns='{}'/>", ns::ROSTER);
    let (more, _) = client.ask("type='get'", &query).await?;
    let bodies = more.iter().filter_map(|it| it.text_at(&["body"]));
    seen.extend(bodies.map(Cow::into_owned));

    let is_exact = seen.len() == texts.len() && texts.iter().all(|it| seen.contains(it));
    ensure!(is_exact, "expected {texts:?}, but got {seen:?}");
    Ok(())
}

/// Acts as an app server (XEP-0357) until it has confirmed one notification.
async fn take_notification(bridge: &Bridge, requests: &mut Receiver) -> Result<()> {
    loop {
        let request = requests.recv().await.context("the bridge has stopped")?;
        if str::from_utf8(request.bytes())?.contains(ns::PUSH) {
            let id = request.id().unwrap_or_default();
            let to = request.from().unwrap_or_default();
            let result =
                format!("<iq type='result' id='{id}' from='{APP_SERVER}.{DOMAIN}' to='{to}'/>");
            let sent = bridge.send(result.into()).await?;
            return Ok(bridge.accepted(sent).await?);
        }
        if let Some(answer) = responder::answer(&request) {
            bridge.send(answer).await?;
        }
    }
}

fn message(kind: &str, to: &str, text: &str) -> String {
    format!("<message type='{kind}' to='{to}'><body>{text}</body></message>")
}

fn first_user(clients: &Clients) -> String {
    format!("{}@{}", user(0), clients.domain)
}

const SENDER: &str = "visitor1";
const RECIPIENT: &str = "visitor2";
/// A bridge that every lab has.
const APP_SERVER: &str = "spare1";
/// The people in a temporary room.
const MEETING: usize = 5;
// A leak shows only in an operation that happens often.
const WAKINGS: usize = 30;
const QUESTIONS: usize = 100;
const FILE_BYTES: usize = 64 << 10;
