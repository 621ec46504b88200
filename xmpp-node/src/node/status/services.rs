//! The status of domains, Jitsi and pending erasures.

use xmpp_core::modules::archive;
use xmpp_core::modules::erasure::{self, Period, Target};
use xmpp_core::modules::jitsi::{self, Brewer};
use xmpp_core::modules::store::Content;
use xmpp_core::router::Router;
use xmpp_node_api::admin::{
    DomainStatus, ErasureStatus, ErasureTarget, JitsiStatus, PendingErasure, Videobridge,
};
use xmpp_node_api::time::Timestamp;

use crate::node::Node;

/// The number of erasures that the status names.
const MAX_SHOWN_ERASURES: usize = 20;

impl Node {
    /// All domains, beginning with the first one.
    pub(crate) fn list_domains(&self) -> Vec<DomainStatus> {
        let shown = self.settings.tls.shown().in_force();
        let router = self.streams.applied.router();
        let all = self.streams.domains.all(&router);
        all.iter().map(|it| it.status(&router, &shown)).collect()
    }

    pub(crate) fn jitsi_status(&self) -> Option<JitsiStatus> {
        jitsi_status(&self.streams.applied.router())
    }

    pub(crate) fn erasure_status(&self) -> Option<ErasureStatus> {
        let router = self.streams.applied.router();
        let count = erasure::schedule(&router).count() as u64;
        (count > 0).then(|| ErasureStatus {
            count,
            next: pending(&router).take(MAX_SHOWN_ERASURES).collect(),
        })
    }
}

pub(crate) fn jitsi_status(router: &Router) -> Option<JitsiStatus> {
    let site = jitsi::site(router)?;
    let mut sessions = router
        .user(&site.focus)
        .into_iter()
        .flat_map(|it| it.sessions.values());
    let bridge = |it: Brewer<'_>| Videobridge {
        name: it.nick.to_owned(),
        brewery: it.room.to_string(),
        connected: it.is_connected,
        seen_by_focus: it.has_focus,
        stats: it.stats,
    };
    let options = jitsi::options(router);
    let chosen = [
        ("store_messages", options.store_messages),
        ("presence_identity", options.presence_identity),
    ];
    let chosen = chosen.into_iter().filter(|(_, value)| *value == Some(true));
    let mut status = JitsiStatus {
        domain: site.domain.clone(),
        focus: site.focus.clone(),
        focus_connected: sessions
            .any(|id| router.session(*id).is_some_and(|it| it.attached.is_some())),
        videobridge_user: site.videobridge.clone(),
        videobridges: jitsi::brewers(router, site).map(bridge).collect(),
        archives_chat: options.stores_messages(router.level()) && archive::settings(router).is_on,
        shows_claims: options.shows_claims(router.level()) && jitsi::rules::has_tokens(router),
        chosen: chosen.map(|(name, _)| name.to_owned()).collect(),
        ..JitsiStatus::default()
    };
    for conference in jitsi::conferences(router, site) {
        let waiting = conference.members.iter().filter(|it| it.is_waiting).count() as u64;
        status.conferences += 1;
        status.waiting += waiting;
        status.participants += conference.members.len() as u64 - waiting;
    }
    Some(status)
}

pub(crate) fn pending(router: &Router) -> impl Iterator<Item = PendingErasure> {
    let all = erasure::schedule(router).iter();
    all.map(|(target, Period { since, due })| PendingErasure {
        target: shown(router, target),
        since: Timestamp::from_unix_ms(since),
        due: Timestamp::from_unix_ms(due),
    })
}

pub(crate) fn shown(router: &Router, target: &Target) -> ErasureTarget {
    match target.clone() {
        Target::User(user) => {
            let name = user.entity().map_or(user.as_str(), |it| router.name_of(it));
            let name = name.to_owned();
            ErasureTarget::User { name }
        }
        Target::RoomService(domain) => ErasureTarget::RoomService { domain },
        Target::Domain(name) => ErasureTarget::Domain { name },
        Target::Retention(Content::Files, days) => ErasureTarget::Files { days },
        Target::Retention(_, days) => ErasureTarget::Archive { days },
        Target::RoomRetention(room, days) => {
            let name = room.to_string();
            ErasureTarget::RoomArchive { name, days }
        }
        Target::QueuedMessages => ErasureTarget::OfflineMessages {},
        Target::RoomFiles => ErasureTarget::RoomFiles {},
        Target::LeftFiles => ErasureTarget::LeftFiles {},
    }
}
