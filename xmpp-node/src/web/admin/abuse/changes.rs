//! The dialogs that delete a message, a file, or the rooms of a creator. The last two ask for their
//! object, then show it and ask again.

use axum::routing::get;
use bytesize::ByteSize;
use maud::{Markup, html};
use xmpp_node_api::admin::{Call, ErasureScope, MAX_ERASURE_TARGETS, Request, Secret, call};
use xmpp_web::page::{rows, when};

use super::{SECTION, find};
use crate::web::admin::form::{Form, Kind, invalid};
use crate::web::admin::parts::{count, done, text};
use crate::web::admin::{Admin, Dialog, Page, Routes};

pub(super) const REPORTS: [(&str, &str); 3] = [
    ("message", "The message was deleted."),
    ("file", "The file was deleted."),
    ("rooms", "The rooms were destroyed."),
];
/// The rooms that a dialog names.
const NAMED_ROOMS: usize = 20;

pub(super) fn routes() -> Routes {
    Routes::new()
        .route("/abuse/message", get(message).post(message))
        .route("/abuse/file", get(file).post(file))
        .route("/abuse/rooms", get(rooms).post(rooms))
}

async fn message(admin: Admin, mut form: Form) -> Page {
    let request = |form: &Form| {
        Ok(Request::DeleteMessage {
            owner: form.trimmed("owner"),
            id: form.trimmed("id"),
            for_everyone: false,
        })
    };
    if admin.submit(&mut form, request).await {
        return done(SECTION, "", "message");
    }
    let mut found = find(&admin, &form).await?.messages.into_iter();
    let message = found
        .find(|it| it.id == form.trimmed("id"))
        .ok_or_else(|| invalid("id", "the message was not found"))?;
    let fields = html! {
        (form.hidden("owner")) (form.hidden("id"))
        (rows([("Archive", text(form.get("owner"))), ("Time (UTC)", when(message.time)), ("From", text(&message.from)), ("Text", text(&message.text))]))
        p { "This cannot be undone. Copies in other archives and on devices are not deleted." }
    };
    dialog(
        &admin,
        &form,
        "Delete this message?",
        Some("Delete the message"),
        fields,
    )
}

async fn file(admin: Admin, mut form: Form) -> Page {
    let url = Secret::new(form.trimmed("url"));
    let is_confirmed = form.is_checked("confirmed");
    let found = if is_confirmed {
        answer(&admin, &mut form, call::DeleteFile { url }).await
    } else {
        answer(&admin, &mut form, call::ShowFile { url }).await
    };
    let Some(file) = found else {
        let field = form.field(
            Kind::Name,
            "url",
            "URL of the file",
            "",
            "The next page shows who uploaded the file.",
        );
        return dialog(&admin, &form, "Delete a file", None, field);
    };
    if is_confirmed {
        return done(SECTION, "", "file");
    }
    let fields = html! {
        (form.hidden("url"))
        (rows([("Name", text(&file.name)), ("Size", html! { (ByteSize(file.bytes)) }), ("Uploaded by", text(&file.owner))]))
        p { "This cannot be undone." }
    };
    dialog(
        &admin,
        &form,
        "Delete this file?",
        Some("Delete the file"),
        fields,
    )
}

async fn rooms(admin: Admin, mut form: Form) -> Page {
    let creator = form.trimmed("creator");
    let is_confirmed = form.is_checked("confirmed");
    let found = if is_confirmed {
        answer(&admin, &mut form, call::DestroyCreatedRooms { creator }).await
    } else {
        answer(&admin, &mut form, call::ListCreatedRooms { creator }).await
    };
    let Some(rooms) = found else {
        let field = form.field(
            Kind::Name,
            "creator",
            "Creator",
            "",
            "Enter the name as it appears under Top users. The next page lists the rooms.",
        );
        return dialog(&admin, &form, "Destroy rooms by creator", None, field);
    };
    if is_confirmed {
        return done(SECTION, "", "rooms");
    }
    let erased = match rooms.len() <= MAX_ERASURE_TARGETS {
        true => {
            admin
                .erased(ErasureScope {
                    targets: Vec::new(),
                    rooms: rooms.clone(),
                })
                .await?
        }
        false => html! { p { "This permanently erases the rooms and their archives." } },
    };
    let fields = html! {
        (form.hidden("creator"))
        p { (text(form.get("creator"))) " has created " (count(rooms.len() as u64, "room")) ":" }
        ul {
            @for room in rooms.iter().take(NAMED_ROOMS) { li { (text(room)) } }
            @if rooms.len() > NAMED_ROOMS { li { "and " (rooms.len() - NAMED_ROOMS) " more" } }
        }
        (erased)
    };
    dialog(
        &admin,
        &form,
        "Destroy these rooms?",
        Some("Destroy the rooms"),
        fields,
    )
}

/// The answer to the request of a form that was sent. If it has failed, the form has the fault.
async fn answer<C: Call>(admin: &Admin, form: &mut Form, request: C) -> Option<C::Response> {
    if !form.is_sent() {
        return None;
    }
    admin
        .request(request)
        .await
        .map_err(|error| form.fail(error))
        .ok()
}

/// With the label of a button that `confirms`, this is the last step.
fn dialog(
    admin: &Admin,
    form: &Form,
    heading: &str,
    confirms: Option<&str>,
    fields: Markup,
) -> Page {
    let fields = html! { @if confirms.is_some() { input type="hidden" name="confirmed" value="on"; } (fields) };
    let button = confirms.unwrap_or("Continue");
    let destroys = confirms.is_some();
    admin.dialog(
        form,
        Dialog {
            section: SECTION,
            heading,
            object: "",
            fields,
            button,
            destroys,
            back: SECTION,
        },
    )
}
