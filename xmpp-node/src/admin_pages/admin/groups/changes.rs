//! The dialogs that create, change and remove a group.

use axum::routing::get;
use maud::{Html, html};
use xmpp_node_api::admin::{Group, GroupChange, GroupDetails, GroupMember, Request};

use super::names::Existing;
use super::{SECTION, details, link};
use crate::admin_pages::admin::form::{Form, Kind, invalid};
use crate::admin_pages::admin::parts::{count, text};
use crate::admin_pages::admin::{Admin, Dialog, Page, Routes};

pub(super) fn routes() -> Routes {
    Routes::new()
        .route("/groups/add", get(create).post(create))
        .route("/group/add", get(add).post(add))
        .route("/group/take", get(take).post(take))
        .route("/group/everyone", get(everyone).post(everyone))
        .route("/group/rename", get(rename).post(rename))
        .route("/group/remove", get(remove).post(remove))
}

async fn create(admin: Admin, mut form: Form) -> Page {
    let name = form.trimmed("name");
    let existing = Existing::read(&admin).await?;
    let request = |form: &Form| {
        // The request would change that group.
        if existing.contains(form.given("domain").as_deref(), &name) {
            return Err(invalid("name", "a group with this name already exists"));
        }
        Ok(change(form, &name, Some(form.is_checked("everyone"))))
    };
    if admin.submit(&mut form, request).await? {
        return saved(&admin, &form, &name);
    }

    let fields = html! {
        (form.field(Kind::Text, "name", "Name", "Apps show it in the contact list."))
        (form.field(Kind::Name, "domain", "Domain", "The default is the first domain."))
        (everyone_field(&form, false))
        (additions(&form))
    };
    admin.dialog(
        &form,
        Dialog::new(SECTION, "Create a group", "Create the group"),
        fields,
    )
}

async fn add(admin: Admin, mut form: Form) -> Page {
    let group = details(&admin, &mut form).await?.group;
    if admin
        .submit(&mut form, |it| Ok(change(it, &group.name, None)))
        .await?
    {
        return saved(&admin, &form, &group.name);
    }

    let dialog = dialog(&group, "Add members or rooms", "Add");
    admin.dialog(&form, dialog, additions(&form))
}

async fn take(admin: Admin, mut form: Form) -> Page {
    let GroupDetails { group, members } = details(&admin, &mut form).await?;
    let request = change(&form, &group.name, None);
    if admin.confirm(&mut form, request).await? {
        return saved(&admin, &form, &group.name);
    }

    let users = form.lines("remove_members");
    let member = members.iter().find(|it| users.contains(&it.jid));
    let stays = group.everyone || member.is_some_and(GroupMember::is_kept_by_directory);

    let fields = html! {
        (form.hidden("remove_members")) (form.hidden("remove_rooms"))
        @for user in &users {
            @if stays { p { (text(user)) " stays in this group for as long as it includes all users, or the directory lists this member." } }
            @else { p { (text(user)) " loses the contacts and rooms of this group." } }
        }
        @for room in form.lines("remove_rooms") { p { "The members lose " (text(&room)) ". The room and its history remain." } }
    };
    let dialog = dialog(&group, "Remove from this group?", "Remove").destructive();
    admin.dialog(&form, dialog, fields)
}

async fn everyone(admin: Admin, mut form: Form) -> Page {
    let group = details(&admin, &mut form).await?.group;
    let request = |it: &Form| Ok(change(it, &group.name, it.switched("everyone")));
    if admin.submit(&mut form, request).await? {
        return saved(&admin, &form, &group.name);
    }

    let fields = everyone_field(&form, group.everyone);
    let dialog = dialog(&group, "Change who is included", "Save");
    admin.dialog(&form, dialog, fields)
}

async fn rename(admin: Admin, mut form: Form) -> Page {
    let group = details(&admin, &mut form).await?.group;
    let request = |form: &Form| {
        Ok(Request::RenameGroup {
            name: group.name.clone(),
            domain: Some(group.domain.clone()),
            new_name: form.trimmed("new_name"),
        })
    };
    if admin.submit(&mut form, request).await? {
        return saved(&admin, &form, &form.trimmed("new_name"));
    }

    let hint = "The group keeps its members, rooms and invitations.";
    let fields = form.setting(Kind::Text, "new_name", "New name", &group.name, hint);
    let dialog = dialog(&group, "Rename the group", "Rename");
    admin.dialog(&form, dialog, fields)
}

async fn remove(admin: Admin, mut form: Form) -> Page {
    let group = details(&admin, &mut form).await?.group;
    let request = Request::RemoveGroup {
        name: group.name.clone(),
        domain: Some(group.domain.clone()),
    };
    if admin.confirm(&mut form, request).await? {
        return admin.done(&form, SECTION, "The group was removed.");
    }

    let fields = html! {
        p { (count(group.size + group.left_out, "member")) " will lose the contacts and rooms of this group. The rooms and their history remain." }
    };
    let dialog = dialog(&group, "Remove this group?", "Remove the group").destructive();
    admin.dialog(&form, dialog, fields)
}

fn everyone_field(form: &Form, is_on: bool) -> Html {
    let hint = "Present and future users of the domain, of whom up to 1000 share contacts. Otherwise the group has only those whom you add.";
    form.setting(
        Kind::Checkbox,
        "everyone",
        "Include all users",
        if is_on { "on" } else { "" },
        hint,
    )
}

fn additions(form: &Form) -> Html {
    html! {
        (form.field(Kind::Lines, "add_members", "Members", "One name or address per line."))
        (form.field(Kind::Lines, "add_rooms", "Rooms", "One existing room per line. Members can enter these rooms and read their history."))
    }
}

fn change(form: &Form, name: &str, everyone: Option<bool>) -> Request {
    Request::SetGroup(Box::new(GroupChange {
        name: name.to_owned(),
        domain: form.given("domain"),
        everyone,
        add_members: form.lines("add_members"),
        remove_members: form.lines("remove_members"),
        add_rooms: form.lines("add_rooms"),
        remove_rooms: form.lines("remove_rooms"),
        ..GroupChange::default()
    }))
}

fn saved(admin: &Admin, form: &Form, name: &str) -> Page {
    let page = link(name, &form.trimmed("domain"));
    admin.done(form, &page, "The group was saved.")
}

fn dialog<'a>(group: &'a Group, heading: &'a str, button: &'a str) -> Dialog<'a> {
    Dialog::new(SECTION, heading, button).about(&group.name, link(&group.name, &group.domain))
}
