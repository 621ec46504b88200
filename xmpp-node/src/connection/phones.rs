//! Which clients get the default timeouts for phones: while chat is enabled, all but anonymous
//! users and those of Jitsi.

use std::sync::Once;
use std::time::Duration;

use tracing::warn;
use xmpp_base::runtime::managed;
use xmpp_core::jid::Jid;
use xmpp_core::modules::{archive, jitsi, password, pep, push, upload};
use xmpp_core::router::Router;
use xmpp_node_api::config::{ClientTiming, Clients, Timing};

/// Longer than the five minutes after which phones send their own pings, so that the server rarely
/// wakes them.
const IDLE_TIMEOUT: Duration = Duration::from_secs(600);

/// The timeouts of chat clients. Configured values apply to them too.
pub(crate) fn timing(clients: &Clients, timing: &Timing) -> ClientTiming {
    let mut clients = clients.clone();
    if timing.idle_timeout == Timing::default().idle_timeout {
        clients.idle_timeout.get_or_insert(IDLE_TIMEOUT);
    }
    clients.timing(timing)
}

/// Selects the default timeouts of a client.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ClientKind {
    Chat,
    Jitsi,
    /// jicofo and the videobridges.
    JitsiProgram,
    Other,
}

impl ClientKind {
    pub(super) fn of(router: &Router, name: &Jid) -> Self {
        let user = name.entity().and_then(|it| router.user(it.as_str()));
        if user.is_some_and(|it| !it.is_temporary()) && is_chat_domain(router, name.domain()) {
            Self::Chat
        } else if jitsi::site(router).is_some_and(|it| resumes(it, name.bare_str())) {
            Self::JitsiProgram
        } else if is_jitsi_domain(router, name.domain()) {
            Self::Jitsi
        } else {
            Self::Other
        }
    }
}

/// Whether this is the bare JID of jibri or jigasi, whose sessions must end with their connections.
///
/// jibri stops its recording when its connection closes, and jicofo starts another jibri only if
/// the first one leaves. jigasi never asks for XEP-0198. The recorder and the transcriber, at the
/// hidden domain, are participants.
pub(super) fn cannot_use_resumption(router: &Router, address: &str) -> bool {
    jitsi::site(router).is_some_and(|site| {
        site.accounts.iter().any(|it| it == address)
            && !resumes(site, address)
            && address.rsplit('@').next() != Some(&site.hidden)
    })
}

fn resumes(site: &jitsi::Site, address: &str) -> bool {
    site.focus == address || site.videobridge == address
}

/// Reports, once per process, that this node's configuration has kept a phone from sleeping.
pub(super) fn warn_of_configured_timeout(seconds: u32) {
    static WARNING: Once = Once::new();
    WARNING.call_once(|| {
        warn!(
            seconds,
            "phones with push leave their rooms after the configured resumption timeout; {}",
            managed::either(
                "remove detach_timeout and detach_timeout_max from node.toml, or run `xmpp chat \
                 push-timeout 72h` (`0s` keeps this behaviour)",
                "remove spec.clients.detachTimeoutSeconds and spec.limits.detachTimeoutSeconds, or \
                 set spec.chat.pushTimeoutSeconds to 259200 (0 keeps this behaviour)"
            )
        );
    });
}

pub(super) fn is_chat_domain(router: &Router, domain: &str) -> bool {
    let is_chat_on = archive::settings(router).is_on
        || pep::is_on(router)
        || push::is_on(router)
        || password::is_on(router)
        || upload::uploads(router).settings().is_some();
    is_chat_on && !is_jitsi_domain(router, domain)
}

fn is_jitsi_domain(router: &Router, domain: &str) -> bool {
    jitsi::site(router).is_some_and(|site| {
        let programs = site.accounts.iter().chain([&site.focus, &site.videobridge]);
        let mut domains = programs.filter_map(|it| it.rsplit('@').next());
        site.domain == domain
            || site.hidden == domain
            || site.guests.as_deref() == Some(domain)
            || domains.any(|it| it == domain)
    })
}
