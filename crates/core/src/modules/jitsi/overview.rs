//! What administrators see of Jitsi.

use std::collections::{BTreeMap, BTreeSet};

use super::{Site, THIS, breakout};
use crate::jid::{BareJid, Jid};
use crate::module::Fact;
use crate::modules::muc::{self, Affiliation, Occupant};
use crate::router::Router;

/// The values in the presence of a videobridge that are shown.
const STATS: [&str; 3] = ["version", "region", "stress_level"];

/// A conference.
#[derive(Debug)]
pub struct Overview<'a> {
    /// The conference's room.
    pub room: BareJid<'a>,
    /// The conference's tenant, if it has one.
    pub tenant: Option<&'a str>,
    /// The id by which the focus and the videobridges know it.
    pub meeting_id: &'a str,
    /// Whether the conference has a lobby.
    pub has_lobby: bool,
    /// The number of its breakout rooms.
    pub breakout_rooms: usize,
    /// Who is in it, in its breakout rooms and in its lobby, without admins.
    pub members: Vec<Member<'a>>,
}

/// Somebody in a conference.
#[derive(Debug)]
pub struct Member<'a> {
    /// The nick.
    pub nick: &'a str,
    /// The occupant.
    pub occupant: &'a Occupant,
    /// Whether the member waits in the lobby.
    pub is_waiting: bool,
    /// The name of the breakout room in which it is.
    pub breakout_room: Option<&'a str>,
}

/// A videobridge in a room where it announces itself, a *brewery*.
#[derive(Debug)]
pub struct Brewer<'a> {
    /// The brewery.
    pub room: BareJid<'a>,
    /// The videobridge's nick in the brewery.
    pub nick: &'a str,
    /// Whether the videobridge has a stream.
    pub is_connected: bool,
    /// Whether the focus is in the brewery too.
    pub has_focus: bool,
    /// Some of what it reports.
    pub stats: BTreeMap<String, String>,
}

/// The installation, if there is one.
pub fn site(router: &Router) -> Option<&Site> {
    router.state(THIS).site.as_deref()
}

/// All conferences, in the order of their JIDs.
pub fn conferences<'a>(router: &'a Router, site: &'a Site) -> impl Iterator<Item = Overview<'a>> {
    let state = router.state(THIS);
    state
        .iter()
        .filter(|(room, _)| !state.parents.contains_key(room.as_str()))
        .map(move |(room, found)| {
            let inside = breakout::occupants(router, room)
                .filter(|(.., it)| !site.is_admin(router, &it.address));
            let inside = inside.map(|(room, nick, occupant)| Member {
                nick,
                occupant,
                is_waiting: false,
                breakout_room: found.breakouts.get(room.as_str()).map(String::as_str),
            });
            let lobby = found
                .head
                .lobby
                .as_ref()
                .and_then(|it| muc::find_room(router, it.entity()?));
            let waiting = lobby
                .into_iter()
                .flat_map(|it| it.occupants.iter())
                .filter(|(_, it)| {
                    muc::affiliation_of(router, room, it.address.bare_str()) < Affiliation::Member
                });
            let waiting = waiting.map(|(nick, occupant)| Member {
                nick,
                occupant,
                is_waiting: true,
                breakout_room: None,
            });
            Overview {
                room,
                tenant: site.tenant(router, room),
                meeting_id: &found.head.meeting_id,
                has_lobby: lobby.is_some(),
                breakout_rooms: found.breakouts.len(),
                members: inside.chain(waiting).collect(),
            }
        })
}

/// All videobridges that have announced themselves.
pub fn brewers<'a>(router: &'a Router, site: &'a Site) -> impl Iterator<Item = Brewer<'a>> {
    let sessions = router
        .user(&site.videobridge)
        .into_iter()
        .flat_map(|it| it.sessions.values())
        .filter_map(|id| router.session(*id));
    sessions.flat_map(move |session| {
        muc::places(router, &session.name)
            .filter(|(room, _)| room.domain() == site.breweries)
            .filter_map(move |(room, nick)| {
                let occupants = &muc::find_room(router, room)?.occupants;
                let lists = occupants
                    .get(nick)?
                    .presence
                    .children()
                    .filter(|it| it.name == "stats");
                let stats = lists.flat_map(|it| it.children()).filter_map(|it| {
                    Some((
                        it.value("name")?.into_owned(),
                        it.value("value")?.chars().take(64).collect(),
                    ))
                });
                let has_focus = occupants
                    .values()
                    .flat_map(Occupant::addresses)
                    .any(|it: &Jid| site.is_focus(it));
                Some(Brewer {
                    room,
                    nick,
                    is_connected: session.attached.is_some(),
                    has_focus,
                    stats: stats
                        .filter(|(name, _)| STATS.contains(&name.as_str()))
                        .collect(),
                })
            })
    })
}

/// Whether a room is a lobby, a brewery or a health check.
pub(in crate::modules) fn is_internal(router: &Router, room: BareJid<'_>) -> bool {
    router.holds(Fact::Conferences(room.domain()))
        && site(router).is_some_and(|it| !it.is_conference(router, room))
}

/// The bare JIDs of Jitsi's programs.
pub(in crate::modules) fn programs(router: &Router) -> BTreeSet<&str> {
    site(router)
        .into_iter()
        .flat_map(|it| it.accounts.iter().chain([&it.focus]))
        .map(String::as_str)
        .collect()
}
