//! The top users of the shared resources, and the search for a message.

mod changes;

use axum::routing::get;
use bytesize::ByteSize;
use maud::{Html, html};
use xmpp_admin_pages::page::{card, when};
use xmpp_node_api::admin::{
    AdminError, MessagePage, MessageSearch, MessageSummary, Secret, TopConsumers, call,
};
use xmpp_node_api::time::Timestamp;

use super::form::{Form, Kind, invalid};
use super::lists::pager;
use super::parts::{ACTION, action_table, table, text, url};
use super::{Admin, Page, Routes};

const SECTION: &str = "/abuse";
const MESSAGES: &str = "/abuse/messages";

pub(super) fn routes() -> Routes {
    changes::routes()
        .route(SECTION, get(show))
        .route(MESSAGES, get(messages))
}

async fn show(admin: Admin, form: Form) -> Page {
    let all = admin.request(call::TopConsumers { limit: None }).await?;
    let actions = html! {
        a.button href=(MESSAGES) { "Find a message" }
        a.button href="/abuse/file" { "Delete a file" }
        a.button href="/abuse/rooms" { "Destroy rooms by creator" }
    };
    let top = html! {
        p.sub { "CPU time reflects recent usage: the recorded value decays with a half-life of five minutes." }
        (table(["Resource", "User", "Used"], all.iter().flat_map(consumers), "No resource usage has been recorded yet."))
    };
    let main = html! {
        h1 { "Abuse" }
        (admin.report(&form))
        (admin.actions(actions))
        (card("top", "Top users", top))
    };
    Ok(admin.page(SECTION, "Abuse", main))
}

fn consumers(top: &TopConsumers) -> impl Iterator<Item = [Html; 3]> {
    top.consumers.iter().map(|it| {
        let used = top.unit.shown(it.used, |bytes| ByteSize(bytes).to_string());
        [html! { (top.resource) }, text(&it.name), html! { (used) }]
    })
}

async fn messages(admin: Admin, mut form: Form) -> Page {
    admin.require_admin()?;
    let found = match form.pairs().next() {
        None => None,
        Some(_) => Some(find(&admin, &form).await),
    };
    let page = found.and_then(|it| it.map_err(|error| form.fail(error)).ok());
    let field = |name, label, hint| form.field(Kind::Name, name, label, hint);
    let fields = html! {
        (field("owner", "User or room", "For a room, enter the full address."))
        (field("with", "Conversation partner or room nickname", "In a room, the address of an author works too."))
        (field("text", "Words in the message", "Accents are ignored in the last 20 000 messages. The text of encrypted messages cannot be searched."))
        (field("until", "Sent no later than", "A date or time in UTC, such as 2026-03-01 12:00:00."))
    };
    let main = html! {
        section.card.form aria-labelledby="heading" {
            h1 id="heading" { "Find a message" }
            p.sub { "The node logs each search with your name." }
            (form.other_fault())
            form method="get" action=(MESSAGES) role="search" { (fields) div.actions { button type="submit" { "Search" } } }
        }
        @if let Some(page) = &page { (card("found", "Messages", results(&form, page))) }
    };
    let mut response = admin.page(SECTION, "Find a message", main);
    *response.status_mut() = form.status();
    Ok(response)
}

/// The messages that the fields of a form select.
async fn find(admin: &Admin, form: &Form) -> Result<MessagePage, AdminError> {
    let owner = form.given("owner").ok_or_else(|| {
        invalid(
            "owner",
            "is required, because each user and room has its own archive",
        )
    })?;
    let until = form
        .given("until")
        .map(|it| Timestamp::parse_end(&it))
        .transpose();
    let search = MessageSearch {
        owner,
        id: form.given("id"),
        before: form.given("before"),
        with: form.given("with"),
        text: form.given("text").map(Secret::new),
        until: until.map_err(|_| {
            invalid(
                "until",
                "must be a date or time such as 2026-03-01 12:00:00",
            )
        })?,
        ..MessageSearch::default()
    };
    admin.request(call::FindMessages(search.into())).await
}

fn results(form: &Form, page: &MessagePage) -> Html {
    let rows = page.messages.iter().map(|it| {
        let delete = url(
            "/abuse/message",
            &[("owner", form.get("owner")), ("id", &it.id)],
        );
        let action =
            html! { a href=(delete) { "Delete" span.unseen { " the message " (text(&it.id)) } } };
        [
            when(it.time),
            text(&it.from),
            it.to.as_deref().map(text).unwrap_or_default(),
            html! { (text(&it.text)) (files(it)) },
            action,
        ]
    });
    let oldest = page.messages.first().filter(|_| page.more);
    html! {
        (action_table(["Time (UTC)", "From", "To", "Text", ACTION], rows, "No message matches."))
        (pager(form, "before", oldest.map(|it| it.id.as_str())))
    }
}

/// The list of the files that a message names.
fn files(message: &MessageSummary) -> Html {
    html! {
        @if !message.files.is_empty() {
            ul { @for file in &message.files { li { "File " strong { (text(&file.name)) } ", " (ByteSize(file.bytes)) } } }
        }
    }
}
