//! The dialogs that create, change and destroy a room.

use axum::routing::get;
use maud::html;
use xmpp_node_api::admin::{
    AffiliationName, Affiliations, ErasureScope, ErasureSize, ErasureTarget, Request, Room,
    RoomSettings,
};

use super::{SECTION, room, settings};
use crate::admin_pages::admin::form::{Form, Kind, invalid};
use crate::admin_pages::admin::parts::{about, amounts, count};
use crate::admin_pages::admin::{Admin, Dialog, Page, Routes};

const AFFILIATIONS: [(&str, &str); 5] = [
    ("member", "Member: can enter, whatever their groups"),
    ("admin", "Admin: can also ban users"),
    ("owner", "Owner: has full control"),
    ("outcast", "Outcast: banned"),
    ("none", "None, or only through a group"),
];

pub(super) fn routes() -> Routes {
    Routes::new()
        .route("/rooms/add", get(create).post(create))
        .route("/room/settings", get(configure).post(configure))
        .route("/room/affiliation", get(affiliate).post(affiliate))
        .route("/room/retention", get(retain).post(retain))
        .route("/room/clear", get(clear).post(clear))
        .route("/room/destroy", get(destroy).post(destroy))
}

async fn create(admin: Admin, mut form: Form) -> Page {
    let name = form.trimmed("name");
    let domains = admin.domains().await?;
    let request = |form: &Form| {
        let is_private = form.is_checked("private");
        let is_members_only = form.is_checked("settings.members_only");
        let is_open = form.is_checked("open");
        if is_open && (is_private || is_members_only) {
            return Err(invalid(
                "open",
                "cannot be combined with Private or Members-only",
            ));
        }

        let settings = RoomSettings {
            title: form.given("settings.title"),
            members_only: (is_members_only || is_open).then_some(is_members_only),
            ..RoomSettings::default()
        };
        let owner = form
            .given("affiliations")
            .map(|_| form.address("affiliations", &domains));
        let owner = owner.transpose()?.map(|it| (it, AffiliationName::Owner));
        Ok(Request::CreateRoom {
            name: name.clone(),
            settings: if is_private {
                settings.private()
            } else {
                settings
            },
            affiliations: owner.into_iter().collect(),
            bookmark: is_private.then_some(true),
        })
    };
    if admin.submit(&mut form, request).await? {
        return admin.done(&form, &about("/room", &name), "The room was created.");
    }
    let fields = html! {
        (form.field(Kind::Name, "name", "Name or address", "If you enter a name without a \
             domain, such as board, the room is created in the default room service."))
        (form.field(Kind::Text, "settings.title", "Title", ""))
        (form.field(Kind::Name, "affiliations", "Owner", "A user's name or address. Without an owner, only administrators can change the room."))
        (form.field(Kind::Checkbox, "private", "Private", "Only members can find and enter the room, \
             and it appears in their apps. Apps can encrypt its messages."))
        (form.checkbox("settings.members_only", "Members-only", false))
        (form.field(Kind::Checkbox, "open", "Open", "Everybody can enter, whoever its members are. \
             Without a choice, the room is open until it gets a member or a group."))
    };
    admin.dialog(
        &form,
        Dialog::new(SECTION, "Create a room", "Create the room"),
        fields,
    )
}

async fn configure(admin: Admin, mut form: Form) -> Page {
    let details = room(&admin, &mut form).await?;
    // The node refuses this for an empty room. The request of a read-only account must reach the
    // admin API, which refuses and logs it.
    let ends = form.switched("settings.persistent") == Some(false)
        && details.room.persistent
        && details.room.occupants > 0
        && admin.may_change();
    let request = |form: &Form| {
        let settings = settings::change(form, &details.settings)?;
        if ends && !form.is_checked("confirm") {
            return Err(invalid(
                "confirm",
                "must be selected, because a temporary room is destroyed as soon as it is empty",
            ));
        }
        Ok(Request::SetRoom {
            name: details.room.jid.clone(),
            settings,
            affiliations: Affiliations::new(),
            bookmark: form.switched("bookmark"),
        })
    };
    if admin.submit(&mut form, request).await? {
        let page = about("/room", &details.room.jid);
        return admin.done(&form, &page, "The settings were saved.");
    }
    let fields = html! {
        (settings::fields(&form, &details))
        @if ends {
            @if let Some(amounts) = amounts(&admin.measure(&ErasureScope::room(&details.room.jid)).await?) {
                p { "This permanently erases " strong { (amounts) } "." }
            }
            (form.checkbox("confirm", "Erase the room and its archive when it is empty", false))
        }
    };
    let dialog = dialog(&details.room, "Change settings", "Save");
    admin.dialog(&form, dialog, fields)
}

async fn affiliate(admin: Admin, mut form: Form) -> Page {
    let details = room(&admin, &mut form).await?;
    let room = &details.room;
    let domains = admin.domains().await?;
    let listed = details
        .affiliations
        .iter()
        .find(|it| it.jid == form.get("affiliations"));
    let present = match listed {
        Some(it) if it.by_group => "none",
        Some(it) => &it.affiliation,
        None => "",
    };

    let request = |form: &Form| {
        // The removal of a user ends the affiliation, and somebody else may have the name by now.
        let was_listed =
            form.edited("affiliations").is_none() && !form.shown("affiliation").is_empty();
        if was_listed && listed.is_none() {
            let text = "has lost the affiliation after you had opened this form";
            return Err(invalid("affiliations", text)
                .with_fix("check who has the name, and then add an affiliation"));
        }

        let address = form.address("affiliations", &domains)?;
        let affiliation = serde_json::from_value(form.get("affiliation").into())
            .map_err(|_| invalid("affiliation", "must be one of the listed values"))?;
        let is_edited =
            form.edited("affiliations").is_some() || form.edited("affiliation").is_some();
        Ok(Request::SetRoom {
            name: room.jid.clone(),
            settings: RoomSettings::default(),
            affiliations: is_edited
                .then_some((address, affiliation))
                .into_iter()
                .collect(),
            bookmark: None,
        })
    };
    if admin.submit(&mut form, request).await? {
        let address = form.address("affiliations", &domains)?;
        let report = format!("The affiliation of {address} was saved.");
        return admin.done(&form, &about("/room", &room.jid), &report);
    }

    let fields = html! {
        (form.address_field("affiliations", "Address", "A user's name or address."))
        (form.setting(Kind::Choice(&AFFILIATIONS), "affiliation", "Affiliation", present, "An occupant who loses access is removed from the room immediately."))
    };
    admin.dialog(&form, dialog(room, "Set an affiliation", "Save"), fields)
}

async fn retain(admin: Admin, mut form: Form) -> Page {
    let details = room(&admin, &mut form).await?;
    let name = &details.room.jid;
    let days = match form.edited("days").filter(|_| form.is_sent()) {
        Some(_) => form.number("days"),
        None => Ok(details.archive_days),
    };
    let request = days.map(|days| Request::SetRoomRetention {
        name: name.clone(),
        days,
    });
    if let Ok(
        valid @ Request::SetRoomRetention {
            days: Some(days), ..
        },
    ) = &request
        && valid.validation_error().is_none()
    {
        let (name, days) = (name.clone(), *days);
        let target = ErasureTarget::RoomArchive { name, days };
        admin.announce(&mut form, target.into()).await?;
    }
    let request = |_: &Form| request;
    if admin.submit(&mut form, request).await? {
        return admin.done(&form, &about("/room", name), "The retention was saved.");
    }

    let present = details.archive_days.map(|it| it.to_string());
    let hint = "Older messages are erased, with the files that no other message names. If there are \
         any, you first see their amount. If this is empty, only the cluster's retention applies.";
    let fields = form.setting(
        Kind::Number,
        "days",
        "Days",
        &present.unwrap_or_default(),
        hint,
    );
    let dialog = dialog(&details.room, "Set the retention", "Save").destructive();
    admin.dialog(&form, dialog, fields)
}

async fn clear(admin: Admin, mut form: Form) -> Page {
    let room = room(&admin, &mut form).await?.room;
    let name = room.jid.clone();
    let scope = ErasureScope::room(&name);
    let size = admin.measure(&scope).await?;
    form.set_erasure(&scope, ErasureSize { rooms: 0, ..size });
    if admin
        .confirm(&mut form, Request::ClearRoom { name })
        .await?
    {
        return admin.done(&form, &about("/room", &room.jid), "The room was cleared.");
    }

    let fields = html! { p { "This erases all messages of the room, and the files that no other message names. Its members and settings stay. This cannot be undone." } };
    let dialog = dialog(&room, "Clear this room?", "Erase the messages").destructive();
    admin.dialog(&form, dialog, fields)
}

async fn destroy(admin: Admin, mut form: Form) -> Page {
    let room = room(&admin, &mut form).await?.room;
    let name = room.jid.clone();
    admin.announce(&mut form, ErasureScope::room(&name)).await?;
    if admin
        .confirm(&mut form, Request::DestroyRoom { name })
        .await?
    {
        return admin.done(&form, SECTION, "The room was destroyed.");
    }
    let fields = html! { p { "This removes " (count(room.occupants, "occupant")) " and erases the room's settings, affiliations and archive, and the files that no other message names. This cannot be undone." } };
    let dialog = dialog(&room, "Destroy this room?", "Destroy the room").destructive();
    admin.dialog(&form, dialog, fields)
}

fn dialog<'a>(room: &'a Room, heading: &'a str, button: &'a str) -> Dialog<'a> {
    Dialog::new(SECTION, heading, button).about(&room.jid, about("/room", &room.jid))
}
