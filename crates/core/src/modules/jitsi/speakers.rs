//! Speaker statistics: how long each participant was the dominant speaker, and its last facial
//! expressions. Clients count for themselves, so only a newcomer is told.
//!
//! Bounds: entries outlive their occupants, and have [`MAX_STATISTICS_BYTES`] in a room. Beyond
//! that, only the times of known speakers grow.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::notice::notice;
use super::site::Service;
use super::state::{Conference, check_space, display_name};
use super::{REFUSED, Request, Site, change, conference};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::modules::muc::{self, Occupant};
use crate::router::Effects;

const MAX_STATISTICS_BYTES: u64 = 256 << 10;
const MAX_EXPRESSIONS: usize = 20;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Speaker {
    display_name: String,
    /// The time as the dominant speaker, in milliseconds.
    total_dominant_speaker_time: u64,
    face_landmarks: Vec<Expression>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Expression {
    face_expression: String,
    timestamp: u64,
    duration: u64,
}

pub(super) fn command(cx: &mut Effects<'_>, request: &Request<'_>) -> Result<(), StanzaCondition> {
    let command = request
        .child("speakerstats")
        .or_else(|_| request.child("faceLandmarks"))?;
    let seat = request.seat(cx, Some(&command.value("room").ok_or(REFUSED)?))?;
    let room = seat.room()?;
    let now = cx.now();
    let found = conference(cx, room)
        .filter(|_| request.site.is_person(cx, request.from))
        .ok_or(REFUSED)?;
    let has_space = found.speakers.bytes() < MAX_STATISTICS_BYTES && check_space(cx, room).is_ok();
    if command.name == "speakerstats" {
        let speaks = command.value("silence").as_deref() != Some("true")
            && (has_space || found.speakers.contains_key(&seat.nick));
        change(cx, room, |it| {
            stop_clock(it, now);
            if speaks {
                edit(it, &seat.nick, |_| ());
                it.head.speaking = Some((seat.nick.clone(), now));
            }
        });
        return Ok(());
    }
    // Clients write fractions of milliseconds.
    let number = |name| command.value(name)?.split('.').next()?.parse().ok();
    let face = command
        .value("faceExpression")
        .filter(|it| has_space && it.len() <= 32);
    let (face, (timestamp, duration)) = face
        .zip(number("timestamp").zip(number("duration")))
        .ok_or(REFUSED)?;
    change(cx, room, |it| {
        edit(it, &seat.nick, |speaker| {
            let all = &mut speaker.face_landmarks;
            all.push(Expression {
                face_expression: face.into_owned(),
                timestamp,
                duration,
            });
            all.drain(..all.len().saturating_sub(MAX_EXPRESSIONS));
        });
    });
    Ok(())
}

/// Stops the clock of an occupant that has left, and keeps its name.
pub(super) fn left(cx: &mut Effects<'_>, room: BareJid<'_>, nick: &str, occupant: &Occupant) {
    if conference(cx, room).is_some_and(|it| it.speakers.contains_key(nick)) {
        let now = cx.now();
        change(cx, room, |it| {
            if it
                .head
                .speaking
                .as_ref()
                .is_some_and(|(speaker, _)| speaker == nick)
            {
                stop_clock(it, now);
            }
            edit(it, nick, |speaker| {
                speaker.display_name = display_name(occupant).unwrap_or_default()
            });
        });
    }
}

pub(super) fn greet(cx: &mut Effects<'_>, site: &Site, room: BareJid<'_>, nick: &str) {
    let Some(found) = conference(cx, room).filter(|it| !it.speakers.is_empty()) else {
        return;
    };
    let mut users: BTreeMap<String, Speaker> = (*found.speakers).clone();
    if let Some((nick, since)) = &found.head.speaking
        && let Some(speaker) = users.get_mut(nick)
    {
        speaker.total_dominant_speaker_time += cx.now().saturating_sub(*since);
    }
    let stanza = notice(
        site,
        Service::Speakers,
        None,
        BTreeMap::from([("users", users)]),
    );
    muc::send_to_one(cx, room, nick, &stanza);
}

fn stop_clock(conference: &mut Conference, now: u64) {
    if let Some((nick, since)) = conference.head.speaking.take() {
        edit(conference, &nick, |it| {
            it.total_dominant_speaker_time += now.saturating_sub(since)
        });
    }
}

fn edit(conference: &mut Conference, nick: &str, change: impl FnOnce(&mut Speaker)) {
    let mut speaker = conference.speakers.remove(nick).unwrap_or_default();
    change(&mut speaker);
    conference.speakers.insert(nick, speaker);
}
