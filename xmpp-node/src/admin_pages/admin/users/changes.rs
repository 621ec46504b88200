//! The dialogs that add, change and remove a user.

use axum::routing::get;
use maud::html;
use xmpp_node_api::admin::{
    AdminError, DisabledReason, ErasedAuthor, ErasureScope, ErasureTarget, Request, UserDetails,
    call,
};

use super::personal_data::{erase_messages, export};
use super::{SECTION, user};
use crate::admin_pages::admin::form::{Form, Kind, WHOLE_DOMAIN, invalid};
use crate::admin_pages::admin::parts::{about, count, text};
use crate::admin_pages::admin::{Admin, Dialog, Page, Routes};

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
    if admin.submit(&mut form, |form| put(form, false)).await? {
        return admin.done(&form, &about("/user", &name), "The user was added.");
    }
    let fields = html! {
        (form.field(Kind::Name, "name", "Name or address", "If you enter a name without a \
             domain, such as ann, the user is added to the first domain."))
        (form.secret_twice("password", "Password", ""))
    };
    admin.dialog(
        &form,
        Dialog::new(SECTION, "Add a user", "Add the user"),
        fields,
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
    let user = user(&admin, &mut form).await?;
    if admin.submit(&mut form, |form| put(form, true)).await? {
        return admin.done(&form, &about("/user", &user.jid), "The password is set.");
    }
    let fields = html! {
        @if user.directory { p.note { "This user comes from a directory. A password that you set here stops working the next time the directory verifies the user. The domain must also allow password login. For a lost device, use \"Lock out devices\"." } }
        (form.secret_twice("password", "New password", "With a new password, all devices of the user must log in again."))
    };
    let dialog = dialog(&user, "Set a password", "Set the password");
    admin.dialog(&form, dialog, fields)
}

async fn groups(admin: Admin, mut form: Form) -> Page {
    let user = user(&admin, &mut form).await?;
    let request = |form: &Form| {
        Ok(Request::SetUser {
            name: user.jid.clone(),
            display_name: form.edited("display_name"),
            groups: edited_groups(form, &user.groups)?,
        })
    };
    if admin.submit(&mut form, request).await? {
        return admin.done(
            &form,
            &about("/user", &user.jid),
            "The display name and groups were saved.",
        );
    }
    let fields = html! {
        @if user.directory { p.note { "This user comes from a directory, which may overwrite the display name. Groups from LDAP can be changed only there. Those from another directory return if a later login has them." } }
        (form.setting(Kind::Text, "display_name", "Display name", &user.display_name, "The members of the user's groups see this name."))
        (form.setting(Kind::Lines, "groups", "Shared groups", &user.groups.join("\n"), "Enter one group per line. The members of a group have each other as contacts, and share its rooms."))
    };
    let dialog = dialog(&user, "Change name and groups", "Save");
    admin.dialog(&form, dialog, fields)
}

/// The user's groups with the lines that the visitor has added, and without those that were
/// deleted. What others have changed meanwhile stays.
fn edited_groups(form: &Form, present: &[String]) -> Result<Option<Vec<String>>, AdminError> {
    if form.edited("groups").is_none() {
        return Ok(None);
    }
    let typed = form.lines("groups");
    let shown = form.shown("groups");
    let was_shown = |name: &str| shown.lines().any(|it| it.trim() == name);

    // A deleted line that matches nothing may be a group that the user has under a new name.
    let is_gone = |line: &&str| {
        let mut known = typed.iter().chain(present);
        known.all(|it| it.trim() != line.trim())
    };
    if let Some(gone) = shown.lines().find(is_gone)
        && let Some(new) = present.iter().find(|it| !was_shown(it.trim()))
    {
        let text = format!("has changed meanwhile: the user is now in {new}, and not in {gone}");
        return Err(invalid("groups", &text).with_fix("open this form again"));
    }

    // The name of an existing group can end with a space.
    let stays = |it: &&String| !was_shown(it.trim()) || typed.iter().any(|line| line == it.trim());
    let added = typed
        .iter()
        .filter(|it| !was_shown(it) && !present.contains(it));
    let groups = present.iter().filter(stays).chain(added);
    Ok(Some(groups.cloned().collect()))
}

async fn rename(admin: Admin, mut form: Form) -> Page {
    let user = user(&admin, &mut form).await?;
    let typed = form.trimmed("new_name");
    let request = |_: &Form| {
        Ok(Request::RenameUser {
            name: user.jid.clone(),
            new_name: typed.clone(),
        })
    };
    if admin.submit(&mut form, request).await? {
        let name = typed.split('@').next().unwrap_or_default();
        let domain = user.jid.rsplit('@').next().unwrap_or_default();
        return admin.done(
            &form,
            &about("/user", &format!("{name}@{domain}")),
            "The user was renamed.",
        );
    }

    let fields = html! {
        @if user.directory { p.note { "This user comes from a directory. Change the name there first." } }
        p { "The user keeps the password, contacts, rooms, history and files. All sessions end, and each device must log in with the new address. Apps may be unable to read earlier encrypted messages." }
        (form.field(Kind::Name, "new_name", "New user name", "The part of the address before the @. The domain stays the same."))
    };
    let dialog = dialog(&user, "Rename this user?", "Rename the user").destructive();
    admin.dialog(&form, dialog, fields)
}

async fn disable(admin: Admin, mut form: Form) -> Page {
    let user = user(&admin, &mut form).await?;
    let request = Request::DisableUser {
        name: user.jid.clone(),
    };
    if admin.confirm(&mut form, request).await? {
        return admin.done(&form, &about("/user", &user.jid), "The user is disabled.");
    }
    let fields = html! { p { "This ends all of the user's sessions and blocks logins until you enable the user again. Contacts and messages are kept." } };
    let dialog = dialog(&user, "Disable this user?", "Disable the user").destructive();
    admin.dialog(&form, dialog, fields)
}

async fn enable(admin: Admin, mut form: Form) -> Page {
    let user = user(&admin, &mut form).await?;
    let request = Request::EnableUser {
        name: user.jid.clone(),
    };
    if admin.confirm(&mut form, request).await? {
        return admin.done(
            &form,
            &about("/user", &user.jid),
            "The user can log in again.",
        );
    }
    let fields = html! {
        @if user.disabled_reasons.contains(&DisabledReason::Directory) { p.note { "This user was removed, disabled or renamed in the directory. To allow logins, also restore the directory entry or set a password. Do not enable the account for a new person with the same name, who could get its data." } }
        p { "The user will be able to log in again and receive any offline messages." }
    };
    let dialog = dialog(&user, "Enable this user?", "Enable the user");
    admin.dialog(&form, dialog, fields)
}

async fn end(admin: Admin, mut form: Form) -> Page {
    let user = user(&admin, &mut form).await?;
    let resource = form.get("resource").to_owned();
    let request = Request::EndSession {
        name: user.jid.clone(),
        resource: resource.clone(),
    };
    if admin.confirm(&mut form, request).await? {
        return admin.done(&form, &about("/user", &user.jid), "The session has ended.");
    }
    let fields = html! {
        (form.hidden("resource"))
        p { "The device " strong { (text(&resource)) } " will be disconnected and removed from \
             its rooms. To prevent the device from logging in again, first change the user's \
             password, here or in the directory." }
    };
    let dialog = dialog(&user, "End this session?", "End the session").destructive();
    admin.dialog(&form, dialog, fields)
}

async fn revoke(admin: Admin, mut form: Form) -> Page {
    let user = user(&admin, &mut form).await?;
    let device = form.trimmed("device");
    let request = Request::RevokeDevice {
        name: user.jid.clone(),
        device: device.clone(),
    };
    if admin.confirm(&mut form, request).await? {
        return admin.done(&form, &about("/user", &user.jid), "The device was revoked.");
    }
    let fields = html! {
        (form.hidden("device"))
        p { "This ends the tokens, the session and the push registration of the device " strong { (text(&device)) } "." }
        p.note { "A device that has stored the password can log in again. For a lost phone, also use \"Lock out devices\"." }
    };
    let dialog = dialog(&user, "Revoke this device?", "Revoke the device").destructive();
    admin.dialog(&form, dialog, fields)
}

async fn lock_out(admin: Admin, mut form: Form) -> Page {
    let user = user(&admin, &mut form).await?;
    let request = |form: &Form| {
        let disables = user.directory || form.is_checked("disable");
        if disables && !form.get("password").is_empty() {
            return Err(invalid(
                "password",
                "must be empty if you disable the user instead",
            ));
        }
        let password = (!disables)
            .then(|| form.typed_twice("password"))
            .transpose()?;
        Ok(Request::LockOutUser {
            name: user.jid.clone(),
            password,
        })
    };
    if admin.submit(&mut form, request).await? {
        return admin.done(
            &form,
            &about("/user", &user.jid),
            "All devices of the user are locked out.",
        );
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
    let dialog = dialog(&user, "Lock out all devices?", "Lock out the devices").destructive();
    admin.dialog(&form, dialog, fields)
}

async fn offline(admin: Admin, mut form: Form) -> Page {
    let user = user(&admin, &mut form).await?;
    let domains = admin.domains().await?;
    let request = |form: &Form| {
        let has_sender = form.given("from").is_some() || form.is_checked(WHOLE_DOMAIN);
        let from = has_sender
            .then(|| form.address("from", &domains))
            .transpose()?;
        Ok(Request::DeleteOfflineMessages {
            name: user.jid.clone(),
            from,
        })
    };
    if admin.submit(&mut form, request).await? {
        let name = user.jid.clone();
        let left = admin.request(call::ShowUser { name }).await?.waiting;
        let deleted = count(user.waiting.saturating_sub(left), "offline message");
        let report = format!("The messages were deleted. Erased: {deleted}.");
        return admin.done(&form, &about("/user", &user.jid), &report);
    }
    let fields = html! {
        p { "The user has " strong { (count(user.waiting, "offline message")) } ". The sender of each deleted message receives an error. This cannot be undone." }
        (form.address_field("from", "Sender", "A name or an address. Leave empty to delete the messages from all senders."))
    };
    let dialog = dialog(&user, "Delete the offline messages?", "Delete the messages").destructive();
    admin.dialog(&form, dialog, fields)
}

async fn remove(admin: Admin, mut form: Form) -> Page {
    let user = user(&admin, &mut form).await?;
    let name = user.jid.clone();
    let mut scope = ErasureScope::from(ErasureTarget::User { name: name.clone() });
    if form.is_checked("erase_messages") {
        scope.author = Some(ErasedAuthor { name, former: None });
    }
    let mut size = admin.measure(&scope).await?;
    form.set_erasure(&scope, size);

    if form.is_sent() && scope.author.is_some() && form.validate().is_ok() {
        let erased = erase_messages(&admin, &form, &user.jid).await?;
        size.room_messages = Some(erased.messages);
        form.set_erasure(&scope, size);
        if let Some(fields) = erased.continuation(&form) {
            form.set_erasure(&scope, admin.measure(&scope).await?);
            let dialog = dialog(&user, "Remove this user?", "Continue").destructive();
            return admin.dialog(&form, dialog, fields);
        }
    }
    let request = Request::RemoveUser {
        name: user.jid.clone(),
    };
    if admin.confirm(&mut form, request).await? {
        return admin.done(&form, SECTION, "The user was removed.");
    }
    let names = vec![user.jid.clone()];
    let losses = admin.request(call::ListHoldings { names }).await?.losses();
    let fields = html! {
        p { "This erases the user's contacts, message archive, files and offline messages. Files that the user has shared in chats and rooms are lost to everybody; disabling the user keeps them. This cannot be undone." }
        @if !losses.is_empty() { p.note { "Others are affected:" } ul { @for it in &losses { li { (text(it)) } } } }
        @if !user.roles.is_empty() { p.note { "Settings name this user as " (user.roles.join(", ")) ". Assign these roles to somebody else." } }
        (form.field(Kind::Checkbox, "erase_messages", "Also erase the user's messages in all rooms", "You see their number before that."))
        p { "To keep the data, " a href=(about("/user/disable", &user.jid)) { "disable the user" } "." }
    };
    let dialog = dialog(&user, "Remove this user?", "Remove the user").destructive();
    admin.dialog(&form, dialog, fields)
}

pub(super) fn dialog<'a>(user: &'a UserDetails, heading: &'a str, button: &'a str) -> Dialog<'a> {
    Dialog::new(SECTION, heading, button).about(&user.jid, about("/user", &user.jid))
}
