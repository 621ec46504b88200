//! Moderation of microphones, cameras and screens. The server only keeps a list of who may unmute,
//! for each *medium*; the focus mutes the others.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::metadata::{self, START_MUTED};
use super::notice::notice;
use super::site::Service;
use super::state::{change_participant_state, check_budget, participant_state};
use super::{REFUSED, Request, Site, change, conference};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::modules::muc::{self, Role};
use crate::router::{Added, Effects, Router, SessionId};
use crate::stanza::RoutedStanza;

/// Enough for all media of 2000 participants.
const MAX_APPROVAL_BYTES: u64 = 512 << 10;
const MEDIA: [&str; 3] = ["audio", "video", "desktop"];

/// A medium that is moderated.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Moderation {
    /// The nick of who has switched it on.
    actor: String,
    /// Whether participants started muted before.
    start_muted: Option<bool>,
}

/// The fields of a notice. A client that finds lists in one reads nothing else.
#[derive(Default, Serialize)]
#[serde(rename_all = "camelCase")]
struct Fields<'a> {
    room: &'a str,
    media_type: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    enabled: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    actor: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    whitelists: Option<BTreeMap<&'a str, Vec<String>>>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    approved: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    removed: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    from: Option<String>,
}

/// One medium in one conference.
#[derive(Clone, Copy)]
struct Medium<'a> {
    site: &'a Site,
    room: BareJid<'a>,
    name: &'static str,
}

pub(super) fn command(cx: &mut Effects<'_>, request: &Request<'_>) -> Result<(), StanzaCondition> {
    let command = request.child("av_moderation")?;
    let seat = request.moderator_of_main_room(cx)?;
    let name = MEDIA
        .into_iter()
        .find(|it| command.value("mediaType").as_deref() == Some(it))
        .ok_or(REFUSED)?;
    let medium = Medium {
        site: request.site,
        room: seat.room()?,
        name,
    };
    if let Some(enable) = command.value("enable") {
        medium.switch(cx, enable == "true", &seat.nick);
        return Ok(());
    }
    let approved = command.value("jidToWhitelist");
    let approves = approved.is_some();
    let jid = approved
        .or_else(|| command.value("jidToBlacklist"))
        .ok_or(REFUSED)?;
    let is_occupant = |(room, nick): &(&str, &str)| {
        room.eq_ignore_ascii_case(medium.room.as_str())
            && muc::find_occupant(cx, medium.room, nick).is_some()
    };
    let (_, nick) = jid.split_once('/').filter(is_occupant).ok_or(REFUSED)?;
    let key = format!("{name}/{nick}");
    match (medium.is_on(cx), approves) {
        // The moderator only asks to unmute.
        (false, true) => {
            let from = Some(format!("{}/{}", medium.room, seat.nick));
            muc::send_to_one(
                cx,
                medium.room,
                nick,
                &medium.notice(Fields {
                    approved: true,
                    from,
                    ..Fields::default()
                }),
            );
            return Ok(());
        }
        (true, true) => {
            check_approvals(cx, medium.room)?;
            change(cx, medium.room, |it| it.approved.insert(&key, ()));
        }
        (_, false) => change(cx, medium.room, |it| it.approved.remove(&key))
            .flatten()
            .ok_or(REFUSED)?,
    }
    medium.send_lists(cx, !approves);
    if muc::find_occupant(cx, medium.room, nick).is_some_and(|it| it.role != Role::Moderator) {
        muc::send_to_one(
            cx,
            medium.room,
            nick,
            &medium.notice(Fields {
                approved: approves,
                removed: !approves,
                ..Fields::default()
            }),
        );
    }
    Ok(())
}

/// Tells a newcomer which media are moderated.
pub(super) fn greet(cx: &mut Effects<'_>, site: &Site, room: BareJid<'_>, nick: &str) {
    for name in MEDIA {
        if let Some(found) = conference(cx, room).and_then(|it| it.head.moderation.get(name)) {
            let stanza = Medium { site, room, name }.switched(true, &found.actor);
            muc::send_to_one(cx, room, nick, &stanza);
        }
    }
    if muc::find_occupant(cx, room, nick).is_some_and(|it| it.role == Role::Moderator) {
        approve_moderator(cx, site, room, nick);
    }
}

/// Adds an occupant to all lists if it has just become a moderator.
pub(super) fn follow_promotion(cx: &mut Effects<'_>, site: &Site, room: BareJid<'_>, nick: &str) {
    let session = muc::find_occupant(cx, room, nick).and_then(|it| it.session);
    if let Some(session) =
        session.filter(|id| participant_state(cx, *id).is_some_and(|it| it.is_promoted))
    {
        change_participant_state(cx, session, |it| it.is_promoted = false);
        approve_moderator(cx, site, room, nick);
    }
}

/// Removes an occupant from all lists of its conference if it has just lost the role of a
/// moderator, there or in a breakout room.
pub(super) fn follow_demotion(
    cx: &mut Effects<'_>,
    site: &Site,
    (main, room): (BareJid<'_>, BareJid<'_>),
    nick: &str,
) {
    let session = muc::find_occupant(cx, room, nick).and_then(|it| it.session);
    let is_demoted = |id: &SessionId| participant_state(cx, *id).is_some_and(|it| *it.is_demoted);
    let Some(session) = session.filter(is_demoted) else {
        return;
    };
    change_participant_state(cx, session, |it| it.is_demoted = Added::default());

    for name in MEDIA {
        let key = format!("{name}/{nick}");
        if change(cx, main, |it| it.approved.remove(&key))
            .flatten()
            .is_some()
        {
            let medium = Medium {
                site,
                room: main,
                name,
            };
            medium.send_lists(cx, true);
            let removal = medium.notice(Fields {
                removed: true,
                ..Fields::default()
            });
            muc::send_to_one(cx, main, nick, &removal);
        }
    }
}

/// Whether a room has space for one more approval. They outlast their occupants.
fn check_approvals(cx: &Effects<'_>, room: BareJid<'_>) -> Result<(), StanzaCondition> {
    match conference(cx, room).is_some_and(|it| it.approved.bytes() < MAX_APPROVAL_BYTES) {
        true => check_budget(cx, room, 0),
        false => Err(cx.exceeds("The conference has the maximum number of approvals")),
    }
}

fn approve_moderator(cx: &mut Effects<'_>, site: &Site, room: BareJid<'_>, nick: &str) {
    for medium in MEDIA.map(|name| Medium { site, room, name }) {
        if medium.is_on(cx) && check_approvals(cx, room).is_ok() {
            change(cx, room, |it| {
                it.approved.insert(&format!("{}/{nick}", medium.name), ())
            });
            medium.send_lists(cx, false);
        }
    }
}

impl Medium<'_> {
    fn is_on(self, router: &Router) -> bool {
        conference(router, self.room).is_some_and(|it| it.head.moderation.contains_key(self.name))
    }

    /// While a medium is moderated, newcomers start muted. Only they learn of that change of the
    /// metadata.
    fn switch(self, cx: &mut Effects<'_>, on: bool, actor: &str) {
        let Self { site, room, name } = self;
        let Some(found) = conference(cx, room).filter(|_| self.is_on(cx) != on) else {
            return;
        };
        let start_muted = metadata::member(cx, room, START_MUTED, name).map(|it| it == "true");
        let new = found
            .head
            .moderation
            .get(name)
            .map_or(Some(true), |it| it.start_muted);
        let policy = metadata::with_members(cx, room, START_MUTED, &[(name, new)]);
        let occupants = muc::find_room(cx, room)
            .into_iter()
            .flat_map(|it| it.occupants.iter());
        let moderators = occupants
            .filter(|(_, it)| on && it.role == Role::Moderator && !site.is_focus(&it.address))
            .map(|(nick, _)| nick.as_str());
        let nicks = moderators.chain(
            found
                .approved
                .below(format!("{name}/"))
                .map(|(nick, ())| nick),
        );
        let keys: Vec<String> = nicks.map(|nick| format!("{name}/{nick}")).collect();
        change(cx, room, |it| {
            it.metadata.insert(START_MUTED, policy);
            if on {
                it.head.moderation.insert(
                    name.to_owned(),
                    Moderation {
                        actor: actor.to_owned(),
                        start_muted,
                    },
                );
                keys.iter().for_each(|key| it.approved.insert(key, ()));
            } else {
                it.head.moderation.remove(name);
                keys.iter()
                    .for_each(|key| it.approved.remove(key).unwrap_or_default());
            }
        });
        muc::send_to_each(cx, room, &self.switched(on, actor), |_, _| true);
        if on {
            self.send_lists(cx, false);
        }
    }

    /// Sends the lists of all media to the moderators, among whom is the focus.
    fn send_lists(self, cx: &mut Effects<'_>, removed: bool) {
        let Some(found) = conference(cx, self.room) else {
            return;
        };
        let list = |name| {
            (
                name,
                found
                    .approved
                    .below(format!("{name}/"))
                    .map(|(nick, ())| format!("{}/{nick}", self.room))
                    .collect::<Vec<_>>(),
            )
        };
        let whitelists = Some(
            MEDIA
                .into_iter()
                .map(list)
                .filter(|(_, it)| !it.is_empty())
                .collect(),
        );
        let stanza = self.notice(Fields {
            whitelists,
            removed,
            ..Fields::default()
        });
        muc::send_to_each(cx, self.room, &stanza, |_, it| it.role == Role::Moderator);
    }

    fn switched(self, on: bool, actor: &str) -> RoutedStanza {
        self.notice(Fields {
            enabled: Some(on),
            actor: Some(format!("{}/{actor}", self.room)),
            ..Fields::default()
        })
    }

    fn notice(self, fields: Fields<'_>) -> RoutedStanza {
        notice(
            self.site,
            Service::Moderation,
            None,
            Fields {
                room: self.room.as_str(),
                media_type: self.name,
                ..fields
            },
        )
    }
}
