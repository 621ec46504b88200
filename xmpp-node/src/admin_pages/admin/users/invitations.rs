//! The list of invitations, and the dialogs that create and revoke invitations and password resets.

use axum::routing::get;
use maud::{Html, html};
use xmpp_admin_pages::page::{card, qr_code, rows, when, with_commands};
use xmpp_doctor::{Platform, setup};
use xmpp_node_api::admin::{InvitationKind, InvitationLink, Request, Secret, UserInvitation, call};

use super::changes::dialog;
use super::{SECTION, user};
use crate::admin_pages::admin::form::{Form, Kind};
use crate::admin_pages::admin::groups::names::Existing;
use crate::admin_pages::admin::lists::{List, none, search_form};
use crate::admin_pages::admin::parts::{ACTION, action_table, count, text, url};
use crate::admin_pages::admin::{Admin, Dialog, Page, Routes};

const LIST: &str = "/users/invitations";
const REVOKE: &str = "/users/revoke";
const LIFETIMES: [(&str, &str); 4] = [
    ("3600", "1 hour"),
    ("86400", "1 day"),
    ("604800", "7 days"),
    ("2592000", "30 days"),
];

pub(super) fn routes() -> Routes {
    Routes::new()
        .route(LIST, get(list))
        .route(REVOKE, get(revoke).post(revoke))
        .route("/users/invite", get(invite).post(invite))
        .route("/user/reset", get(reset).post(reset))
}

async fn list(admin: Admin, form: Form) -> Page {
    let all = admin
        .request(call::ListUserInvitations { name: None })
        .await?;
    let row = |it: &UserInvitation| {
        let revoke = url(REVOKE, &[("id", &it.id)]);
        [
            html! { code { (it.id) } },
            kind(it),
            address(it),
            text(&it.described_creator()),
            when(it.expires),
            html! { @if admin.may_change() { a href=(revoke) { "Revoke" span.unseen { " " (it.id) } } } },
        ]
    };
    let columns = [
        "ID",
        "Kind",
        "Address",
        "Created by",
        "Expires (UTC)",
        ACTION,
    ];
    let list = List::of(&form, "after", &all.invitations, |it| {
        let creator = it.described_creator();
        format!("{} {} {creator} {}", it.address, it.display_name, it.id)
    });
    let shown = list.entries.iter().copied().map(row);
    let inviters =
        html! { "Administrators" @for inviter in &all.inviters { ", " (text(inviter)) } };
    let settings = html! {
        (rows([("May invite new users", inviters), ("Landing pages", text(all.url.as_deref().unwrap_or("None")))]))
        p.sub { (with_commands("To change these settings, run `xmpp user invitation set`.")) }
    };
    let main = html! {
        div.title {
            h1 { "Invitations " span.sub { (count(all.invitations.len() as u64, "pending link")) } }
            (admin.actions(html! { a.button.primary href="/users/invite" { "Invite a user" } }))
        }
        (admin.report(&form))
        (search_form(&form, "Address, display name or creator", &[]))
        div.card { (action_table(columns, shown, none(&form, "There are no pending invitations."))) }
        (list.pager)
        (card("rules", "Settings", settings))
    };
    Ok(admin.page(SECTION, "Invitations", main))
}

fn kind(it: &UserInvitation) -> Html {
    html! { (it.kind.as_str()) @if let Some(uses) = it.uses { br; span.sub { "Uses left: " (uses) } } }
}

fn address(it: &UserInvitation) -> Html {
    html! { (text(&it.address)) @for (label, value) in it.welcome() { br; span.sub { (label) ": " (text(&value)) } } }
}

async fn invite(admin: Admin, mut form: Form) -> Page {
    let existing = Existing::read(&admin).await?;
    let request = |form: &Form| {
        // The page of a group fills in its domain.
        let (name, domain) = match (form.given("name"), form.given("domain")) {
            (Some(name), Some(domain)) if !name.contains('@') => {
                (Some(format!("{name}@{domain}")), None)
            }
            (Some(name), Some(domain)) if name.ends_with(&format!("@{domain}")) => {
                (Some(name), None)
            }
            other => other,
        };
        let in_name = name.as_deref().and_then(|it| Some(it.split_once('@')?.1));
        let groups = existing.chosen(form, in_name.or(domain.as_deref()))?;

        Ok(call::InviteUser {
            name,
            domain,
            valid_seconds: form.number("valid_seconds")?,
            display_name: form.given("display_name"),
            groups,
            rooms: form.lines("rooms"),
            uses: form.number("uses")?,
        })
    };
    if let Some(link) = admin.answer(&mut form, request).await? {
        return show(&admin, &form, &link).await;
    }

    let fields = html! {
        p { "You get a link with which a person creates an account and chooses a password." }
        (form.field(Kind::Name, "name", "Name or address", "Leave empty to let the person choose a name."))
        (form.field(Kind::Name, "domain", "Domain", "The default is the first domain."))
        (form.field(Kind::Text, "display_name", "Display name", "The name by which others see the person."))
        (existing.checkboxes(&form))
        (form.field(Kind::Lines, "groups", "Other groups", "One per line. A group that does not exist is created."))
        (form.field(Kind::Lines, "rooms", "Further rooms", "One name or address per line. A room that is open until it gets a member becomes private."))
        (form.field(Kind::Name, "uses", "Number of people", "The default is 1. For more, the domain must allow multi-use invitations."))
        (lifetime_field(&form, "604800"))
    };
    admin.dialog(
        &form,
        Dialog::new(SECTION, "Invite a user", "Create the link"),
        fields,
    )
}

async fn reset(admin: Admin, mut form: Form) -> Page {
    let user = user(&admin, &mut form).await?;
    let request = |form: &Form| {
        Ok(call::ResetPassword {
            name: user.jid.clone(),
            valid_seconds: form.number("valid_seconds")?,
        })
    };
    if let Some(link) = admin.answer(&mut form, request).await? {
        return show(&admin, &form, &link).await;
    }

    let fields = html! {
        p { "You get a link with which the user chooses a new password. That ends all of the user's sessions. Until then, the \
             current password keeps working. For a lost device, first use \"Lock out devices\"." }
        (lifetime_field(&form, "86400"))
    };
    let dialog = dialog(&user, "Reset the password by link", "Create the link");
    admin.dialog(&form, dialog, fields)
}

fn lifetime_field(form: &Form, default: &str) -> Html {
    let choice = Kind::Choice(&LIFETIMES);
    form.setting(choice, "valid_seconds", "Valid for", default, "")
}

/// The response to the POST itself, since a redirection would put the token into a URL of these
/// pages.
async fn show(admin: &Admin, form: &Form, link: &InvitationLink) -> Page {
    // The link cannot be shown again, so a failure here must not hide it.
    let status = admin.request(call::Status {}).await.ok();
    let mut private = status.iter().flat_map(|it| &it.private_certificates);
    let private = private.find(|it| it.domain == link.invitation.domain());

    let title = match link.invitation.kind {
        InvitationKind::Reset => "Password reset",
        _ => "Invitation",
    };
    let field = |id: &str, label: &str, value: &Secret| {
        html! { div.field { label for=(id) { (label) } div.copy {
            input id=(id) type="text" value=(value.expose()) readonly;
            button.quiet type="button" data-copies=(id) hidden { "Copy" }
        } } }
    };
    let main = html! {
        section.card.form aria-labelledby="heading" {
            h1 id="heading" { (title) }
            p.object { (text(&link.invitation.address)) }
            p.done role="status" {
                "The link works " (link.invitation.how_often()) ", until " (when(link.invitation.expires)) " UTC. Keep it secret. It cannot be shown again."
            }
            (form.consequences())
            @if let Some(url) = &link.url { (field("url", "Link to send", url)) }
            (field("uri", "Link for apps", &link.uri))
            @if let Some(private) = private {
                p.note { "Warning: " (setup::invitation_warning(private, link.url.is_some())) "." }
                p { "Fix: " (with_commands(&setup::public_certificate().on(&Platform::current()))) }
                @if let Some(fingerprint) = &private.ca_fingerprint {
                    p { "CA fingerprint (SHA-256): " code { (fingerprint) } }
                }
            }
            (qr_code(link.uri.expose()))
            @if link.url.is_none() {
                p.note { (with_commands("There is no link for browsers. To get one, set the public URL of the HTTPS port with `xmpp user invitation set --url URL`.")) }
            }
            div.actions { a.button href=(LIST) { "All invitations" } }
        }
    };
    Ok(admin.page(SECTION, title, main))
}

async fn revoke(admin: Admin, mut form: Form) -> Page {
    let id = form.trimmed("id");
    let request = Request::RevokeUserInvitation {
        id: Secret::new(id.clone()),
    };
    if admin.confirm(&mut form, request).await? {
        return admin.done(&form, LIST, "The invitation was revoked.");
    }

    let all = admin
        .request(call::ListUserInvitations { name: None })
        .await?;
    let fields = html! {
        (form.hidden("id"))
        @if let Some(it) = all.invitations.iter().find(|it| it.id == id) {
            (rows([("Kind", kind(it)), ("Address", address(it)), ("Created by", text(&it.described_creator())), ("Expires (UTC)", when(it.expires))]))
        }
        p { "Its link and QR code will stop working." }
    };
    let dialog = Dialog::new(SECTION, "Revoke this invitation?", "Revoke the invitation");
    admin.dialog(&form, dialog.about(&id, LIST).destructive(), fields)
}
