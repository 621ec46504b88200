//! Certificates from a public CA by ACME (RFC 8555), with HTTP-01 challenges.
//!
//! Each name has its own certificate, order and back-off, so a name that fails neither delays nor
//! endangers another. While ACME is enabled, every member answers challenges (`port`), and the
//! leader follows `plan` for each name (`orders`). The state is in [`xmpp_core::modules::acme`],
//! from which [`crate::auth::domains`] takes the certificates for each handshake.

mod ca;
mod check;
mod orders;
mod plan;
mod port;
mod status;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tokio_util::task::AbortOnDropHandle;
use xmpp_base::runtime::ticks;
use xmpp_core::modules::{acme, erasure, federation, invitations, jitsi, pubsub, upload};
use xmpp_core::router::Router;
use xmpp_doctor::records::https_host;

pub(crate) use self::ca::new_account_key;
pub(crate) use self::port::PortErrors;
use super::Node;
use crate::auth::domains::Domains;
use crate::gate;

/// The minimum interval between checks for changed settings.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// A task that runs as long as its key stays the same.
type Kept<K> = Option<(K, AbortOnDropHandle<()>)>;

impl Node {
    /// Starts and stops the port and the orders. It rests while the log does not grow.
    pub(crate) async fn follow_acme(self: Arc<Self>) {
        let mut applied = self.streams.applied.index();
        let mut leadership = self.consensus.leadership();
        let mut listening = None;
        let mut ordering = None;
        loop {
            let enabled = {
                let router = self.streams.applied.router();
                let state = acme::state(&router);
                let settings = &state.settings;
                let is_on = settings.enabled && gate::pass(&router).is_ok();
                is_on.then_some((settings.port, state.generation))
            };
            let now = *leadership.borrow_and_update();
            let leads = now.leader == Some(self.consensus.local.id);
            keep(&mut listening, enabled.map(|it| it.0), |port| {
                port::serve(Arc::clone(&self), port)
            });
            let key = enabled.filter(|_| leads).map(|it| (it.1, now.term));
            keep(&mut ordering, key, |_| orders::run(Arc::clone(&self)));
            ticks::next(CHECK_INTERVAL).await;
            // The senders live as long as the node.
            tokio::select! {
                _ = applied.changed() => {}
                _ = leadership.changed() => {}
            }
        }
    }

    /// The names that need a certificate.
    fn acme_names(&self, router: &Router) -> BTreeSet<String> {
        let mut names = candidates(router, &self.streams.domains);
        names.retain(|it| !acme::state(router).settings.exclude.contains(it));
        names
    }
}

/// The names that need a certificate unless they are excluded. Guests connect through the public
/// host name, and Jitsi's programs trust the cluster's CA.
pub(crate) fn candidates(router: &Router, domains: &Domains) -> BTreeSet<String> {
    let domains = chat_domains(router, domains);
    let services = router.room_services().map(|it| &it.domain);
    let services = services.filter(|it| !erasure::is_suspended(router, it));
    let bridges = federation::settings(router).bridges.iter();
    let bridges = bridges.filter(|it| federation::policy(router, it).is_some());
    // Only other servers connect to this name, so a closed service needs no DNS record.
    let opened = federation::settings(router).services.iter();
    let pubsub = opened.filter(|it| pubsub::serves(router, it));
    let served = domains
        .iter()
        .chain(services)
        .chain(pubsub)
        .chain(bridges)
        .filter(|it| !is_of_jitsi(router, it));
    served.cloned().chain(public_hosts(router)).collect()
}

/// The domains at which people log in with apps.
pub(super) fn chat_domains(router: &Router, domains: &Domains) -> BTreeSet<String> {
    let all = domains.all(router).into_iter();
    all.filter(|it| it.settings.passwords || it.directory.is_some())
        .map(|it| it.settings.name.clone())
        .filter(|it| !is_of_jitsi(router, it))
        .collect()
}

/// Whether this node reaches the CA; `None` if ACME is disabled.
pub(super) async fn reaches_ca(node: &Node) -> Option<bool> {
    let settings = acme::state(&node.streams.applied.router()).settings.clone();
    let pass = gate::pass(&node.streams.applied.router()).ok()?;
    let ca = settings
        .enabled
        .then(|| ca::Ca::new(pass, &settings, Vec::new()))?;
    Some(ca.is_reachable().await)
}

/// Whether this node passes the test that precedes an order; `None` if the name needs no test.
pub(super) async fn passes_check(node: &Node, name: &str) -> Option<bool> {
    let cluster = {
        let router = node.streams.applied.router();
        let settings = &acme::state(&router).settings;
        let is_tested = settings.enabled && !settings.skip_check;
        (is_tested && node.acme_names(&router).contains(name))
            .then(|| router.cluster().to_owned())?
    };
    let pass = gate::pass(&node.streams.applied.router()).ok()?;
    Some(check::reaches(pass, name, &cluster).await.is_ok())
}

fn keep<K: Copy + PartialEq, F: Future<Output = ()> + Send + 'static>(
    kept: &mut Kept<K>,
    key: Option<K>,
    task: impl FnOnce(K) -> F,
) {
    if kept.as_ref().map(|it| it.0) != key {
        *kept = key.map(|key| (key, AbortOnDropHandle::new(tokio::spawn(task(key)))));
    }
}

fn is_of_jitsi(router: &Router, name: &str) -> bool {
    jitsi::site(router).is_some_and(|site| {
        let below = name.strip_suffix(&site.domain);
        let of_focus = site.focus.split_once('@').is_some_and(|it| it.1 == name);
        below.is_some_and(|it| it.is_empty() || it.ends_with('.'))
            || of_focus
            || [&site.hidden, &site.conferences, &site.breweries]
                .iter()
                .any(|it| *it == name)
    })
}

/// The hosts in the URLs for files and for invitations.
fn public_hosts(router: &Router) -> impl Iterator<Item = String> {
    let for_files = upload::uploads(router).settings().map(|it| it.url.as_str());
    let urls = [for_files, invitations::table(router).url.as_deref()];
    let hosts = urls.into_iter().flatten().filter_map(https_host);
    hosts.map(|(host, _)| host)
}
