//! The dialogs that add, change and remove a user.

use axum::routing::get;
use maud::{Markup, html};
use xmpp_node_api::admin::{AdminError, DisabledReason, ErasureTarget, Request, UserDetails, call};

use super::personal_data::{erase_messages, export};
use super::{SECTION, user};
use crate::web::admin::form::{Form, Kind};
use crate::web::admin::groups::names::Existing;
use crate::web::admin::parts::{about, count, done, text};
use crate::web::admin::{Admin, Dialog, Page, Routes};

pub(super) const REPORTS: [(&str, &str); 10] = [
    ("added", "The user was added."),
    ("password", "The password was changed."),
    ("groups", "The display name and groups were saved."),
    ("renamed", "The user was renamed."),
    ("disabled", "The user is disabled."),
    ("enabled", "The user can log in again."),
    ("ended", "The session has ended."),
    ("revoked", "The device was revoked."),
    ("locked", "All devices of the user are locked out."),
    ("offline", "The messages were deleted."),
];

pub(super) fn routes() -> Routes {
    Routes::new()
        .route("/users/add", get(add).post(add))
        .route("/user/password", get(password).post(password))
        .route("/user/groups", get(groups).post(groups))
        .route("/user/rename", get(rename).post(rename))
        .route("/user/disable", get(disable).post(disable))
        .route("/user/enable", get(enable).post(enable))
        .route("/user/end", get(end).post(end))
        .route("/user/revoke", get(revoke).post(revoke))
        .route("/user/lock-out", get(lock_out).post(lock_out))
        .route("/user/offline", get(offline).post(offline))
        .route("/user/export", get(export).post(export))
        .route("/user/remove", get(remove).post(remove))
}

async fn add(admin: Admin, mut form: Form) -> Page {
    let name = form.trimmed("name");
    if admin.submit(&mut form, |form| put(form, false)).await {
        return done("/user", &name, "added");
    }
    let fields = html! {
        (form.field(Kind::Name, "name", "Name or address", "", "If you enter a name without a \
             domain, such as ann, the user is added to the first domain."))
        (form.secret_twice("password", "Password", ""))
    };
    admin.dialog(
        &form,
        Dialog {
            section: SECTION,
            heading: "Add a user",
            object: "",
            fields,
            button: "Add the user",
            destroys: false,
            back: SECTION,
        },
    )
}

fn put(form: &Form, replace: bool) -> Result<Request, AdminError> {
    Ok(Request::PutUser {
        name: form.trimmed("name"),
        password: form.typed_twice("password")?,
        replace,
    })
}

async fn password(admin: Admin, mut form: Form) -> Page {
    let user = user(&admin, &form).await?;
    if admin.submit(&mut form, |form| put(form, true)).await {
        return done("/user", &user.jid, "password");
    }
    let fields = html! {
        @if user.directory { p.note { "This user comes from a directory. A password that you set here stops working the next time the directory verifies the user. The domain must also allow password login. For a lost device, use \"Lock out devices\"." } }
        (form.secret_twice("password", "New password", "All devices of the user must log in again."))
    };
    dialog(
        &admin,
        &form,
        &user,
        ("Set a password", "Set the password", false),
        fields,
    )
}

async fn groups(admin: Admin, mut form: Form) -> Page {
    let user = user(&admin, &form).await?;
    let existing = Existing::read(&admin).await?;
    let request = |form: &Form| {
        Ok(Request::SetUser {
            name: user.jid.clone(),
            display_name: Some(form.trimmed("display_name")),
            groups: Some(existing.chosen(form, user.jid.rsplit('@').next())?),
        })
    };
    if admin.submit(&mut form, request).await {
        return done("/user", &user.jid, "groups");
    }
    let fields = html! {
        @if user.directory { p.note { "This user comes from a directory, which may overwrite the display name. Groups from LDAP can be changed only there. Those from another directory return if a later login has them." } }
        (form.field(Kind::Text, "display_name", "Display name", &user.display_name, "The members of the user's groups see this name."))
        (form.field(Kind::Lines, "groups", "Shared groups", &user.groups.join("\n"), "Enter one group per line. The members of a group have each other as contacts, and share its rooms."))
    };
    dialog(
        &admin,
        &form,
        &user,
        ("Change name and groups", "Save", false),
        fields,
    )
}

async fn rename(admin: Admin, mut form: Form) -> Page {
    let user = user(&admin, &form).await?;
    let typed = form.trimmed("new_name");
    let request = |_: &Form| {
        Ok(Request::RenameUser {
            name: user.jid.clone(),
            new_name: typed.clone(),
        })
    };
    if admin.submit(&mut form, request).await {
        let name = typed.split('@').next().unwrap_or_default();
        let domain = user.jid.rsplit('@').next().unwrap_or_default();
        return done("/user", &format!("{name}@{domain}"), "renamed");
    }

    let fields = html! {
        @if user.directory { p.note { "This user comes from a directory. Change the name there first." } }
        p { "The user keeps the password, contacts, rooms, history and files. All sessions end, and each device must log in with the new address. Apps may be unable to read earlier encrypted messages." }
        (form.field(Kind::Name, "new_name", "New user name", "", "The part of the address before the @. The domain stays the same."))
    };
    dialog(
        &admin,
        &form,
        &user,
        ("Rename this user?", "Rename the user", true),
        fields,
    )
}

async fn disable(admin: Admin, mut form: Form) -> Page {
    let user = user(&admin, &form).await?;
    if admin
        .submit(&mut form, |_| {
            Ok(Request::DisableUser {
                name: user.jid.clone(),
            })
        })
        .await
    {
        return done("/user", &user.jid, "disabled");
    }
    let fields = html! { p { "This ends all of the user's sessions and blocks logins until you enable the user again. Contacts and messages are kept." } };
    dialog(
        &admin,
        &form,
        &user,
        ("Disable this user?", "Disable the user", true),
        fields,
    )
}

async fn enable(admin: Admin, mut form: Form) -> Page {
    let user = user(&admin, &form).await?;
    if admin
        .submit(&mut form, |_| {
            Ok(Request::EnableUser {
                name: user.jid.clone(),
            })
        })
        .await
    {
        return done("/user", &user.jid, "enabled");
    }
    let fields = html! {
        @if user.disabled_reasons.contains(&DisabledReason::Directory) { p.note { "This user was removed, disabled or renamed in the directory. To allow logins, also restore the directory entry or set a password. Do not enable the account for a new person with the same name, who could get its data." } }
        p { "The user will be able to log in again and receive any offline messages." }
    };
    dialog(
        &admin,
        &form,
        &user,
        ("Enable this user?", "Enable the user", false),
        fields,
    )
}

async fn end(admin: Admin, mut form: Form) -> Page {
    let user = user(&admin, &form).await?;
    let resource = form.get("resource").to_owned();
    if admin
        .submit(&mut form, |_| {
            Ok(Request::EndSession {
                name: user.jid.clone(),
                resource: resource.clone(),
            })
        })
        .await
    {
        return done("/user", &user.jid, "ended");
    }
    let fields = html! {
        (form.hidden("resource"))
        p { "The device " strong { (text(&resource)) } " will be disconnected and removed from \
             its rooms. To prevent the device from logging in again, first change the user's \
             password, here or in the directory." }
    };
    dialog(
        &admin,
        &form,
        &user,
        ("End this session?", "End the session", true),
        fields,
    )
}

async fn revoke(admin: Admin, mut form: Form) -> Page {
    let user = user(&admin, &form).await?;
    let device = form.trimmed("device");
    let request = |_: &Form| {
        Ok(Request::RevokeDevice {
            name: user.jid.clone(),
            device: device.clone(),
        })
    };
    if admin.submit(&mut form, request).await {
        return done("/user", &user.jid, "revoked");
    }
    let fields = html! {
        (form.hidden("device"))
        p { "This ends the tokens, the session and the push registration of the device " strong { (text(&device)) } "." }
        p.note { "A device that has stored the password can log in again. For a lost phone, also use \"Lock out devices\"." }
    };
    dialog(
        &admin,
        &form,
        &user,
        ("Revoke this device?", "Revoke the device", true),
        fields,
    )
}

async fn lock_out(admin: Admin, mut form: Form) -> Page {
    let user = user(&admin, &form).await?;
    let request = |form: &Form| {
        let disables = user.directory || form.is_checked("disable");
        let password = (!disables)
            .then(|| form.typed_twice("password"))
            .transpose()?;
        Ok(Request::LockOutUser {
            name: user.jid.clone(),
            password,
        })
    };
    if admin.submit(&mut form, request).await {
        return done("/user", &user.jid, "locked");
    }
    let fields = html! {
        p { "This ends all of the user's sessions and removes all push registrations. Contacts and messages are kept." }
        @if user.directory {
            p.note { "This user comes from a directory and will be disabled. Change the credentials in the directory before you enable the user again." }
        } @else {
            (form.secret_twice("password", "New password", ""))
            (form.checkbox("disable", "Disable the user instead", false))
        }
    };
    dialog(
        &admin,
        &form,
        &user,
        ("Lock out all devices?", "Lock out the devices", true),
        fields,
    )
}

async fn offline(admin: Admin, mut form: Form) -> Page {
    let user = user(&admin, &form).await?;
    let request = |form: &Form| {
        let from = Some(form.trimmed("from")).filter(|it| !it.is_empty());
        Ok(Request::DeleteOfflineMessages {
            name: user.jid.clone(),
            from,
        })
    };
    if admin.submit(&mut form, request).await {
        return done("/user", &user.jid, "offline");
    }
    let fields = html! {
        p { "The user has " strong { (count(user.waiting, "offline message")) } ". The sender of each deleted message receives an error. This cannot be undone." }
        (form.field(Kind::Name, "from", "Sender", "", "An address or a domain. Leave empty to delete the messages from all senders."))
    };
    dialog(
        &admin,
        &form,
        &user,
        ("Delete the offline messages?", "Delete the messages", true),
        fields,
    )
}

async fn remove(admin: Admin, mut form: Form) -> Page {
    let user = user(&admin, &form).await?;
    if form.is_sent()
        && form.is_checked("erase_messages")
        && let Some(fields) = erase_messages(&admin, &form, &user.jid).await?
    {
        let texts = ("Remove this user?", "Continue", true);
        return dialog(&admin, &form, &user, texts, fields);
    }
    if admin
        .submit(&mut form, |_| {
            Ok(Request::RemoveUser {
                name: user.jid.clone(),
            })
        })
        .await
    {
        return done(SECTION, "", "removed");
    }
    let name = user.jid.clone();
    let erased = admin.erased(ErasureTarget::User { name }.into()).await?;
    let names = vec![user.jid.clone()];
    let losses = admin.request(call::ListHoldings { names }).await?.losses();
    let fields = html! {
        p { "This erases the user's contacts, message archive, files and offline messages. Files that the user has shared in chats and rooms are lost to everybody; disabling the user keeps them. This cannot be undone." }
        (erased)
        @if !losses.is_empty() { p.note { "Others are affected:" } ul { @for it in &losses { li { (text(it)) } } } }
        @if !user.roles.is_empty() { p.note { "Settings name this user as " (user.roles.join(", ")) ". Assign these roles to somebody else." } }
        (form.checkbox("erase_messages", "Also erase the user's messages in all rooms", false))
        p { "To keep the data, " a href=(about("/user/disable", &user.jid)) { "disable the user" } "." }
    };
    dialog(
        &admin,
        &form,
        &user,
        ("Remove this user?", "Remove the user", true),
        fields,
    )
}

pub(super) fn dialog(
    admin: &Admin,
    form: &Form,
    user: &UserDetails,
    (heading, button, destroys): (&str, &str, bool),
    fields: Markup,
) -> Page {
    let fields = html! { (form.hidden("name")) (fields) };
    let back = &about("/user", &user.jid);
    admin.dialog(
        form,
        Dialog {
            section: SECTION,
            heading,
            object: &user.jid,
            fields,
            button,
            destroys,
            back,
        },
    )
}
