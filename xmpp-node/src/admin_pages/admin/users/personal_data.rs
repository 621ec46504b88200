//! Exports a user's data, and erases the user's room messages. Both take many requests.

use std::time::Duration;

use axum::body::Body;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::IntoResponse as _;
use futures::stream;
use maud::{Html, html};
use serde_json::{Value, json};
use tokio::time::Instant;
use xmpp_node_api::admin::transfer::RecordData;
use xmpp_node_api::admin::{AdminError, call};

use super::changes::dialog;
use super::user;
use crate::admin_pages::admin::form::Form;
use crate::admin_pages::admin::parts::count;
use crate::admin_pages::admin::{Admin, Page};

/// Browsers and proxies wait longer than this for a page.
const ERASURE_TIMEOUT: Duration = Duration::from_secs(15);

/// The part of an export that comes next.
#[derive(Clone, Copy)]
enum Part {
    OwnData,
    RoomMessages,
    Files,
}

pub(super) async fn export(admin: Admin, mut form: Form) -> Page {
    let user = user(&admin, &mut form).await?;
    let is_valid = form.validate().map_err(|error| form.fail(error)).is_ok();
    if !form.is_sent() || !is_valid {
        let fields = html! { p { "The download has the user's account, contacts, profile and messages, also those in rooms, and links to the user's files. Each line is a JSON object." } };
        let dialog = dialog(&user, "Export this user's data", "Download");
        return admin.dialog(&form, dialog, fields);
    }

    // A refusal must become a page. A later error breaks the download off.
    let (first, next) = page(&admin, &user.jid, (Part::OwnData, None)).await?;
    let first = format!("{}\n{first}", json!({ "account": user }));
    let rest = stream::try_unfold((admin, user.jid, next), |(admin, name, next)| async {
        let Some(position) = next else {
            return Ok(None);
        };
        let (lines, next) = page(&admin, &name, position).await?;
        Ok::<_, AdminError>(Some((lines, (admin, name, next))))
    });

    let headers = [
        (CONTENT_TYPE, "application/jsonl"),
        (CONTENT_DISPOSITION, "attachment; filename=person.jsonl"),
    ];
    let all = futures::StreamExt::chain(stream::iter([Ok(first)]), rest);
    Ok((headers, Body::from_stream(all)).into_response())
}

/// The lines of one page, and the position of the next one.
async fn page(
    admin: &Admin,
    name: &str,
    (part, after): (Part, Option<String>),
) -> Result<(String, Option<(Part, Option<String>)>), AdminError> {
    let name = name.to_owned();
    let (values, next, following): (Vec<Value>, _, _) = match part {
        Part::OwnData => {
            let mut page = admin.request(call::Export { owner: name, after }).await?;
            // The user's record has the keys of the password, and the account is in the first line.
            page.records
                .retain(|it| !matches!(it.data, RecordData::User(_)));
            let values = page.records.iter().map(|it| json!(it)).collect();
            (values, page.next, Some(Part::RoomMessages))
        }
        Part::RoomMessages => {
            let former = None;
            let page = admin
                .request(call::ExportRoomMessages {
                    name,
                    former,
                    after,
                })
                .await?;
            let values = page.records.iter().map(|it| json!(it)).collect();
            (values, page.next, Some(Part::Files))
        }
        Part::Files => {
            let page = admin.request(call::ListFiles { name, after }).await?;
            let values = page.files.iter().map(|it| json!({ "file": it })).collect();
            (values, page.next, None)
        }
    };

    let lines = values.iter().map(|it| it.to_string() + "\n").collect();
    let position = match next {
        Some(_) => Some((part, next)),
        None => following.map(|it| (it, None)),
    };
    Ok((lines, position))
}

/// Disables the user, and erases for a while. Unless it is done and has nothing to report, it
/// returns the fields of a dialog that continues.
pub(super) async fn erase_messages(
    admin: &Admin,
    form: &Form,
    name: &str,
) -> Result<Option<Html>, AdminError> {
    let name = name.to_owned();
    admin
        .request(call::DisableUser { name: name.clone() })
        .await?;

    let mut erased: u64 = form.get("erased").parse().unwrap_or(0);
    let mut unknown: u64 = form.get("unknown").parse().unwrap_or(0);
    let mut request = call::EraseRoomMessages {
        name,
        former: None,
        after: form.given("after"),
    };
    let began = Instant::now();
    loop {
        let step = admin.request(request.clone()).await?;
        erased = erased.saturating_add(step.messages);
        unknown = unknown.saturating_add(step.unknown_authors);
        request.after = step.next;
        if request.after.is_none() || began.elapsed() >= ERASURE_TIMEOUT {
            break;
        }
    }

    let fields = html! {
        p { "The user is disabled, and has lost " (count(erased, "room message")) ". Continue to finish the removal." }
        @if unknown > 0 { p.note { "Imported messages without a known author stay: " (unknown) "." } }
        @if let Some(after) = &request.after {
            (form.hidden("erase_messages"))
            input type="hidden" name="after" value=(after);
            input type="hidden" name="erased" value=(erased);
            input type="hidden" name="unknown" value=(unknown);
        }
    };
    Ok((request.after.is_some() || unknown > 0).then_some(fields))
}
