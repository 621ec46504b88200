//! The list of the files that participants share. The files themselves are at another service.
//!
//! Bounds: [`MAX_FILES`] in a room, each described in [`MAX_FILE_METADATA_BYTES`].

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::value::RawValue;

use super::notice::{json, notice, raw};
use super::site::Service;
use super::state::{check_space, display_name};
use super::{REFUSED, Request, Site, change, conference, permissions};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::modules::muc::{self, Affiliation};
use crate::router::Effects;

const MAX_FILES: usize = 256;
const MAX_FILE_METADATA_BYTES: usize = 2048;

#[derive(Serialize)]
#[serde(
    tag = "event",
    rename_all = "lowercase",
    rename_all_fields = "camelCase"
)]
enum Change<'a> {
    Add {
        file: Option<&'a RawValue>,
    },
    Remove {
        file_id: &'a str,
    },
    List {
        files: BTreeMap<&'a String, Option<&'a RawValue>>,
    },
}

pub(super) fn command(cx: &mut Effects<'_>, request: &Request<'_>) -> Result<(), StanzaCondition> {
    let command = request.child("file-sharing")?;
    let seat = request.seat(cx, None)?;
    let site = request.site;
    let room = seat.room()?;
    let is_owner = muc::affiliation_of(cx, room, request.from.bare_str()) == Affiliation::Owner;
    if !permissions::allows(cx, request.sender, "file-upload").unwrap_or(is_owner) {
        return Err(StanzaCondition::Forbidden);
    }
    let stanza = match (command.value("type").as_deref(), command.value("fileId")) {
        (Some("add"), _) => {
            let text = Some(command.text())
                .filter(|it| it.len() <= MAX_FILE_METADATA_BYTES)
                .ok_or(REFUSED)?;
            let name = seat.occupant(cx).and_then(display_name);
            let known = [
                ("authorParticipantId", seat.nick.as_str()),
                ("authorParticipantJid", request.from.as_str()),
                (
                    "authorParticipantName",
                    name.as_deref().unwrap_or("anonymous"),
                ),
                ("conferenceFullName", room.as_str()),
            ];
            let known = known.map(|(key, value)| (key, json(&value)));
            let mut file: BTreeMap<String, &RawValue> =
                serde_json::from_str(&text).map_err(|_| REFUSED)?;
            file.extend(
                known
                    .iter()
                    .filter_map(|(key, value)| Some(((*key).to_owned(), raw(value)?))),
            );
            let id: String = file
                .get("fileId")
                .and_then(|it| serde_json::from_str(it.get()).ok())
                .ok_or(REFUSED)?;
            check_space(cx, room)?;
            if conference(cx, room)
                .is_none_or(|it| it.files.len() >= MAX_FILES && !it.files.contains_key(&id))
            {
                return Err(cx.exceeds("The conference has the maximum number of files"));
            }
            let file = json(&file);
            change(cx, room, |it| it.files.insert(&id, file.clone()));
            notice(site, Service::Files, None, Change::Add { file: raw(&file) })
        }
        (Some("remove"), Some(id)) => {
            change(cx, room, |it| it.files.remove(&id))
                .flatten()
                .ok_or(REFUSED)?;
            notice(site, Service::Files, None, Change::Remove { file_id: &id })
        }
        _ => return Err(REFUSED),
    };
    muc::send_to_each(cx, room, &stanza, |nick, it| {
        nick != seat.nick && !site.is_focus(&it.address)
    });
    Ok(())
}

pub(super) fn greet(cx: &mut Effects<'_>, site: &Site, room: BareJid<'_>, nick: &str) {
    if let Some(found) = conference(cx, room).filter(|it| !it.files.is_empty()) {
        let files = found
            .files
            .iter()
            .map(|(id, file)| (id, raw(file)))
            .collect();
        let stanza = notice(site, Service::Files, None, Change::List { files });
        muc::send_to_one(cx, room, nick, &stanza);
    }
}
