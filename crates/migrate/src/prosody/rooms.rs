//! A room as Prosody stores it: its settings in `_data`, and its affiliations beside that.

use xmpp_node_api::admin::transfer::{RecordData, RoomData};
use xmpp_node_api::admin::{AffiliationName, RoleName, RoomSettings, Secret};

use crate::lua::Value;
use crate::piece::{self, Collector};
use crate::{Error, Remark};

/// The settings that are taken, and those that mean nothing to people.
const KNOWN: [&str; 21] = [
    "allow_member_invites",
    "allow_pm",
    "archiving",
    "changesubject",
    "description",
    "hidden",
    "locked",
    "logging",
    "meetingId",
    "members_only",
    "moderated",
    "name",
    "occupant_id_salt",
    "password",
    "persistent",
    "presence_broadcast",
    "subject",
    "subject_from",
    "subject_time",
    "title",
    "whois",
];

pub(super) fn read(owner: &str, stored: &Value, out: &mut Collector) -> Result<(), Error> {
    let data = stored.get("_data");
    if !data.get("persistent").is_true() || data.get("destroyed").is_true() {
        out.leave_out(Remark::TemporaryRoom, owner);
        return Ok(());
    }
    let mut room = RoomData {
        settings: settings(data)?,
        subject: data.get("subject").lossy(),
        subject_by: data
            .get("subject_from")
            .lossy()
            .split_once('/')
            .unwrap_or_default()
            .1
            .to_owned(),
        ..RoomData::default()
    };
    for (jid, affiliation) in [stored.fields()?, stored.get("_affiliations").fields()?].concat() {
        room.affiliations
            .extend(piece::affiliation(affiliation.text()?).map(|it| (jid.to_owned(), it)));
    }
    for (jid, about) in stored.get("_affiliation_data").fields()? {
        for (key, value) in about.fields()? {
            match key {
                "reserved_nickname" => drop(room.nicks.insert(jid.to_owned(), value.lossy())),
                "reason" if room.affiliations.get(jid) == Some(&AffiliationName::Outcast) => {
                    let reasons = room.ban_reasons.get_or_insert_default();
                    reasons.insert(jid.to_owned(), value.lossy());
                }
                _ => out.leave_out(Remark::MemberAttribute(key), owner),
            }
        }
    }
    for (key, value) in data.fields()? {
        let is_usual = match key {
            "language" => matches!(value.bytes(), b"" | b"en"),
            _ => KNOWN.contains(&key) || !value.is_true(),
        };
        if !is_usual {
            out.leave_out(Remark::RoomSetting(key), owner);
        }
    }
    out.data(owner, RecordData::Room(room.into()))
}

fn settings(data: &Value) -> Result<RoomSettings, Error> {
    let flag = |key| Some(data.get(key).is_true());
    let shown = data.get("presence_broadcast");
    let roles = shown
        .fields()?
        .into_iter()
        .filter(|it| it.1.is_true())
        .filter_map(|it| piece::role(it.0));
    // Without the key, Prosody's default applies, which is to archive.
    let is_unarchived = data
        .fields()?
        .iter()
        .any(|it| it.0 == "archiving" && !it.1.is_true());
    Ok(RoomSettings {
        title: Some(data.get("name").lossy()),
        description: Some(data.get("description").lossy()),
        password: Some(Secret::new(data.get("password").text()?.to_owned())),
        max_occupants: None,
        persistent: Some(true),
        public: Some(!data.get("hidden").is_true()),
        members_only: flag("members_only"),
        moderated: flag("moderated"),
        non_anonymous: Some(data.get("whois").bytes() == b"anyone"),
        change_subject: flag("changesubject"),
        allow_invites: flag("allow_member_invites"),
        logged: flag("logging"),
        archived: is_unarchived.then_some(false),
        private_messages: piece::role(data.get("allow_pm").text()?),
        broadcast_presence: shown
            .is_true()
            .then(|| roles.filter(|it| *it != RoleName::None).collect()),
        ..RoomSettings::default()
    })
}
