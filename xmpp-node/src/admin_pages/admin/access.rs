//! The table that says which rooms a user can read, and why.

use maud::{Html, html};
use xmpp_node_api::admin::{AdminError, call};

use super::Admin;
use super::form::Form;
use super::lists::{List, none, search_form};
use super::parts::{about, table, text};

pub(super) async fn rooms_of(admin: &Admin, form: &Form, user: &str) -> Result<Html, AdminError> {
    let mut query = call::ListAccess {
        user: Some(user.to_owned()),
        room: None,
        after: None,
    };
    let mut all = Vec::new();
    loop {
        let page = admin.request(query.clone()).await?;
        all.extend(page.access);
        query.after = page.next;
        if query.after.is_none() {
            break;
        }
    }

    // Rooms that are merely open come last.
    let list = List::of(form, "after", &all, |it| {
        let rank = if it.is_only_open() { "~" } else { "" };
        format!("{rank}{}", it.room)
    });
    let rows = list.entries.iter().map(|it| {
        [
            html! { a href=(about("/room", &it.room)) { (text(&it.room)) } },
            text(&it.described()),
        ]
    });
    Ok(html! {
        @if !all.is_empty() { (search_form(form, "Room", &[])) }
        (table(["Room", "Reason"], rows, none(form, "The user can read no room.")))
        (list.pager)
    })
}
