//! Jitsi's conferences and videobridges, for the admin API.

use xmpp_core::modules::jitsi::{self, Member, Overview};
use xmpp_core::modules::muc::Role;
use xmpp_core::router::Router;
use xmpp_node_api::admin::{Conference, JitsiDetails, Participant};
use xmpp_node_api::time::Timestamp;

use crate::admin::audit::abridged;
use crate::node::status::services::jitsi_status;

pub(crate) fn jitsi_details(router: &Router) -> JitsiDetails {
    let Some(site) = jitsi::site(router) else {
        return JitsiDetails::default();
    };
    JitsiDetails {
        status: jitsi_status(router),
        features: super::features::in_force(router, site),
        conferences: jitsi::conferences(router, site)
            .map(|it| conference(router, &it))
            .collect(),
        keeps_archives: !jitsi::options(router).own_domains.contains(&site.domain)
            && super::has_users(router, &site.domain),
    }
}

fn conference(router: &Router, it: &Overview<'_>) -> Conference {
    let participant = |it: &Member<'_>| Participant {
        id: it.nick.to_owned(),
        name: abridged(&it.occupant.display_name().unwrap_or_default(), 100),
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
