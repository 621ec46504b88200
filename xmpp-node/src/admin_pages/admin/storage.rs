//! The page with the storage in use.

use axum::routing::get;
use bytesize::ByteSize;
use maud::{Html, html};
use xmpp_admin_pages::page::{Mood, badge, card, rows, with_commands};
use xmpp_base::runtime::managed;
use xmpp_node_api::admin::{Storage, call};

use super::parts::{number, table};
use super::{Admin, Page, Routes, Trouble};
use crate::admin_pages::status::{store_badge, unknown};

pub(super) fn routes() -> Routes {
    Routes::new().route("/storage", get(show))
}

pub(super) async fn storage(admin: &Admin) -> Result<Box<Storage>, Trouble> {
    Ok(admin.request(call::ShowStorage {}).await?)
}

async fn show(admin: Admin) -> Page {
    let storage = storage(&admin).await?;
    let is_current = admin.request(call::Status {}).await?.is_current();
    let stores = storage.stores.iter().map(|(member, store)| {
        let problem = store.problem();
        let state =
            html! { (store_badge(store)) @if let Some(problem) = problem { "The store " (problem) } };
        [
            html! { (member) },
            html! { (store.backend) },
            html! { (ByteSize(store.bytes)) },
            state,
        ]
    });
    let unknown = storage.unknown_stores.iter().map(|member| {
        let state = html! { (unknown()) "The member does not answer." };
        [html! { (member) }, html! {}, html! {}, state]
    });
    let stores = table(
        ["Member", "Database", "Size", "State"],
        stores.chain(unknown),
        "The cluster has no store. Enable chat to create one.",
    );
    let labels: Vec<String> = storage.budgets.keys().map(|it| label(it)).collect();
    let budgets = labels.iter().zip(storage.budgets.values());
    let budgets =
        budgets.map(|(label, it)| (label.as_str(), usage(label, it.used, it.limit, bytes)));
    let about = managed::either(
        "Each node keeps this data in memory. To raise a budget, run `xmpp cluster limits \
         --budget`, or set `spec.limits.budgets` on Kubernetes.",
        "Each node keeps this data in memory. To raise a budget, set `spec.limits.budgets`.",
    );
    let budgets = html! {
        p.sub { (with_commands(&about)) }
        (rows(budgets))
    };
    let main = html! {
        h1 { "Storage" }
        @if !is_current { p.note { "This node is not ready, so these figures may be out of date." } }
        @if let Some(percent) = storage.indexed_percent { p.note { "Earlier messages are being indexed: " (percent) " % are done. Until then, no file is deleted with its messages." } }
        div.columns {
            div { (card("totals", "Users, files and disk", totals(&storage))) (card("stores", "Message and file store", stores)) }
            div { (card("budgets", "Budgets", budgets)) }
        }
    };
    Ok(admin.page("/storage", "Storage", main))
}

fn totals(storage: &Storage) -> Html {
    let files = html! {
        @match storage.files {
            None => "File uploads are disabled.",
            Some(files) => {
                @let all = files.store_bytes + files.bucket_bytes;
                @match files.limit { Some(limit) => (usage("files", all, limit, bytes)), None => { (bytes(all)) ", no limit" } }
                @if files.bucket_bytes > 0 { div.sub { (bytes(files.bucket_bytes)) " in the S3 bucket" } }
            },
        }
    };
    rows([
        (
            "Users",
            usage("users", storage.users, storage.max_users, number),
        ),
        ("Uploaded files", files),
        (
            "Disk of this node",
            html! { @match storage.free_bytes { Some(free) => { (bytes(free)) " free" }, None => "Unknown" } },
        ),
    ])
}

/// What a module stores, and the name that the command line has for it.
fn label(module: &str) -> String {
    let stored = match module {
        "archive" => "Archive preferences",
        "blocking" => "Blocked addresses",
        "caps" => "Client capabilities",
        "devices" => "Known devices",
        "jitsi" => "Conferences",
        "last_activity" => "Last activity",
        "muc" => "Rooms",
        "pep" => "Profiles and keys",
        "pubsub" => "Publish-subscribe",
        "presence" => "Presence",
        "private_xml" => "Private XML storage",
        "push" => "Push registrations",
        "remote_requests" => "Requests to other servers",
        "remote_presence" => "Presence from other servers",
        "roster" => "Contacts",
        "shared_roster" => "Groups",
        "store" => "Journal",
        "upload" => "Upload slots",
        _ => return module.to_owned(),
    };
    format!("{stored} ({module})")
}

fn bytes(value: u64) -> String {
    ByteSize(value).to_string()
}

/// How much of a limit is used. Like the doctor, it warns from four fifths on.
fn usage(name: &str, used: u64, limit: u64, shown: fn(u64) -> String) -> Html {
    let high = limit - limit / 5;
    html! {
        div.usage {
            meter value=(used) max=(limit) high=(high) aria-label=(format!("Usage of {name}")) {}
            span {
                (shown(used)) " of " (shown(limit)) " "
                @if used >= limit { (badge(Mood::Bad, "full")) } @else if used >= high { (badge(Mood::Watch, "nearly full")) }
            }
        }
    }
}
