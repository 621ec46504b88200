//! The page Configuration > General, with the settings for the XMPP server. They are stored in a
//! file and effective at once.
//!
//! The page never shows the secret. Fields that a flag or a binding sets are read-only. Bounds: 64
//! KiB for the form, 1024 bytes for the secret, 32 addresses.

use std::io;
use std::path::Path;

use axum::Extension;
use axum::extract::{Form, Query};
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Redirect, Response};
use callbridge::config::ConfigError;
use callbridge::{Config, Secret, Security};
use maud::{Html, html};
use rustls::pki_types::ServerName;
use serde::Deserialize;
use xmpp_admin_pages::page::{card, csrf};
use xmpp_admin_pages::{Site, Visitor};

use super::{Pages, status};
use crate::arguments::{Arguments, addresses};
use crate::saved_settings::SavedSettings;

pub(super) const PATH: &str = "/configuration/general";

/// The submitted fields.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Fields {
    name: String,
    domain: String,
    server: String,
    secret: String,
    confirm: String,
    /// The values with which the form was loaded. A field that still has its value is not edited.
    loaded_name: Option<String>,
    loaded_domain: Option<String>,
    loaded_server: Option<String>,
    /// An earlier attempt had a new secret, which the form could not keep.
    owes_secret: bool,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct After {
    saved: bool,
}

/// An error in a field: its name, and how to fix it.
type FieldError = (&'static str, String);

/// Shows the form with the present settings.
pub(super) async fn show(
    Extension(pages): Extension<Pages>,
    Extension(site): Extension<Site>,
    Extension(visitor): Extension<Visitor>,
    Query(after): Query<After>,
) -> Response {
    let mut fields = Fields::default();
    fields.load(&pages.runner.arguments, |_, _| false);
    render(&pages, &site, &visitor, &fields, &[], after.saved)
}

/// Stores a submitted form, if all its fields are valid.
pub(super) async fn take(
    Extension(pages): Extension<Pages>,
    Extension(site): Extension<Site>,
    Extension(visitor): Extension<Visitor>,
    Form(mut fields): Form<Fields>,
) -> Response {
    let arguments = &pages.runner.arguments;
    let Some(dir) = arguments.state_dir.as_deref() else {
        let faults = [(
            "form",
            "To change settings on this page, start callbridge with --state-dir.".to_owned(),
        )];
        return (
            StatusCode::CONFLICT,
            render(&pages, &site, &visitor, &fields, &faults, false),
        )
            .into_response();
    };
    // Somebody else may have changed the other fields since this form was loaded.
    fields.load(arguments, |value, loaded| Some(value) != loaded);
    let fixed = |field: &str| arguments.fixed(field).is_some();
    let mut faults = check(&fields, arguments.has_secret(), fixed);
    if faults.is_empty() {
        match store(dir, &fields, fixed) {
            Ok(()) => {
                tracing::info!(by = visitor.name(), "XMPP server settings changed");
                pages.runner.changed.send_replace(());
                return Redirect::to(&format!("{PATH}?saved=true")).into_response();
            }
            Err(error) => faults.push(("form", format!("{}: {error}", dir.display()))),
        }
    }
    fields.owes_secret |= !fields.secret.is_empty() && !fixed("secret");
    if fields.owes_secret && !faults.iter().any(|(field, _)| *field == "secret") {
        faults.push(("secret", SECRET_AGAIN.to_owned()));
    }
    (
        StatusCode::UNPROCESSABLE_ENTITY,
        render(&pages, &site, &visitor, &fields, &faults, false),
    )
        .into_response()
}

impl Fields {
    /// Gives each field its present value, unless it is editable and `is_edited`.
    fn load(&mut self, arguments: &Arguments, is_edited: fn(&str, Option<&str>) -> bool) {
        // The status page reports damaged settings, and the next submitted form replaces them.
        let saved = arguments.saved().unwrap_or_default();
        for (field, value, loaded, saved) in [
            ("name", &mut self.name, &mut self.loaded_name, saved.name),
            (
                "domain",
                &mut self.domain,
                &mut self.loaded_domain,
                saved.domain,
            ),
            (
                "server",
                &mut self.server,
                &mut self.loaded_server,
                saved.server,
            ),
        ] {
            *value = match arguments.fixed(field) {
                Some((_, fixed)) => fixed,
                None if is_edited(value, loaded.as_deref()) => continue,
                None => saved,
            };
            *loaded = Some(value.clone());
        }
    }
}

/// All faults in the editable fields.
fn check(fields: &Fields, has_secret: bool, fixed: impl Fn(&str) -> bool) -> Vec<FieldError> {
    let mut faults = Vec::new();
    let name = fields.name.trim();
    let domain = fields.domain.trim();
    let text = |fault: &str| fault.to_owned();
    // The name is checked with a valid domain, and the domain with a valid name.
    let with = |name: &str, domain: &str| {
        Config::new(name, domain, Secret::text("x"), Security::LoopbackOnly).check()
    };
    if !fixed("name") {
        match with(name, "example.test") {
            _ if name.is_empty() => faults.push((
                "name",
                text("Enter the bridge name that is configured on the servers, such as cb1."),
            )),
            Err(_) => faults.push((
                "name",
                text("Use 1 to 63 letters, digits, '-' or '_'. Do not include dots or the domain."),
            )),
            Ok(()) => {}
        }
    }
    if !fixed("domain") {
        let certified = ServerName::try_from(domain).is_ok();
        match with("cb1", domain) {
            _ if domain.is_empty() => {
                faults.push(("domain", text("Enter the XMPP domain, such as example.com.")))
            }
            Err(_) => faults.push((
                "domain",
                text("Invalid domain. Enter a DNS name such as example.com."),
            )),
            Ok(()) if !certified => faults.push((
                "domain",
                text(
                    "This name is not valid in a certificate. Enter a DNS name such as example.com.",
                ),
            )),
            Ok(()) => {}
        }
    }
    if !fixed("server") {
        match addresses(&fields.server) {
            Ok(list) if list.len() > MAX_SERVERS => {
                faults.push(("server", format!("Enter at most {MAX_SERVERS} servers.")))
            }
            Ok(_) => {}
            Err(ConfigError::HostPort(address)) => {
                faults.push(("server", format!("{address:?} is not a valid server address. Use HOST or HOST:PORT, and separate multiple \
                 servers with commas.")));
            }
            Err(error) => faults.push(("server", error.to_string())),
        }
    }
    if !fixed("secret") {
        let secret = &fields.secret;
        let odd = secret.len() > MAX_SECRET_BYTES
            || secret.chars().any(char::is_control)
            || secret.trim() != secret;
        match secret.is_empty() {
            true if fields.owes_secret => faults.push(("secret", text(SECRET_AGAIN))),
            true if !has_secret => faults.push(("secret", text("Enter this bridge's shared secret, as shown by `xmpp callbridge list --reveal`."))),
            false if odd => faults.push(("secret", text("Use at most 1024 bytes, with no line breaks and no leading or trailing spaces."))),
            _ => {}
        }
        if *secret != fields.confirm {
            faults.push(("confirm", text("The two secrets do not match.")));
        }
    }
    faults
}

/// Stores the editable fields. An empty secret keeps the old one.
fn store(dir: &Path, fields: &Fields, fixed: impl Fn(&str) -> bool) -> io::Result<()> {
    let mut saved = SavedSettings::read(dir).unwrap_or_default();
    for (field, text, saved) in [
        ("name", &fields.name, &mut saved.name),
        ("domain", &fields.domain, &mut saved.domain),
        ("server", &fields.server, &mut saved.server),
        ("secret", &fields.secret, &mut saved.secret),
    ] {
        let stays = field == "secret" && text.is_empty();
        if !fixed(field) && !stays {
            text.trim().clone_into(saved);
        }
    }
    saved.write(dir)
}

fn render(
    pages: &Pages,
    site: &Site,
    visitor: &Visitor,
    fields: &Fields,
    faults: &[FieldError],
    saved: bool,
) -> Response {
    let arguments = &pages.runner.arguments;
    let view = pages.view();
    let writable = arguments.state_dir.is_some();
    let field = |field: Field<'_>| {
        let fixed = arguments
            .fixed(field.name)
            .filter(|_| field.name != "confirm");
        let fixed = fixed.or_else(|| {
            arguments
                .fixed("secret")
                .filter(|_| field.name == "confirm")
        });
        input(&field, fixed.map(|(by, _)| by), !writable, faults)
    };
    let one = addresses(&fields.server).is_ok_and(|list| list.len() == 1);
    let content = html! {
        @if let Some((_, fault)) = faults.iter().find(|(field, _)| *field == "form") { p.fault role="alert" { (fault) } }
        @else if !faults.is_empty() { p.fault role="alert" { "Nothing was changed. Correct the errors below." } }
        @if saved && faults.is_empty() { p.done role="status" { "Saved. The bridge is restarting with the new settings. This page shows its status." } }
        @if !writable { p.note { "These settings come from flags and files. Start callbridge with --state-dir to change them here." } }
        form.form method="post" action=(PATH) novalidate {
            (csrf(visitor))
            @for (name, loaded) in [("name", &fields.loaded_name), ("domain", &fields.loaded_domain), ("server", &fields.loaded_server)] {
                @if let Some(loaded) = loaded { input type="hidden" name={ "loaded_" (name) } value=(loaded); }
            }
            input type="hidden" name="owes_secret" value=(fields.owes_secret);
            (field(Field { name: "name", label: "Unique Call Bridge name", value: &fields.name, hint: "The name shown by xmpp callbridge list on a server.", kind: "text" }))
            (field(Field { name: "domain", label: "Domain", value: &fields.domain, hint: "The XMPP domain. The server's certificate must be valid for it.", kind: "text" }))
            (field(Field {
                name: "server", label: "Server address", value: &fields.server, kind: "text",
                hint: "Leave blank to discover servers through DNS SRV records, with failover. Otherwise, enter a \
                 comma-separated list of HOST or HOST:PORT. The servers are tried in order.",
            }))
            @if one { p.note id="single" { "With one server address, there is no failover. Leave the field blank, or enter several addresses." } }
            (field(Field {
                name: "secret", label: "Shared secret", value: "", kind: "password",
                hint: if arguments.has_secret() && !fields.owes_secret { "Leave blank to keep the current secret, which is not shown." } else { "The secret shown by xmpp callbridge list --reveal on a server." },
            }))
            (field(Field { name: "confirm", label: "Confirm shared secret", value: "", hint: "", kind: "password" }))
            @if writable { button type="submit" { "Submit" } }
        }
    };
    let main = html! {
        h1 { "Configuration › General" }
        (status::first(&view))
        (card("settings", "XMPP server settings", content))
    };
    site.page(
        visitor,
        &pages.title("Configuration"),
        PATH,
        Some("/events"),
        main,
    )
}

/// A field of the form.
struct Field<'a> {
    name: &'static str,
    label: &'a str,
    value: &'a str,
    hint: &'a str,
    kind: &'a str,
}

/// Renders a field with its label, hint and faults. `fixed` names the flag or binding that sets it.
fn input(field: &Field<'_>, fixed: Option<String>, readonly: bool, faults: &[FieldError]) -> Html {
    let Field {
        name,
        label,
        value,
        hint,
        kind,
    } = field;
    let fault = faults.iter().find(|(faulty, _)| faulty == name);
    let hint_id = format!("{name}-hint");
    let fault_id = format!("{name}-fault");
    let described = match fault {
        Some(_) => format!("{fault_id} {hint_id}"),
        None => hint_id.clone(),
    };
    let complete = if *kind == "password" {
        "new-password"
    } else {
        "off"
    };
    html! {
        div.field {
            label for=(name) { (label) }
            input id=(name) name=(name) type=(kind) value=(value) autocomplete=(complete) autocapitalize="none" spellcheck="false"
                maxlength="1024" readonly[readonly || fixed.is_some()] aria-invalid=[fault.map(|_| "true")] aria-describedby=(described);
            @if let Some((_, fault)) = fault { p.fault id=(fault_id) { (fault) } }
            p.hint id=(hint_id) {
                @match &fixed { Some(by) => { "Set by " code { (by) } ", which overrides this form." }, None => (hint) }
            }
        }
    }
}

const SECRET_AGAIN: &str = "Enter the secret again. For security, the form does not keep it.";
const MAX_SECRET_BYTES: usize = 1024;
const MAX_SERVERS: usize = 32;

#[cfg(test)]
mod tests;
