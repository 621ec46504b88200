//! Two nodes with real links and routers, and a log that commits at once. A third node has the
//! client.

use std::ops::Range;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use async_trait::async_trait;
use rustls::pki_types::PrivateKeyDer;
use rustls::pki_types::pem::PemObject as _;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{RootCertStore, ServerConfig};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};
use xmpp_base::security::tls::provider;
use xmpp_base::security::tls::test_pki::{Leaf, TestPki};
use xmpp_core::framer::{self, Frame, Framer};
use xmpp_core::modules::federation::{self, Change, Mode};
use xmpp_core::modules::store::Deferred;
use xmpp_core::ns;
use xmpp_core::router::{
    BatchBuilder, Command, Level, Limits, NodeRun, OnConflict, Router, Session, SessionId,
    StanzaPacker,
};
use xmpp_core::stanza::{RoutedStanza, Stanza};
use xmpp_core::stream::server::{DialbackSecret, header};
use xmpp_node_api::config::{self, Clients};
use xmpp_observability::metrics::Metrics;
use xmpp_replication::applied_state::AppliedState;
use xmpp_replication::leader_contact::LeaderContact;
use xmpp_replication::proposals::Proposals;

use super::super::capacity::Capacity;
use super::super::negotiation::Credentials;
use super::super::{Host, Links};
use super::network::MockNetwork;
use crate::connection::{ReplyCompleter, StreamGate};
use crate::federation::trust::Trust;

pub(super) const LOCAL: &str = "a.test";
pub(super) const REMOTE: &str = "b.test";
/// The host in SRV records, for which no certificate of the remote domain is valid.
pub(super) const TARGET: &str = "host.test";
const CLIENT: SessionId = SessionId(1);

/// The CA, and certificates for the three names.
static KEYS: LazyLock<(Arc<Trust>, [Arc<CertifiedKey>; 3])> = LazyLock::new(|| {
    let pki = TestPki::new();
    let mut roots = RootCertStore::empty();
    roots.add(pki.read_der("ca")).expect("a CA");
    let keys = [LOCAL, REMOTE, TARGET].map(|name| {
        let dns = [name];
        pki.issue(
            name,
            &Leaf {
                dns: &dns,
                ..Leaf::default()
            },
        );
        let key = PrivateKeyDer::from_pem_file(pki.path(&format!("{name}.key"))).expect("a key");
        let certified = CertifiedKey::from_der(vec![pki.read_der(name)], key, &provider());
        Arc::new(certified.expect("they match"))
    });
    (Trust::new(roots, "", &[].into()), keys)
});

/// The TLS of a server whose certificate is valid for [`REMOTE`] or [`TARGET`].
pub(super) fn tls_for(name: &str) -> Arc<ServerConfig> {
    let key = Arc::clone(&KEYS.1[if name == REMOTE { 1 } else { 2 }]);
    let builder =
        ServerConfig::builder_with_provider(provider()).with_safe_default_protocol_versions();
    let builder = builder.expect("versions").with_no_client_auth();
    Arc::new(builder.with_cert_resolver(Arc::new(SingleCertAndKey::from(key))))
}

pub(super) fn dialback() -> DialbackSecret {
    DialbackSecret::new(b"secret")
}

/// A packer with these stanzas for the domain `to`.
pub(super) fn packed(text: &str, to: &str) -> StanzaPacker {
    let mut framer = Framer::for_server(framer::Limits::default());
    framer
        .buffer()
        .extend_from_slice((header(None, None, None) + text).as_bytes());
    framer.next_frame().expect("a header");
    let mut packer = StanzaPacker::default();
    while let Some(Frame::Element(element)) = framer.next_frame().expect("well-formed") {
        let stanza = Stanza::parse(&element, None, ns::SERVER, LOCAL).expect("valid");
        packer.push(&stanza.expect("a stanza"), to, None);
    }
    packer
}

#[derive(Debug)]
struct TestHost;

#[async_trait]
impl Host for TestHost {
    async fn credentials(&self, _: &str) -> Option<Credentials> {
        Some(Credentials {
            roots: Arc::clone(&KEYS.0),
            certificate: Arc::clone(&KEYS.1[0]),
            dialback: dialback(),
        })
    }

    fn complete(
        &self,
        _: &mut ReplyCompleter,
        _: (&Router, &Session),
        _: u64,
        item: &Deferred,
    ) -> Option<RoutedStanza> {
        Some(item.placeholder())
    }
}

pub(super) struct Member {
    pub(super) links: Arc<Links>,
    pub(super) stream_gate: watch::Sender<StreamGate>,
    /// The member neither hears the leader nor applies its entries, and its commands are lost.
    pub(super) is_isolated: AtomicBool,
}

pub(super) struct Cluster {
    pub(super) network: MockNetwork,
    pub(super) members: Arc<[Member; 3]>,
    pub(super) tasks: Vec<JoinHandle<()>>,
    /// The request that has bound the client.
    stream: u64,
}

impl Cluster {
    pub(super) async fn new() -> Self {
        let network = MockNetwork::default();
        let members = Arc::new([1, 2, 3].map(|node| Member::new(node, &network)));
        let index = Arc::new(AtomicU64::new(0));
        let start = Instant::now();
        for at in 0..3 {
            tokio::spawn(commit(Arc::clone(&members), at, Arc::clone(&index), start));
        }
        let run = |it: &Member| tokio::spawn(Arc::clone(&it.links).run());
        let tasks = members[..2].iter().map(run).collect();
        let mut cluster = Self {
            network,
            members,
            tasks,
            stream: 0,
        };
        cluster.propose(&Command::Configure {
            cluster: "c",
            domain: LOCAL,
            limits: Limits::default(),
            expected: 0,
        });
        for level in 1..=Level::NEWEST.0 {
            cluster.propose(&Command::Raise { to: Level(level) });
        }
        cluster.propose(&Command::PutUser {
            name: "ann",
            expected: 0,
            sealed: b"",
            max_users: 1,
        });
        cluster.stream = cluster.propose(&Command::BindResource {
            session: CLIENT,
            username: "ann",
            generation: 1,
            resource: "r",
            on_conflict: OnConflict::Replace,
            max: 1,
        });
        cluster
            .change(Change::Mode(LOCAL.to_owned(), Mode::Open))
            .await;
        cluster.network.world().return_path = Some(Arc::clone(&cluster.links().proposals));
        cluster
    }

    /// The links of the node that has the client.
    pub(super) fn links(&self) -> &Links {
        &self.members[2].links
    }

    pub(super) fn propose(&self, command: &Command<'_>) -> u64 {
        self.links().proposals.propose(command)
    }

    pub(super) async fn change(&self, change: Change) {
        let request = self.propose(&federation::Command(vec![change]).into());
        self.links().applied.wait_for(request).await;
    }

    /// The client sends messages with these ids.
    pub(super) async fn send(&self, ids: Range<usize>, body: &str) {
        self.send_as("chat", ids, body).await;
    }

    pub(super) async fn send_as(&self, kind: &str, ids: Range<usize>, body: &str) {
        let message = |id| {
            format!(
                "<message from='ann@{LOCAL}/r' to='bob@{REMOTE}' type='{kind}' id='{id}'><body>{body}</body></message>"
            )
        };
        let text: String = ids.map(message).collect();
        self.submit(&text, REMOTE).await;
    }

    /// The client sends these stanzas to the domain `to`.
    pub(super) async fn submit(&self, text: &str, to: &str) {
        let (command, raw) = packed(text, to).finish(CLIENT, self.stream);
        let request = self.links().proposals.push(command, raw);
        self.links().applied.wait_for(request).await;
    }

    pub(super) fn route<T>(&self, read: impl FnOnce(&Session) -> T) -> T {
        let router = self.links().applied.router();
        read(
            router
                .session(SessionId::of_route(LOCAL, REMOTE))
                .expect("a route"),
        )
    }

    /// The index of the member that serves the route.
    pub(super) fn server(&self) -> Option<usize> {
        self.route(|it| Some(it.attached?.node as usize - 1))
    }

    /// What the client has been sent.
    pub(super) fn bounces(&self) -> Vec<String> {
        let router = self.links().applied.router();
        let items = router.session(CLIENT).expect("bound").queue.after(0);
        items
            .map(|it| String::from_utf8_lossy(&it.stanza.bytes).into_owned())
            .collect()
    }

    /// The ids of the messages that the remote server has read.
    pub(super) fn received(&self) -> Vec<usize> {
        let world = self.network.world();
        let ids = world
            .messages
            .iter()
            .filter_map(|it| it.attribute("id")?.parse().ok());
        ids.collect()
    }

    /// Waits for a condition, and returns the simulated time that it took.
    pub(super) async fn until(&self, condition: impl Fn() -> bool) -> Duration {
        let start = Instant::now();
        while !condition() {
            assert!(
                start.elapsed().as_secs() < 900,
                "{:?}",
                self.route(|it| it.route().cloned())
            );
            sleep(Duration::from_millis(50).max(start.elapsed() / 100)).await;
        }
        start.elapsed()
    }

    pub(super) async fn drained(&self) -> Duration {
        self.until(|| self.route(|it| it.queue.is_empty())).await
    }
}

impl Member {
    fn new(node: u64, network: &MockNetwork) -> Self {
        let run = NodeRun { node, run: 1 };
        let stream_gate = watch::Sender::new(StreamGate::Open);
        let metrics = Metrics::new(&config::Limits::default(), &Clients::default());
        let links = Links {
            applied: Arc::new(AppliedState::new(run, Arc::new(metrics), Arc::default())),
            proposals: Arc::new(Proposals::new(run)),
            contact: Arc::new(LeaderContact::new(Duration::from_secs(2))),
            stream_gate: stream_gate.subscribe(),
            host: Arc::new(TestHost),
            network: Arc::new(network.clone()),
            capacity: watch::Sender::new(Capacity::of(usize::MAX)),
        };
        Self {
            links: Arc::new(links),
            stream_gate,
            is_isolated: AtomicBool::new(false),
        }
    }
}

/// Commits the commands of one member, and keeps its contact with the leader.
async fn commit(members: Arc<[Member; 3]>, at: usize, index: Arc<AtomicU64>, start: Instant) {
    let is_connected = |it: &&Member| !it.is_isolated.load(Ordering::Relaxed);
    let own = &members[at].links;
    while is_connected(&&members[at]) {
        own.contact.heard();
        if !own.contact.is_open() {
            own.contact.confirm(Instant::now());
        }
        let Some(chunk) = own.proposals.next_chunk(true) else {
            tokio::select! {
                () = own.proposals.changed() => {}
                () = sleep(Duration::from_secs(1)) => {}
            }
            continue;
        };
        let stamp = 1_000_000_000_000 + start.elapsed().as_millis() as u64;
        let mut batch = BatchBuilder::new(stamp, 64);
        batch.chunk(chunk.header, &chunk.pieces[1..]);
        let batch = batch.finish();
        let index = index.fetch_add(1, Ordering::Relaxed) + 1;
        for member in members.iter().filter(is_connected) {
            let seen = member.links.applied.apply([(index, Some(&batch))]);
            member.links.proposals.applied(seen.expect("readable"));
        }
    }
}
