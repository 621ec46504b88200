//! Jitsi's conferences and videobridges, for the status and the admin API.

use xmpp_core::modules::jitsi::{self, Brewer, Features, Member, Overview};
use xmpp_core::modules::muc::Role;
use xmpp_core::router::Router;
use xmpp_node_api::admin::{
    Conference, JitsiDetails, JitsiFeatures, JitsiStatus, Participant, Videobridge,
};
use xmpp_node_api::time::Timestamp;

use crate::node::Node;

impl Node {
    /// How Jitsi is doing, if it is set up.
    pub(crate) fn jitsi_status(&self) -> Option<JitsiStatus> {
        status(&self.streams.applied.router())
    }

    pub(crate) fn jitsi_details(&self) -> JitsiDetails {
        let router = self.streams.applied.router();
        let Some(site) = jitsi::site(&router) else {
            return JitsiDetails::default();
        };
        JitsiDetails {
            status: status(&router),
            features: convert!(site.features, Features => JitsiFeatures),
            conferences: jitsi::conferences(&router, site)
                .map(|it| conference(&router, &it))
                .collect(),
        }
    }
}

fn status(router: &Router) -> Option<JitsiStatus> {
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
    let mut status = JitsiStatus {
        domain: site.domain.clone(),
        focus: site.focus.clone(),
        focus_connected: sessions
            .any(|id| router.session(*id).is_some_and(|it| it.attached.is_some())),
        videobridge_user: site.videobridge.clone(),
        videobridges: jitsi::brewers(router, site).map(bridge).collect(),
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

fn conference(router: &Router, it: &Overview<'_>) -> Conference {
    let participant = |it: &Member<'_>| Participant {
        id: it.nick.to_owned(),
        name: it
            .occupant
            .display_name()
            .unwrap_or_default()
            .chars()
            .take(100)
            .collect(),
        jid: it.occupant.address.to_string(),
        moderator: it.occupant.role == Role::Moderator,
        waiting: it.is_waiting,
        breakout_room: it.breakout_room.map(str::to_owned),
    };
    Conference {
        jid: it.room.to_string(),
        name: it.tenant.map_or_else(
            || it.room.local().to_owned(),
            |tenant| format!("{tenant}/{}", it.room.local()),
        ),
        meeting_id: it.meeting_id.to_owned(),
        created: Timestamp::from_unix_ms(
            router.room(it.room.as_str()).map_or(0, |room| room.created),
        ),
        lobby: it.has_lobby,
        breakout_rooms: it.breakout_rooms as u64,
        participants: it.members.iter().map(participant).collect(),
    }
}
