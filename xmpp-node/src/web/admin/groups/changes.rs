//! The dialogs that create, change and remove a group.

use axum::response::{IntoResponse as _, Redirect};
use axum::routing::get;
use maud::{Markup, html};
use xmpp_node_api::admin::{Group, GroupChange, GroupDetails, GroupMember, Request};

use super::names::Existing;
use super::{SECTION, details, domain, link};
use crate::web::admin::access::outlasting;
use crate::web::admin::form::{Form, Kind};
use crate::web::admin::parts::{count, done, text};
use crate::web::admin::{Admin, Dialog, Page, Routes};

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
        let name = existing.new_name(form, "name", None)?;
        Ok(change(form, &name, Some(form.is_checked("everyone"))))
    };
    if admin.submit(&mut form, request).await {
        return saved(&name, &form.trimmed("domain"));
    }

    let fields = html! {
        (form.field(Kind::Text, "name", "Name", "", "Apps show it in the contact list."))
        (form.field(Kind::Name, "domain", "Domain", "", "The default is the first domain."))
        (everyone_field(&form, false))
        (additions(&form))
    };
    let dialog = Dialog {
        section: SECTION,
        heading: "Create a group",
        object: "",
        fields,
        button: "Create the group",
        destroys: false,
        back: SECTION,
    };
    admin.dialog(&form, dialog)
}

async fn add(admin: Admin, mut form: Form) -> Page {
    let group = details(&admin, &form).await?.group;
    if admin
        .submit(&mut form, |it| Ok(change(it, &group.name, None)))
        .await
    {
        return saved(&group.name, &group.domain);
    }

    let labels = ("Add members or rooms", "Add", false);
    dialog(&admin, &form, &group, labels, additions(&form))
}

async fn take(admin: Admin, mut form: Form) -> Page {
    let GroupDetails { group, members } = details(&admin, &form).await?;
    if admin
        .submit(&mut form, |it| Ok(change(it, &group.name, None)))
        .await
    {
        return saved(&group.name, &group.domain);
    }

    let users = form.lines("remove_members");
    let member = members.iter().find(|it| users.contains(&it.jid));
    let stays = group.everyone || member.is_some_and(GroupMember::is_kept_by_directory);
    let room = form.lines("remove_rooms").pop();
    let kept = outlasting(
        &admin,
        &group,
        member.map(|it| it.jid.as_str()),
        room.as_deref(),
    )
    .await?;

    let fields = html! {
        (form.hidden("remove_members")) (form.hidden("remove_rooms"))
        @for user in &users {
            @if stays { p { (text(user)) " stays in this group for as long as it includes all users, or the directory lists this member." } }
            @else { p { (text(user)) " loses the contacts and rooms of this group." } }
        }
        @for room in form.lines("remove_rooms") { p { "The members lose " (text(&room)) ". The room and its history remain." } }
        (kept)
    };
    dialog(
        &admin,
        &form,
        &group,
        ("Remove from this group?", "Remove", true),
        fields,
    )
}

async fn everyone(admin: Admin, mut form: Form) -> Page {
    let group = details(&admin, &form).await?.group;
    let request = |it: &Form| Ok(change(it, &group.name, Some(it.is_checked("everyone"))));
    if admin.submit(&mut form, request).await {
        return saved(&group.name, &group.domain);
    }

    let fields = everyone_field(&form, group.everyone);
    dialog(
        &admin,
        &form,
        &group,
        ("Change who is included", "Save", false),
        fields,
    )
}

async fn rename(admin: Admin, mut form: Form) -> Page {
    let group = details(&admin, &form).await?.group;
    let existing = Existing::read(&admin).await?;
    let request = |form: &Form| {
        Ok(Request::RenameGroup {
            name: group.name.clone(),
            domain: Some(group.domain.clone()),
            new_name: existing.new_name(form, "new_name", Some(&group.name))?,
        })
    };
    if admin.submit(&mut form, request).await {
        return saved(&form.trimmed("new_name"), &group.domain);
    }

    let hint = "The group keeps its members, rooms and invitations.";
    let fields = form.field(Kind::Text, "new_name", "New name", &group.name, hint);
    dialog(
        &admin,
        &form,
        &group,
        ("Rename the group", "Rename", false),
        fields,
    )
}

async fn remove(admin: Admin, mut form: Form) -> Page {
    let group = details(&admin, &form).await?.group;
    let request = Request::RemoveGroup {
        name: group.name.clone(),
        domain: Some(group.domain.clone()),
    };
    if admin.submit(&mut form, |_| Ok(request)).await {
        return done(SECTION, "", "removed");
    }

    let kept = outlasting(&admin, &group, None, None).await?;
    let fields = html! {
        p { (count(group.size + group.left_out, "member")) " will lose the contacts and rooms of this group. The rooms and their history remain." }
        (kept)
    };
    dialog(
        &admin,
        &form,
        &group,
        ("Remove this group?", "Remove the group", true),
        fields,
    )
}

fn everyone_field(form: &Form, is_on: bool) -> Markup {
    let hint = "Present and future users of the domain, of whom up to 1000 share contacts. Otherwise the group has only those whom you add.";
    form.field(
        Kind::Checkbox,
        "everyone",
        "Include all users",
        if is_on { "on" } else { "" },
        hint,
    )
}

fn additions(form: &Form) -> Markup {
    html! {
        (form.field(Kind::Lines, "add_members", "Members", "", "One name or address per line."))
        (form.field(Kind::Lines, "add_rooms", "Rooms", "", "One existing room per line. Members can enter these rooms and read their history."))
    }
}

fn change(form: &Form, name: &str, everyone: Option<bool>) -> Request {
    Request::SetGroup(Box::new(GroupChange {
        name: name.to_owned(),
        domain: domain(form),
        everyone,
        add_members: form.lines("add_members"),
        remove_members: form.lines("remove_members"),
        add_rooms: form.lines("add_rooms"),
        remove_rooms: form.lines("remove_rooms"),
        ..GroupChange::default()
    }))
}

fn saved(name: &str, domain: &str) -> Page {
    Ok(Redirect::to(&(link(name, domain) + "&done=saved")).into_response())
}

fn dialog(
    admin: &Admin,
    form: &Form,
    group: &Group,
    (heading, button, destroys): (&str, &str, bool),
    fields: Markup,
) -> Page {
    let dialog = Dialog {
        section: SECTION,
        heading,
        object: &group.name,
        fields: html! { (form.hidden("name")) (form.hidden("domain")) (fields) },
        button,
        destroys,
        back: &link(&group.name, &group.domain),
    };
    admin.dialog(form, dialog)
}
