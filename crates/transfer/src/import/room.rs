//! Checks and converts a room of an import.

use xmpp_core::jid::Jid;
use xmpp_core::modules::muc;
use xmpp_core::modules::transfer::{Part, RoomData};
use xmpp_core::router::{Level, Router};
use xmpp_node_api::admin::{AffiliationName, RoomSettings, Secret, transfer as api};
use xmpp_node_api::wire_text::import as reasons;

use super::{Omissions, xml};
use crate::rooms;

/// The longest password, in bytes.
const MAX_TEXT_BYTES: usize = 1023;

pub(super) fn convert(
    given: &api::RoomData,
    defaults: &muc::RoomSettings,
    omissions: &mut Omissions<'_>,
) -> Result<RoomData, String> {
    check(&given.settings)?;
    let nick = |text: &str| Some(Jid::resourcepart(text).ok()?.into_owned());
    let mut room = RoomData {
        settings: muc::RoomSettings {
            persistent: true,
            ..rooms::changed(defaults.clone(), &given.settings)
        },
        subject: given.subject.clone(),
        subject_by: nick(&given.subject_by).unwrap_or_default(),
        ..RoomData::default()
    };
    for (jid, affiliation) in &given.affiliations {
        let jid = omissions.address(jid, "an affiliation");
        room.affiliations
            .extend(jid.map(|it| (it.bare_str().to_owned(), rooms::affiliation(*affiliation))));
    }
    for (jid, text) in &given.nicks {
        match (omissions.parse)(jid)
            .ok()
            .filter(|it| room.affiliations.get(it.bare_str()) >= Some(&muc::Affiliation::Member))
            .zip(nick(text))
        {
            Some((jid, nick)) => drop(room.nicks.insert(jid.bare_str().to_owned(), nick)),
            None => omissions.note(None, reasons::NICKNAME_SKIPPED.to_owned()),
        }
    }
    Ok(room)
}

/// The archive switch, if it is off, and the reasons of the bans.
pub(super) fn extras(
    given: &api::RoomData,
    level: Level,
    omissions: &mut Omissions<'_>,
) -> muc::RoomExtras {
    let reasons = given.ban_reasons.iter().flatten().filter(|(jid, reason)| {
        !reason.is_empty() && given.affiliations.get(*jid) == Some(&AffiliationName::Outcast)
    });
    let reasons = reasons.filter_map(|(jid, it)| {
        Some((
            (omissions.parse)(jid).ok()?.bare_str().to_owned(),
            it.clone(),
        ))
    });
    let extras = muc::RoomExtras {
        archived: given.settings.archived.filter(|is_on| !is_on),
        ban_reasons: reasons.collect(),
    };

    if level < Level::ROOM_ARCHIVE_SWITCH && extras != muc::RoomExtras::default() {
        let reason = reasons::ROOM_EXTRAS_SKIPPED;
        omissions.note(None, reason.to_owned());
        return muc::RoomExtras::default();
    }
    extras
}

/// The switches that the source names, unless they need no command.
pub(super) fn switches(
    router: &Router,
    room: &Jid,
    given: &api::RoomData,
    omissions: &mut Omissions<'_>,
) -> Option<Part> {
    let here = router.room(room.as_str());
    let mut switches = rooms::switches(&given.settings, router.level());
    switches.retain(|switch, is_on| {
        let (feature, needed) = (switch.info().feature, switch.level());
        if router.level() < needed {
            omissions.note(None, format!("{feature} require cluster level {needed}"));
            return false;
        }
        *is_on || here.is_some_and(|it| it.is_on(*switch))
    });
    Part::of_switches(switches, here.is_none())
}

/// Owners may use all characters of XML, also the control characters that admin requests refuse.
/// `repair` has checked the other texts.
fn check(settings: &RoomSettings) -> Result<(), String> {
    let mut rest = settings.clone();
    (rest.title, rest.description) = (None, None);
    let password = rest.password.take();
    if password
        .as_ref()
        .map(Secret::expose)
        .is_some_and(|it| it.len() > MAX_TEXT_BYTES || xml::text(it).is_err())
    {
        return Err(format!(
            "settings.password: must have at most {MAX_TEXT_BYTES} bytes, and only characters that XML allows"
        ));
    }
    rest.validation_error()
        .map_or(Ok(()), |error| Err(error.to_string()))
}
