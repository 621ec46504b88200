//! Exports a user's data, and erases the user's room messages. Both take many requests.

use std::io::{self, Write};
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::IntoResponse as _;
use futures::FutureExt as _;
use maud::{Html, html};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use tokio::runtime::Handle;
use tokio::time::Instant;
use xmpp_migrate::person::{self, Cluster, Folder, Person};
use xmpp_node_api::admin::{AdminError, Call, ErrorCode, UserDetails, call};
use zip::ZipWriter;
use zip::write::{SimpleFileOptions, StreamWriter};

use super::changes::dialog;
use super::user;
use crate::admin::backup;
use crate::admin_pages::admin::form::Form;
use crate::admin_pages::admin::parts::count;
use crate::admin_pages::admin::{Admin, Page};

/// Browsers and proxies wait longer than this for a page.
const ERASURE_TIMEOUT: Duration = Duration::from_secs(15);

pub(super) async fn export(admin: Admin, mut form: Form) -> Page {
    let user = user(&admin, &mut form).await?;
    let is_valid = form.validate().map_err(|error| form.fail(error)).is_ok();
    if !form.is_sent() || !is_valid {
        let fields = html! { p { "The download is a ZIP archive with the user's account, contacts, profile, messages and files. It also has the user's messages in rooms, and those that only their recipients' archives hold." } };
        let dialog = dialog(&user, "Export this user's data", "Download");
        return admin.dialog(&form, dialog, fields);
    }

    // A refusal must become a page. A later error breaks the download off.
    let request = call::ListFiles {
        name: user.jid.clone(),
        after: None,
    };
    admin.request(request).await?;

    let name = utf8_percent_encode(&user.jid, NON_ALPHANUMERIC);
    let headers = [
        (CONTENT_TYPE, "application/zip".to_owned()),
        (
            CONTENT_DISPOSITION,
            format!("attachment; filename*=UTF-8''{name}.zip"),
        ),
    ];
    let source = Source(admin, Handle::current());
    let write = move |out: &mut dyn Write| write_archive(&source, &user, out);
    Ok((headers, backup::body(Box::new(write))).into_response())
}

/// It blocks while the browser is slow, so it runs on a thread of its own.
fn write_archive(source: &Source, user: &UserDetails, out: &mut dyn Write) -> io::Result<()> {
    let mut archive = Archive(ZipWriter::new_stream(out));
    let done = AtomicU64::new(0);
    let export = person::export(source, Person::Present(user), &mut archive, &done);
    match export.now_or_never() {
        Some(Ok(_)) => archive.0.finish()?.flush(),
        Some(Err(person::Error::Cluster(error))) => Err(io::Error::other(error)),
        Some(Err(person::Error::Folder(error))) => Err(error),
        None => Err(io::ErrorKind::WouldBlock.into()),
    }
}

/// Blocks for each request, so that the export never waits.
struct Source(Admin, Handle);

impl Cluster for Source {
    type Error = AdminError;

    fn ask<C: Call + Clone>(
        &self,
        call: &C,
    ) -> impl Future<Output = Result<C::Response, AdminError>> {
        std::future::ready(self.1.block_on(self.0.request(call.clone())))
    }

    fn refusal(error: &AdminError) -> Option<ErrorCode> {
        Some(error.code)
    }
}

struct Archive<W: Write>(ZipWriter<StreamWriter<W>>);

impl<W: Write> Folder for Archive<W> {
    fn begin(&mut self, path: &str) -> io::Result<()> {
        // The size of a file is not known in advance.
        let options = SimpleFileOptions::default().large_file(true);
        Ok(self.0.start_file(path, options.unix_permissions(0o600))?)
    }
}

impl<W: Write> Write for Archive<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

/// How far the erasure of a user's room messages has come, with all earlier attempts of the form.
pub(super) struct Progress {
    pub(super) messages: u64,
    unknown: u64,
    after: Option<String>,
}

impl Progress {
    /// The fields of a dialog that continues, unless all is done and reported.
    pub(super) fn continuation(&self, form: &Form) -> Option<Html> {
        let has_news = self.unknown > 0 && form.get("unknown") != self.unknown.to_string();
        (self.after.is_some() || has_news).then(|| html! {
            p { "The user is disabled, and has lost " (count(self.messages, "room message")) ". Continue to finish the removal." }
            @if self.unknown > 0 { p.note { "Imported messages without a known author stay: " (self.unknown) "." } }
            (form.hidden("erase_messages"))
            input type="hidden" name="after" value=[&self.after];
            input type="hidden" name="erased" value=(self.messages);
            input type="hidden" name="unknown" value=(self.unknown);
        })
    }
}

/// Disables the user, and erases for a while.
pub(super) async fn erase_messages(
    admin: &Admin,
    form: &Form,
    name: &str,
) -> Result<Progress, AdminError> {
    let name = name.to_owned();
    admin
        .request(call::DisableUser { name: name.clone() })
        .await?;

    let mut progress = Progress {
        messages: form.get("erased").parse().unwrap_or(0),
        unknown: form.get("unknown").parse().unwrap_or(0),
        after: form.given("after"),
    };
    if form.is_checked("erased") && progress.after.is_none() {
        return Ok(progress);
    }

    let began = Instant::now();
    loop {
        let request = call::EraseRoomMessages {
            name: name.clone(),
            former: None,
            after: progress.after,
        };
        let step = admin.request(request).await?;
        progress = Progress {
            messages: progress.messages.saturating_add(step.messages),
            unknown: progress.unknown.saturating_add(step.unknown_authors),
            after: step.next,
        };
        if progress.after.is_none() || began.elapsed() >= ERASURE_TIMEOUT {
            return Ok(progress);
        }
    }
}
