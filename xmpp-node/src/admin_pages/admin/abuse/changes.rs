//! The dialogs that delete a message, a file, or the rooms of a creator. The last two ask for their
//! object, then show it and ask again.

use axum::routing::get;
use bytesize::ByteSize;
use maud::html;
use xmpp_admin_pages::page::{rows, when};
use xmpp_node_api::admin::{
    AdminError, ErasedMessage, ErasureScope, MAX_ERASURE_TARGETS, Request, Secret, call,
};

use super::{SECTION, files, find};
use crate::admin_pages::admin::form::{Form, Kind, WHOLE_DOMAIN, invalid};
use crate::admin_pages::admin::parts::{count, text};
use crate::admin_pages::admin::{Admin, Dialog, Page, Routes};

/// The most rooms that a dialog names.
const MAX_NAMED_ITEMS: usize = 20;

pub(super) fn routes() -> Routes {
    Routes::new()
        .route("/abuse/message", get(message).post(message))
        .route("/abuse/file", get(file).post(file))
        .route("/abuse/rooms", get(rooms).post(rooms))
}

async fn message(admin: Admin, mut form: Form) -> Page {
    let scope = ErasureScope {
        message: Some(ErasedMessage {
            owner: form.trimmed("owner"),
            id: form.trimmed("id"),
            for_everyone: form.is_checked("for_everyone"),
        }),
        ..ErasureScope::default()
    };
    admin.announce(&mut form, scope).await?;
    let request = |form: &Form| {
        Ok(Request::DeleteMessage {
            owner: form.trimmed("owner"),
            id: form.trimmed("id"),
            for_everyone: form.is_checked("for_everyone"),
        })
    };
    if admin.submit(&mut form, request).await? {
        return admin.done(&form, SECTION, "The message was deleted.");
    }

    let mut found = find(&admin, &form).await?.messages.into_iter();
    let message = found
        .find(|it| it.id == form.trimmed("id"))
        .ok_or_else(|| invalid("id", "the message was not found"))?;

    let fields = html! {
        (form.hidden("owner")) (form.hidden("id"))
        (rows([("Archive", text(form.get("owner"))), ("Time (UTC)", when(message.time)), ("From", text(&message.from)), ("Text", text(&message.text))]))
        @if !message.files.is_empty() {
            p { "The message names these files. Each is deleted too, unless another message still names it:" }
            (files(&message))
        }
        p { "Other versions of an edited message go too, with their files. This cannot be undone." }
        (form.field(Kind::Checkbox, "for_everyone", "Delete for everyone", "Tells apps to remove the message. In a direct chat, it also deletes the other party's copy."))
    };
    let dialog = Dialog::new(SECTION, "Delete this message?", "Delete the message");
    admin.dialog(&form, dialog.destructive(), fields)
}

async fn file(admin: Admin, mut form: Form) -> Page {
    let url = Secret::new(form.trimmed("url"));
    let request = |_: &Form| Ok(call::DeleteFile { url: url.clone() });
    if form.is_checked("confirmed")
        && let Some(file) = admin.answer(&mut form, request).await?
    {
        let report = format!("The file was deleted. Erased: {}.", ByteSize(file.bytes));
        return admin.done(&form, SECTION, &report);
    }

    let Some(file) = admin
        .answer(&mut form, |_| Ok(call::ShowFile { url }))
        .await?
    else {
        let hint = "The next page shows who uploaded the file.";
        let field = form.field(Kind::Name, "url", "URL of the file", hint);
        return admin.dialog(
            &form,
            Dialog::new(SECTION, "Delete a file", "Continue"),
            field,
        );
    };
    let fields = html! {
        (form.hidden("url")) input type="hidden" name="confirmed" value="on";
        (rows([("Name", text(&file.name)), ("Size", html! { (ByteSize(file.bytes)) }), ("Uploaded by", text(&file.owner))]))
        p { "This cannot be undone." }
    };
    let dialog = Dialog::new(SECTION, "Delete this file?", "Delete the file");
    admin.dialog(&form, dialog.destructive(), fields)
}

/// The creator that a form names, and the rooms of that creator.
async fn created(admin: &Admin, form: &Form) -> Result<(String, Vec<String>), AdminError> {
    let creator = form.address("creator", &admin.domains().await?)?;
    let request = call::ListCreatedRooms {
        creator: creator.clone(),
    };
    Ok((creator, admin.request(request).await?))
}

async fn rooms(admin: Admin, mut form: Form) -> Page {
    let found = match form.is_sent() {
        true => Some(created(&admin, &form).await),
        false => None,
    };
    let Some((creator, rooms)) = found.and_then(|it| it.map_err(|error| form.fail(error)).ok())
    else {
        let hint = "A user's name or address. The next page lists the rooms. Bridges and \"guests\" count as whole domains.";
        let field = form.address_field("creator", "Creator", hint);
        let dialog = Dialog::new(SECTION, "Destroy rooms by creator", "Continue");
        return admin.dialog(&form, dialog, field);
    };

    form.bind(&rooms);
    let is_measured = rooms.len() <= MAX_ERASURE_TARGETS;
    if is_measured {
        let scope = ErasureScope {
            rooms: rooms.clone(),
            ..ErasureScope::default()
        };
        admin.announce(&mut form, scope).await?;
    }
    let fields = html! {
        (form.hidden("creator")) (form.hidden(WHOLE_DOMAIN)) input type="hidden" name="confirmed" value="on";
        p { (text(&creator)) " has created " (count(rooms.len() as u64, "room")) ":" }
        ul {
            @for room in rooms.iter().take(MAX_NAMED_ITEMS) { li { (text(room)) } }
            @if rooms.len() > MAX_NAMED_ITEMS { li { "and " (rooms.len() - MAX_NAMED_ITEMS) " more" } }
        }
        @if !is_measured { p { "This permanently erases the rooms and their archives." } }
    };

    let request = Request::DestroyCreatedRooms { creator };
    if form.is_checked("confirmed") && admin.confirm(&mut form, request).await? {
        return admin.done(&form, SECTION, "The rooms were destroyed.");
    }
    let dialog = Dialog::new(SECTION, "Destroy these rooms?", "Destroy the rooms");
    admin.dialog(&form, dialog.destructive(), fields)
}
