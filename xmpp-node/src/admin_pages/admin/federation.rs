//! The page of federation, with its links and blocked domains, and the page of spam reports.

use axum::routing::get;
use maud::{Html, html};
use xmpp_admin_pages::page::{card, rows, when};
use xmpp_base::runtime::managed;
use xmpp_core::jid::Jid;
use xmpp_node_api::admin::{
    AdminError, ErrorCode, Federation, FederationMember, FederationMode, Request, SpamReport, call,
};
use xmpp_node_api::status::FederationLink;

use super::form::{Form, Kind, invalid};
use super::lists::{List, none, search_form};
use super::parts::{ACTION, action_table, number, table, text, url};
use super::{Admin, Dialog, Page, Routes};

const SECTION: &str = "/federation";
const REPORTS: &str = "/federation/reports";

pub(super) fn routes() -> Routes {
    Routes::new()
        .route(SECTION, get(show))
        .route(REPORTS, get(reports))
        .route("/federation/block", get(block).post(block))
        .route("/federation/unblock", get(unblock).post(unblock))
        .route("/federation/dismiss", get(dismiss).post(dismiss))
}

async fn show(admin: Admin, form: Form) -> Page {
    let state = admin.request(call::ShowFederation {}).await?;
    let links = admin
        .request(call::ListFederationLinks { remote: None })
        .await?;
    let blocked = admin.request(call::ListBlockedDomains {}).await?.domains;
    let actions = html! {
        a.button href="/federation/block" { "Block a domain" }
        a.button href=(REPORTS) { "Spam reports" }
    };
    let columns = [
        "Remote domain",
        "Local domain",
        "State",
        "Member",
        "Queued",
        "Last error",
        "Next attempt (UTC)",
    ];
    let linked = List::of(&form, "link", &links.links, |it| {
        format!("{} {}", it.remote, it.local)
    });
    let link_list = html! {
        (table(columns, linked.entries.iter().copied().map(link), none(&form, "There are no links.")))
        (linked.pager)
        @if links.total > links.links.len() as u64 { p.sub { "The list has only " (links.links.len()) " of " (number(links.total)) " links." } }
    };

    let blocked = List::of(&form, "after", &blocked, String::clone);
    let row = |domain: &&String| {
        let unblock = url("/federation/unblock", &[("domains", domain)]);
        [
            text(domain),
            html! { @if admin.may_change() { a href=(unblock) { "Unblock" span.unseen { " " (text(domain)) } } } },
        ]
    };
    let blocked_list = html! {
        (action_table(["Domain, with its subdomains", ACTION], blocked.entries.iter().map(row), none(&form, "No domain is blocked.")))
        (blocked.pager)
    };
    let is_on = state.members.iter().any(|it| it.status.is_some());
    let main = html! {
        h1 { "Federation" }
        (admin.report(&form))
        (admin.actions(actions))
        (card("settings", "Settings", settings(&state.settings)))
        (search_form(&form, "Remote domain", &[]))
        @if is_on {
            (card("members", "Members", table(["Member", "Ports", "Incoming streams"], state.members.iter().map(member), "")))
            (card("links", "Links", link_list))
        }
        (card("blocked", "Blocked domains", blocked_list))
    };
    Ok(admin.page(SECTION, "Federation", main))
}

fn settings(settings: &Federation) -> Html {
    let list = |names: &std::collections::BTreeSet<String>| {
        text(&Vec::from_iter(names.iter().cloned()).join(", "))
    };
    let on = settings
        .domains
        .iter()
        .filter(|(_, it)| it.mode != FederationMode::Off);
    let domains = on.map(|(name, it)| {
        let is_list = it.mode == FederationMode::List;
        [
            text(name),
            html! { (it.mode.name()) @if is_list && it.push { ", and push" } },
            html! { @if is_list { (list(&it.allow)) } },
            html! { @if it.reject_strangers { "rejected" } @else if it.mode != FederationMode::Push { "accepted" } },
        ]
    });
    let none = managed::either(
        "Federation is disabled. To enable it, run `xmpp federation enable`, or set \
         `spec.federation` on Kubernetes.",
        "Federation is disabled. To enable it, set `spec.federation`.",
    );
    let trusted = settings.trusted.keys().cloned().collect();
    let others = [
        ("Open room services", &settings.room_services),
        ("Bridges", &settings.bridges),
        ("Allowed networks", &settings.allowed_networks),
        ("Domains with their own trusted certificates", &trusted),
    ];
    let others = others.into_iter().filter(|(_, it)| !it.is_empty());
    html! {
        (table(["Domain", "Mode", "Allowed domains", "Strangers"], domains, &none))
        @if others.clone().next().is_some() { (rows(others.map(|(label, it)| (label, list(it))))) }
    }
}

fn member(member: &FederationMember) -> [Html; 3] {
    let ports = member.status.iter().flat_map(|it| &it.ports);
    [
        text(&member.name),
        html! {
            @for port in ports { div { (port.address) @if let Some(error) = &port.error { " is closed: " (text(error)) } } }
            @if let Some(error) = &member.error { (text(error)) }
        },
        html! { @if let Some(status) = &member.status { (number(status.incoming_streams)) } },
    ]
}

fn link(link: &FederationLink) -> [Html; 7] {
    [
        text(&link.remote),
        text(&link.local),
        html! { (link.state.name()) },
        link.node.as_deref().map(text).unwrap_or_default(),
        html! { (number(link.queue.stanzas)) },
        link.last_error.as_deref().map(text).unwrap_or_default(),
        link.next_attempt.map(when).unwrap_or_default(),
    ]
}

async fn reports(admin: Admin, form: Form) -> Page {
    admin.require_admin()?;
    let all = admin.request(call::ListSpamReports {}).await?;
    let columns = [
        "Reported address",
        "Time (UTC)",
        "Reporter",
        "Reason",
        "Comment",
        ACTION,
    ];
    let main = html! {
        h1 { "Spam reports" }
        (admin.report(&form))
        (card("reports", "Newest first", action_table(columns, all.iter().rev().map(spam_report), "There are no reports.")))
    };
    Ok(admin.page(SECTION, "Spam reports", main))
}

fn spam_report(report: &SpamReport) -> [Html; 6] {
    let dismiss = url("/federation/dismiss", &[("id", &report.id.to_string())]);
    [
        text(&report.reported),
        when(report.time),
        text(&report.reporter),
        text(&report.reason),
        text(&report.text),
        html! { a href=(dismiss) { "Dismiss" span.unseen { " the report " (report.id) } } },
    ]
}

async fn block(admin: Admin, mut form: Form) -> Page {
    let request = |form: &Form| {
        Ok(Request::BlockDomains {
            domains: vec![form.trimmed("domains")],
        })
    };
    if admin.submit(&mut form, request).await? {
        return admin.done(&form, SECTION, "The domain was blocked.");
    }
    let hint = "Its subdomains are blocked too. Its users leave all rooms, and queued stanzas return to their senders. Contacts are kept.";
    let field = form.field(Kind::Name, "domains", "Remote domain", hint);
    admin.dialog(
        &form,
        Dialog::new(SECTION, "Block a domain", "Block"),
        field,
    )
}

async fn unblock(admin: Admin, mut form: Form) -> Page {
    let blocked = admin.request(call::ListBlockedDomains {}).await?.domains;
    let request = |form: &Form| {
        let domain = Jid::parse(&form.trimmed("domains"))
            .map_or_else(|_| String::new(), |it| it.to_string());
        if let Some(parent) = blocked
            .iter()
            .find(|it| domain.ends_with(&format!(".{it}")))
        {
            return Err(invalid(
                "domains",
                &format!("is blocked as a subdomain of {parent}, so unblock that domain first"),
            ));
        }
        match blocked.contains(&domain) {
            true => Ok(Request::UnblockDomains {
                domains: vec![domain],
            }),
            false => Err(invalid("domains", "is not in the list of blocked domains")),
        }
    };
    if admin.submit(&mut form, request).await? {
        return admin.done(&form, SECTION, "The domain was unblocked.");
    }
    let field = form.field(Kind::Name, "domains", "Blocked domain", "");
    admin.dialog(
        &form,
        Dialog::new(SECTION, "Unblock a domain", "Unblock"),
        field,
    )
}

async fn dismiss(admin: Admin, mut form: Form) -> Page {
    let all = admin.request(call::ListSpamReports {}).await?;
    let report = all.iter().find(|it| it.id.to_string() == form.get("id"));
    let report = report
        .ok_or_else(|| AdminError::new(ErrorCode::NotFound, "the report no longer exists"))?;

    let ids = vec![report.id];
    if admin
        .confirm(&mut form, Request::DismissSpamReports { ids })
        .await?
    {
        return admin.done(&form, REPORTS, "The report was dismissed.");
    }
    let fields = html! { (form.hidden("id")) p { "The report is deleted. The reporter's own blocklist is unchanged." } };
    let dialog = Dialog::new(SECTION, "Dismiss this report?", "Dismiss");
    admin.dialog(&form, dialog.about(&report.reported, REPORTS), fields)
}
