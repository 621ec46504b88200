//! Measures what other users notice while one user, or 100 guests, send expensive requests without
//! a pause.
//!
//! Each case has a new cluster of three nodes with chat, guests and default limits.

mod loads;

use std::net::SocketAddr;
use std::path::Path;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use futures::future::try_join_all;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::mpsc;
use tokio::time::{sleep_until, timeout};
use xmpp_demo::site::DOMAIN;
use xmpp_node_api::admin::{Chat, Jitsi, JitsiAccount, JitsiProgram, Request, Secret, Upload};

use super::Plan;
use crate::record::{Figure, Figures, Record};
use crate::report::{milliseconds, quantile};
use crate::server::{OURS, version};
use loads::{Load, ROOMS, Senders};
use xmpp_tests::client::{Client, Clients};
use xmpp_tests::crowd::{PASSWORD, crowd, put_user, user};
use xmpp_tests::lab::{Lab, TIMEOUT};

const GUESTS: usize = 100;
/// The sessions of the greedy user, who is the first one.
const SESSIONS: usize = 9;
/// The other users, one on each node.
const BYSTANDERS: usize = 3;
/// The time between two requests of each.
const INTERVAL: Duration = Duration::from_millis(20);
/// A ping whose answer shows that all earlier stanzas are applied.
const FENCE: &str = "<iq type='get' id='fence'><ping xmlns='urn:xmpp:ping'/></iq>";

/// Greedy clients parse much. On a thread of lower priority, that does not count as latency of the
/// cluster.
static GREEDY: LazyLock<Runtime> = LazyLock::new(|| {
    let mut builder = Builder::new_multi_thread();
    builder
        .worker_threads(1)
        .on_thread_start(|| _ = rustix::process::nice(10));
    builder.build().expect("a thread can be started")
});

pub(super) async fn run(
    binary: &Path,
    plan: &Plan,
    record: &mut Record,
    say: &dyn Fn(&str),
) -> Result<()> {
    record.programs.insert(version(binary));
    let wanted = std::env::var("XMPP_BENCH_CASE").unwrap_or_default();
    for round in 1..=plan.rounds {
        for load in loads::all() {
            for (who, by_guests) in [("one user", false), ("100 guests", true)] {
                let case = format!("{}, {who}", load.name);
                if load.senders.include(by_guests) && wanted.split('|').any(|it| case.contains(it))
                {
                    say(&format!("isolation, round {round}: {case}"));
                    let scene = Scene::start(binary).await?;
                    record.note(
                        &case,
                        OURS,
                        scene.measure(&load, by_guests, plan.measure).await,
                    );
                }
            }
        }
    }
    Ok(())
}

struct Scene {
    lab: Lab,
    clients: Arc<Clients>,
}

impl Scene {
    async fn start(binary: &Path) -> Result<Self> {
        let lab = Lab::of_build(binary, 3, Vec::new(), |_| ()).await?;
        let upload = Upload {
            url: format!("https://{DOMAIN}"),
            ..Upload::default()
        };
        let chat = Request::SetChat(Box::new(Chat {
            upload: Some(upload),
            ..Chat::default()
        }));
        let rooms = Request::ServeRooms {
            domain: Some(ROOMS.to_owned()),
            creators: Vec::new(),
            owners: Vec::new(),
        };
        for request in [chat, rooms] {
            lab.cluster.call(0, &request).await?;
        }
        crowd(BYSTANDERS + 2, async |number| {
            put_user(&lab, &user(number)).await
        })
        .await?;
        let clients = Arc::new(Clients::new(&lab.cluster.pki().public_ca(), PASSWORD)?);
        Ok(Self { lab, clients })
    }

    fn port(&self, number: usize) -> SocketAddr {
        self.lab.cluster.sites()[number % 3].addresses.client_direct
    }

    fn clients_at(&self, domain: &'static str) -> Result<Arc<Clients>> {
        let mut clients = Clients::new(&self.lab.cluster.pki().public_ca(), PASSWORD)?;
        clients.domain = domain;
        Ok(Arc::new(clients))
    }

    /// Sets Jitsi up, and logs in as its focus.
    async fn focus(&self) -> Result<Client> {
        let account = |program| JitsiAccount {
            program,
            user: None,
            password: Secret::new(PASSWORD.to_owned()),
        };
        let mut jitsi = Jitsi {
            accounts: [JitsiProgram::Jicofo, JitsiProgram::Jvb]
                .map(account)
                .into(),
            ..Jitsi::default()
        };
        jitsi.features.all_moderators = true;
        self.lab
            .cluster
            .call(0, &Request::SetJitsi(Box::new(jitsi)))
            .await?;
        let mut focus = self
            .clients_at("auth.meet.jitsi")?
            .connect(self.port(0))
            .await?;
        focus.log_in("focus").await?;
        focus.bind("focus").await?;
        Ok(focus)
    }

    async fn measure(&self, load: &Load, by_guests: bool, during: Duration) -> Result<Figures> {
        let mut bystanders = Vec::new();
        for number in 1..=BYSTANDERS {
            let (address, mut client) = self.clients.session(self.port(number), number).await?;
            let room = format!("office{number}@{ROOMS}");
            client.enter(&room, "me").await?;
            client.configure(&room).await?;
            bystanders.push((client, loads::ordinary(&address, &room)));
        }
        let (mut owner, clients) = match load.senders {
            Senders::Participants => (self.focus().await?, self.clients_at("meet.jitsi")?),
            Senders::User | Senders::Anybody => (
                self.clients.session(self.port(0), 0).await?.1,
                Arc::clone(&self.clients),
            ),
        };
        timeout(3 * TIMEOUT, prepare(&mut owner, &load.stored))
            .await
            .context("the preparation")??;
        let _owner = owner.serve(|_| ());
        let greedy = crowd(if by_guests { GUESTS } else { SESSIONS }, async |number| {
            let mut client = clients.connect(self.port(number)).await?;
            match by_guests {
                true => client.log_in_anonymously().await?,
                false => client.log_in(&user(0)).await?,
            }
            client.bind(&format!("g{number}")).await?;
            prepare(&mut client, &load.first.replace('§', &number.to_string())).await?;
            Ok(client)
        });
        let greedy = timeout(3 * TIMEOUT, greedy).await.context("the logins")??;

        let term = self.lab.status(0).await?.term;
        let (received, mut floods) = (Arc::new(AtomicU32::new(0)), Vec::new());
        for (number, client) in greedy.into_iter().enumerate() {
            let batch = load.repeated.replace('§', &number.to_string()) + FENCE;
            let (two, received) = (batch.repeat(2), Arc::clone(&received));
            let _apart = GREEDY.enter();
            let flood = client.answer(move |stanza, out| {
                received.fetch_add(1, Ordering::Relaxed);
                if stanza.attribute("id").as_deref() == Some("fence") {
                    out.extend_from_slice(batch.as_bytes());
                }
            });
            floods.push((flood, two));
        }
        for (flood, two) in &mut floods {
            flood.send(std::mem::take(two).into()).await?;
        }
        let began = Instant::now();
        let asking = bystanders
            .into_iter()
            .map(|(client, requests)| ask(client, requests, during));
        let answers = try_join_all(asking).await?.concat();
        ensure!(
            floods.iter().all(|(it, _)| !it.is_closed()),
            "a greedy client has lost its stream"
        );
        let mut latencies: Vec<_> = answers.iter().flatten().copied().collect();
        latencies.sort_unstable();
        Ok(Figures::from([
            (
                Figure::PerSecond,
                f64::from(received.load(Ordering::Relaxed)) / began.elapsed().as_secs_f64(),
            ),
            (Figure::P50Ms, milliseconds(quantile(&latencies, 0.5))),
            (Figure::P99Ms, milliseconds(quantile(&latencies, 0.99))),
            (
                Figure::Elections,
                (self.lab.status(0).await?.term - term) as f64,
            ),
            (Figure::Lost, (answers.len() - latencies.len()) as f64),
        ]))
    }
}

/// Sends stanzas, none of which may be refused.
async fn prepare(client: &mut Client, stanzas: &str) -> Result<()> {
    client.send(&[stanzas, FENCE].concat()).await?;
    loop {
        let stanza = client.stanza().await?;
        if stanza.attribute("id").as_deref() == Some("fence") {
            return Ok(());
        }
        let tail = stanza.bytes().rchunks(400).next().unwrap_or_default();
        ensure!(
            stanza.attribute("type").as_deref() != Some("error"),
            "refused: {}",
            tail.escape_ascii()
        );
    }
}

/// Sends the requests in turn, by the clock. Returns the time from when each was due until its
/// answer; `None` if it failed.
async fn ask(
    client: Client,
    requests: Vec<String>,
    during: Duration,
) -> Result<Vec<Option<Duration>>> {
    let (began, (answered, mut answers)) = (Instant::now(), mpsc::unbounded_channel());
    let says = client.serve(move |stanza| {
        if let Some(number) = stanza
            .attribute("id")
            .and_then(|it| it.strip_prefix("n-")?.parse::<u32>().ok())
        {
            let is_served = stanza.attribute("type").as_deref() != Some("error");
            let _ = answered.send(is_served.then(|| (began + INTERVAL * number).elapsed()));
        }
    });
    let count = during.div_duration_f64(INTERVAL) as u32;
    for (number, request) in (0..count).zip(requests.iter().cycle()) {
        sleep_until((began + INTERVAL * number).into()).await;
        let sent = says
            .send(request.replace('§', &format!("n-{number}")).into())
            .await;
        sent.context("a bystander has lost its stream")?;
    }
    let mut all = Vec::new();
    while all.len() < count as usize
        && let Ok(Some(answer)) = timeout(TIMEOUT, answers.recv()).await
    {
        all.push(answer);
    }
    all.resize(count as usize, None);
    Ok(all)
}
