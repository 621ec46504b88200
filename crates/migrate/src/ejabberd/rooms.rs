//! A room as ejabberd stores it: a list of options, among which are its affiliations and its
//! subject.

use xmpp_node_api::admin::transfer::{RecordData, RoomData};
use xmpp_node_api::admin::{AffiliationName, RoleName, RoomSettings, Secret};

use super::jid;
use crate::erlang::Term;
use crate::piece::{self, Collector};
use crate::{Error, Remark};

const MUTED: &str = "muted users who can speak again, because rooms do not store roles: ban them, or make the room moderated and \
     remove their membership";
const GRANTED: &str = "users who lose voice or the moderator role, because rooms do not store roles: make them members or admins";

/// The options that are taken, and those that mean nothing to people.
const KNOWN: [&str; 26] = [
    "affiliations",
    "allow_change_subj",
    "allow_private_messages",
    "allow_user_invites",
    "allowpm",
    "anonymous",
    "description",
    "hibernation_time",
    "logging",
    "mam",
    "max_users",
    "members_by_default",
    "members_only",
    "moderated",
    "password",
    "password_protected",
    "persistent",
    "presence_broadcast",
    "public",
    "roles",
    "salt",
    "subject",
    "subject_author",
    "title",
    "vcard",
    "vcard_xupdate",
];
/// The usual values of other options. All that are not listed are usually empty or false.
const USUAL: [(&str, &str); 8] = [
    ("allow_private_messages_from_visitors", "anyone"),
    ("allow_query_users", "true"),
    ("allow_visitor_nickchange", "true"),
    ("allow_visitor_status", "true"),
    ("allow_voice_requests", "true"),
    ("lang", "en"),
    ("public_list", "true"),
    ("voice_request_min_interval", "1800"),
];

pub(super) fn read(owner: &str, options: &Term, out: &mut Collector) -> Result<(), Error> {
    let subject = options.get("subject");
    let author = options.get("subject_author");
    let mut room = RoomData {
        settings: settings(options)?,
        // Later releases have a text for each language, and the address beside the nick.
        subject: subject
            .items()
            .first()
            .map_or(subject, |it| it.at(2))
            .lossy(),
        subject_by: author.items().first().unwrap_or(author).lossy(),
        ..RoomData::default()
    };
    for entry in options.get("affiliations").items() {
        let jid = jid(entry.at(0))?;
        let name = entry.at(1).items().first().unwrap_or_else(|| entry.at(1));
        let reason = entry.at(1).at(1).lossy();
        if name.is("outcast") && !reason.is_empty() {
            let reasons = room.ban_reasons.get_or_insert_default();
            reasons.insert(jid.clone(), reason);
        }
        room.affiliations
            .extend(piece::affiliation(name.text()?).map(|it| (jid, it)));
    }
    report_roles(owner, options, &room, out)?;
    for option in options.items() {
        let name = option.at(0).text()?;
        let value = option.at(1);
        let is_usual = match USUAL.iter().find(|it| it.0 == name) {
            _ if KNOWN.contains(&name) => true,
            Some((_, usual)) => [*usual, ""].contains(&value.lossy().as_str()),
            None => {
                value.items().is_empty() && matches!(&*value.lossy(), "" | "false" | "undefined")
            }
        };
        if !is_usual {
            out.leave_out(Remark::RoomSetting(name), owner);
        }
    }
    out.data(owner, RecordData::Room(room.into()))?;
    match options.get("vcard").text()? {
        "" => Ok(()),
        card => out.data(owner, RecordData::Vcard(card.to_owned())),
    }
}

/// A moderated room of ejabberd remembers the roles that moderators have given. Here a role follows
/// from the affiliation at each join.
fn report_roles(
    owner: &str,
    options: &Term,
    room: &RoomData,
    out: &mut Collector,
) -> Result<(), Error> {
    if options.get("moderated").is("false") {
        return Ok(());
    }
    for entry in options.get("roles").items() {
        let user = jid(entry.at(0))?;
        let affiliations = [&*user, piece::domain_of(&user)].map(|it| room.affiliations.get(it));
        let here = match affiliations[0].or(affiliations[1]) {
            Some(AffiliationName::Outcast) => continue,
            Some(AffiliationName::Owner | AffiliationName::Admin) => "moderator",
            Some(AffiliationName::Member) => "participant",
            _ if room.settings.members_only == Some(true) => continue,
            _ if room.settings.moderated == Some(true) => "visitor",
            _ => "participant",
        };
        let what = match (entry.at(1).text()?, here) {
            ("visitor", "participant" | "moderator") => MUTED,
            ("participant", "visitor") | ("moderator", "visitor" | "participant") => GRANTED,
            _ => continue,
        };
        let name = [&*user, owner]
            .map(|it| out.renames.applied(it))
            .join(" in ");
        out.differ(what, owner, &name);
    }
    Ok(())
}

fn settings(options: &Term) -> Result<RoomSettings, Error> {
    let flag = |key| {
        options
            .get(key)
            .text()
            .ok()
            .and_then(|it| it.parse::<bool>().ok())
    };
    let roles: Vec<_> = options
        .get("presence_broadcast")
        .texts()?
        .iter()
        .filter_map(|it| piece::role(it))
        .collect();
    let private_messages = match options.get("allowpm").text()? {
        _ if flag("allow_private_messages") == Some(false) => Some(RoleName::None),
        name => piece::role(name.trim_end_matches('s')),
    };
    Ok(RoomSettings {
        title: Some(options.get("title").lossy()),
        description: Some(options.get("description").lossy()),
        password: Some(Secret::new(if flag("password_protected") == Some(true) {
            options.get("password").text()?.to_owned()
        } else {
            String::new()
        })),
        max_occupants: options
            .get("max_users")
            .number()
            .map(|it| it.clamp(1, 1000) as u32),
        persistent: Some(true),
        public: flag("public"),
        members_only: flag("members_only"),
        // By default, a room of ejabberd is moderated but lets everybody speak.
        moderated: flag("moderated").map(|it| {
            it && (flag("members_by_default") == Some(false) || flag("members_only") == Some(true))
        }),
        non_anonymous: flag("anonymous").map(|it| !it),
        change_subject: flag("allow_change_subj"),
        allow_invites: flag("allow_user_invites"),
        logged: flag("logging"),
        archived: flag("mam").filter(|is_on| !is_on),
        private_messages,
        broadcast_presence: Some(roles).filter(|it| !it.is_empty()),
        ..RoomSettings::default()
    })
}
