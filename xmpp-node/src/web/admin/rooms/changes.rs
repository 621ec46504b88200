//! The dialogs that create, change and destroy a room.

use axum::routing::get;
use maud::{Markup, html};
use xmpp_node_api::admin::{
    AffiliationName, Affiliations, ErasureScope, Request, Room, RoomSettings,
};

use super::{SECTION, room, settings};
use crate::web::admin::form::{Form, Kind, invalid};
use crate::web::admin::parts::{about, count, done};
use crate::web::admin::{Admin, Dialog, Page, Routes};

pub(super) const REPORTS: [(&str, &str); 5] = [
    ("retention", "The retention was saved."),
    (
        "cleared",
        "The messages were erased. Their files follow in the background.",
    ),
    ("created", "The room was created."),
    ("settings", "The settings were saved."),
    ("affiliation", "The affiliation was saved."),
];

const AFFILIATIONS: [(&str, &str); 5] = [
    ("member", "Member: can enter a members-only room"),
    ("admin", "Admin: can also ban users"),
    ("owner", "Owner: has full control"),
    ("outcast", "Outcast: banned"),
    ("none", "None"),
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
    let request = |form: &Form| {
        let given = |name| Some(form.trimmed(name)).filter(|it| !it.is_empty());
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
            title: given("settings.title"),
            members_only: (is_members_only || is_open).then_some(is_members_only),
            ..RoomSettings::default()
        };
        let owner = given("affiliations").map(|it| (it, AffiliationName::Owner));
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
    if admin.submit(&mut form, request).await {
        return done("/room", &name, "created");
    }
    let fields = html! {
        (form.field(Kind::Name, "name", "Name or address", "", "If you enter a name without a \
             domain, such as board, the room is created in the default room service."))
        (form.field(Kind::Text, "settings.title", "Title", "", ""))
        (form.field(Kind::Name, "affiliations", "Owner", "", "The address of a user. Without an owner, only administrators can change the room."))
        (form.field(Kind::Checkbox, "private", "Private", "", "Only members can find and enter the room, \
             and it appears in their apps. Apps can encrypt its messages."))
        (form.checkbox("settings.members_only", "Members-only", false))
        (form.field(Kind::Checkbox, "open", "Open", "", "Everybody can enter, whoever its members are. \
             Without a choice, the room is open until it gets a member or a group."))
    };
    admin.dialog(
        &form,
        Dialog {
            section: SECTION,
            heading: "Create a room",
            object: "",
            fields,
            button: "Create the room",
            destroys: false,
            back: SECTION,
        },
    )
}

async fn configure(admin: Admin, mut form: Form) -> Page {
    let details = room(&admin, &form).await?;
    // The request of a read-only account must reach the admin API, which refuses and logs it.
    let ends = form.is_sent()
        && admin.may_change()
        && details.room.persistent
        && settings::change(&form).is_ok_and(|it| it.persistent == Some(false));
    let request = |form: &Form| {
        let settings = settings::change(form)?;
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
            bookmark: settings::bookmark(form),
        })
    };
    if admin.submit(&mut form, request).await {
        return match ends && details.room.occupants == 0 {
            true => done(SECTION, "", "destroyed"),
            false => done("/room", &details.room.jid, "settings"),
        };
    }
    let fields = html! {
        (settings::fields(&form, &details))
        @if ends {
            (admin.erased(ErasureScope::room(&details.room.jid)).await?)
            (form.checkbox("confirm", "Erase the room and its archive when it is empty", false))
        }
    };
    dialog(
        &admin,
        &form,
        &details.room,
        ("Change settings", "Save", false),
        fields,
    )
}

async fn affiliate(admin: Admin, mut form: Form) -> Page {
    let room = room(&admin, &form).await?.room;
    let request = |form: &Form| {
        let affiliation = serde_json::from_value(form.get("affiliation").into())
            .map_err(|_| invalid("affiliation", "must be one of the listed values"))?;
        let affiliations = [(form.trimmed("affiliations"), affiliation)].into();
        Ok(Request::SetRoom {
            name: room.jid.clone(),
            settings: RoomSettings::default(),
            affiliations,
            bookmark: None,
        })
    };
    if admin.submit(&mut form, request).await {
        return done("/room", &room.jid, "affiliation");
    }
    let fields = html! {
        (form.field(Kind::Name, "affiliations", "Address", form.get("affiliations"), "A user's address, or a domain."))
        (form.field(Kind::Choice(&AFFILIATIONS), "affiliation", "Affiliation", form.get("affiliation"), "An occupant who loses access is removed from the room immediately."))
    };
    dialog(
        &admin,
        &form,
        &room,
        ("Set an affiliation", "Save", false),
        fields,
    )
}

async fn retain(admin: Admin, mut form: Form) -> Page {
    let details = room(&admin, &form).await?;
    let name = &details.room.jid;
    let request = |form: &Form| {
        let days = Some(form.trimmed("days")).filter(|it| !it.is_empty());
        let days = days.map(|it| it.parse()).transpose();
        Ok(Request::SetRoomRetention {
            name: name.clone(),
            days: days.map_err(|_| invalid("days", "must be a whole number"))?,
        })
    };
    if admin.submit(&mut form, request).await {
        return done("/room", name, "retention");
    }

    let present = details.archive_days.map(|it| it.to_string());
    let hint = "Older messages and their files are erased at once. This cannot be undone. If it is \
         empty, only the cluster's retention applies.";
    let fields = form.field(
        Kind::Number,
        "days",
        "Days",
        &present.unwrap_or_default(),
        hint,
    );
    let texts = ("Set the retention", "Save and erase", true);
    dialog(&admin, &form, &details.room, texts, fields)
}

async fn clear(admin: Admin, mut form: Form) -> Page {
    let room = room(&admin, &form).await?.room;
    let name = room.jid.clone();
    if admin
        .submit(&mut form, |_| Ok(Request::ClearRoom { name }))
        .await
    {
        return done("/room", &room.jid, "cleared");
    }

    let fields = html! { p { "This erases all messages of the room, and the files that they have shared and no other room links to. Its members and settings stay. This cannot be undone." } };
    let texts = ("Clear this room?", "Erase the messages", true);
    dialog(&admin, &form, &room, texts, fields)
}

async fn destroy(admin: Admin, mut form: Form) -> Page {
    let room = room(&admin, &form).await?.room;
    if admin
        .submit(&mut form, |_| {
            Ok(Request::DestroyRoom {
                name: room.jid.clone(),
            })
        })
        .await
    {
        return done(SECTION, "", "destroyed");
    }
    let erased = admin.erased(ErasureScope::room(&room.jid)).await?;
    let fields = html! { p { "This removes " (count(room.occupants, "occupant")) " and erases the room's settings, affiliations, archive and files. This cannot be undone." } (erased) };
    dialog(
        &admin,
        &form,
        &room,
        ("Destroy this room?", "Destroy the room", true),
        fields,
    )
}

fn dialog(
    admin: &Admin,
    form: &Form,
    room: &Room,
    (heading, button, destroys): (&str, &str, bool),
    fields: Markup,
) -> Page {
    let fields = html! { (form.hidden("name")) (fields) };
    let back = &about("/room", &room.jid);
    admin.dialog(
        form,
        Dialog {
            section: SECTION,
            heading,
            object: &room.jid,
            fields,
            button,
            destroys,
            back,
        },
    )
}
