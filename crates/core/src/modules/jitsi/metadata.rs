//! The metadata of a room: one JSON object, whose keys moderators set. All occupants get all of it
//! after each change, the focus too.
//!
//! Bound: [`MAX_METADATA_BYTES`] for a room.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::value::RawValue;

use super::notice::{json, notice, raw};
use super::site::Service;
use super::state::check_budget;
use super::{REFUSED, Request, Site, change, conference, permissions};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::modules::muc::{self, Role};
use crate::router::{Effects, Router};

const MAX_METADATA_BYTES: u64 = 64 << 10;
const TOO_LARGE: &str = "The metadata of a conference is limited to 64 KiB";
pub(super) const START_MUTED: &str = "startMuted";
/// The keys that only the server sets. The focus acts on some of them.
const RESERVED: [&str; 14] = [
    "allownersEnabled",
    "asyncTranscription",
    "audioTranslationAvailable",
    "audioTranslationRequests",
    "conferencePresetsServiceEnabled",
    "dialinEnabled",
    "lobbyEnabled",
    "moderators",
    "participants",
    "participantsSoftLimit",
    "services",
    "transcriberType",
    "transcription",
    "visitorsEnabled",
];

type Object<'a> = BTreeMap<String, &'a RawValue>;

#[derive(Deserialize)]
struct Assignment<'a> {
    key: String,
    #[serde(borrow)]
    data: &'a RawValue,
}

pub(super) fn command(cx: &mut Effects<'_>, request: &Request<'_>) -> Result<(), StanzaCondition> {
    let command = request.child("room_metadata")?;
    let seat = request.moderator(cx, Some(&command.value("room").ok_or(REFUSED)?))?;
    let text = command.text();
    let room = seat.room()?;
    if text.len() as u64 > MAX_METADATA_BYTES {
        return Err(cx.exceeds(TOO_LARGE));
    }
    let Assignment { key, data } = serde_json::from_str(&text).map_err(|_| REFUSED)?;
    if data.get() == "null" || RESERVED.contains(&key.as_str()) {
        return Err(REFUSED);
    }
    // The focus starts a transcription by this value.
    let transcribes = key == "recording"
        && serde_json::from_str::<serde_json::Value>(data.get())
            .map_or(true, |it| it["isTranscribingEnabled"] == true);
    if transcribes && permissions::allows(cx, request.sender, "transcription") == Some(false) {
        return Err(REFUSED);
    }
    let all = &conference(cx, room).ok_or(REFUSED)?.metadata;
    let more = (key.len() + data.get().len())
        .saturating_sub(all.get(&key).map_or(0, |old| key.len() + old.len())) as u64;
    if more > 0 {
        check_budget(cx, room, more)?;
    }
    if more > 0 && all.bytes() + more > MAX_METADATA_BYTES {
        return Err(cx.exceeds(TOO_LARGE));
    }
    set(cx, request.site, room, &key, data.get());
    Ok(())
}

/// Sets a key to a value in JSON, and tells everybody if that is a change.
pub(super) fn set(cx: &mut Effects<'_>, site: &Site, room: BareJid<'_>, key: &str, value: &str) {
    if conference(cx, room).is_some_and(|it| it.metadata.get(key).is_none_or(|old| old != value)) {
        change(cx, room, |it| it.metadata.insert(key, value.to_owned()));
        send(cx, site, room, None);
    }
}

/// Sends the metadata to the occupant of this nick, or to all.
pub(super) fn send(cx: &mut Effects<'_>, site: &Site, room: BareJid<'_>, nick: Option<&str>) {
    let all = conference(cx, room)
        .into_iter()
        .flat_map(|it| it.metadata.iter());
    let object: BTreeMap<&String, Option<&RawValue>> =
        all.map(|(key, value)| (key, raw(value))).collect();
    let stanza = notice(
        site,
        Service::Metadata,
        Some(room.as_str()),
        BTreeMap::from([("metadata", object)]),
    );
    match nick {
        Some(nick) => muc::send_to_one(cx, room, nick, &stanza),
        None => muc::send_to_each(cx, room, &stanza, |_, _| true),
    }
}

/// The JSON of a member of the object that a key has.
pub(super) fn member(router: &Router, room: BareJid<'_>, key: &str, name: &str) -> Option<String> {
    Some(object(router, room, key).get(name)?.get().to_owned())
}

/// The JSON of the object that a key has, after some of its members were set to a boolean, or
/// removed.
pub(super) fn with_members(
    router: &Router,
    room: BareJid<'_>,
    key: &str,
    members: &[(&str, Option<bool>)],
) -> String {
    let mut object = object(router, room, key);
    for (name, value) in members {
        object.remove(*name);
        object.extend(value.map(|it| {
            (
                (*name).to_owned(),
                if it { RawValue::TRUE } else { RawValue::FALSE },
            )
        }));
    }
    json(&object)
}

/// Takes the policy that an older client of a moderator writes into its presence.
pub(super) fn follow_presence(cx: &mut Effects<'_>, site: &Site, room: BareJid<'_>, nick: &str) {
    let moderator = muc::find_occupant(cx, room, nick).filter(|it| it.role == Role::Moderator);
    let policy = moderator.and_then(|it| {
        it.presence
            .children()
            .find(|it| it.is("startmuted", "http://jitsi.org/jitmeet/start-muted"))
    });
    if let Some(members) = policy.map(|it| {
        ["audio", "video"].map(|name| (name, Some(it.value(name).as_deref() == Some("true"))))
    }) {
        let value = with_members(cx, room, START_MUTED, &members);
        set(cx, site, room, START_MUTED, &value);
    }
}

fn object<'a>(router: &'a Router, room: BareJid<'_>, key: &str) -> Object<'a> {
    conference(router, room)
        .and_then(|it| serde_json::from_str(it.metadata.get(key)?).ok())
        .unwrap_or_default()
}
