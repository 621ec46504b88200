//! The page that downloads a backup, in the file that `xmpp backup` writes.
//!
//! Here the node seals the backup, which takes a second and 256 MiB of memory. It makes one backup
//! at a time.

use std::io::Write;

use axum::http::header;
use axum::response::IntoResponse as _;
use axum::routing::get;
use maud::html;
use xmpp_admin_pages::page::{card, csrf, when, with_commands};
use xmpp_backup::Writer;
use xmpp_backup::age::Lock;
use xmpp_base::system;
use xmpp_node_api::admin::{AdminError, call};
use xmpp_node_api::time::Timestamp;

use super::form::{Form, invalid};
use super::storage::storage;
use super::{Admin, Page, Routes};
use crate::admin::{WriteBackup, backup};
use crate::admin_pages::overview::last_backup;

const SECTION: &str = "/backups";

pub(super) fn routes() -> Routes {
    Routes::new().route(SECTION, get(show).post(show))
}

async fn show(admin: Admin, mut form: Form) -> Page {
    if form.is_sent() {
        match sealed(&admin, &form).await {
            Ok(write) => return download(&admin, write).await,
            Err(error) => form.fail(error),
        }
        admin.require_admin()?;
    }
    let status = admin.request(call::Status {}).await?;
    let last = html! {
        @match last_backup(&status, storage(&admin).await?.last_backup) {
            Some(made) => p { "The last backup was created on " strong { (when(made)) " UTC" } ". Reload this page after a download." },
            None => p.note { "No reachable member had created a backup when this page was loaded." },
        }
        p.sub { (with_commands("The cluster does not check whether the backup file still exists. To schedule backups, run `xmpp backup` from a timer, or set `spec.backup` on Kubernetes.")) }
    };
    let fields = form.secret_twice(
        "passphrase",
        "Passphrase",
        "At least 8 characters. You need the passphrase to restore the backup.",
    );
    let new = html! {
        p { (with_commands("The backup contains all users, rooms, messages and secrets of the cluster. `xmpp restore` creates a new cluster from a backup.")) }
        @if admin.may_change() {
            (form.other_fault())
            form method="post" action=(SECTION) { (csrf(&admin.visitor)) (fields) button type="submit" { "Download a backup" } }
        } @else {
            p.sub { "Only an administrator can download a backup." }
        }
    };
    let main = html! { h1 { "Backups" } div.form { (card("last", "Last backup", last)) (card("new", "New backup", new)) } };
    Ok((form.status(), admin.page(SECTION, "Backups", main)).into_response())
}

async fn sealed(admin: &Admin, form: &Form) -> Result<WriteBackup, AdminError> {
    if form.get("passphrase").chars().count() < 8 {
        return Err(invalid("passphrase", "must have at least 8 characters"));
    }
    let lock = Lock::Passphrase(form.typed_twice("passphrase")?.expose().to_owned().into());
    let write = backup::begin(&*admin.control, &admin.caller(), None).await?;
    Ok(Box::new(move |out: &mut dyn Write| {
        let mut file = Writer::new(out, &lock, None);
        write(&mut file)?;
        file.finish().map(drop)
    }))
}

async fn download(admin: &Admin, write: WriteBackup) -> Page {
    let status = admin.request(call::Status {}).await?;
    let name = file_name(
        system::now(),
        status.cluster_id.as_deref().unwrap_or_default(),
    );
    let headers = [
        (header::CONTENT_TYPE, "application/octet-stream".to_owned()),
        (
            header::CONTENT_DISPOSITION,
            format!("attachment; filename=\"{name}\""),
        ),
    ];
    Ok((headers, backup::body(write)).into_response())
}

/// The name by which `xmpp restore` finds the newest backup in a folder.
fn file_name(made: Timestamp, cluster: &str) -> String {
    let time = made.to_string().replace(['-', ':'], "");
    format!(
        "xmpp-{}Z-{cluster}.backup",
        time.split('.').next().unwrap_or_default()
    )
}
