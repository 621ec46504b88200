//! The list of domains, and the dialogs that add one, change how its users log in, and remove it.

use axum::routing::get;
use maud::{Html, html};
use xmpp_admin_pages::page::{Mood, badge, when, with_commands};
use xmpp_core::modules::muc::TENANT_GRACE_DAYS;
use xmpp_node_api::admin::{
    AdminError, Domain, DomainPart, DomainStatus, ErasureTarget, ErrorCode, MAX_PAGE, Request,
    Search, UserPage, call,
};
use xmpp_node_api::dns_name;

use super::form::{Form, Kind, invalid};
use super::parts::{ACTION, about, action_table, count, text, url};
use super::{Admin, Dialog, Page, Routes, Trouble};

const SECTION: &str = "/domains";

pub(super) fn routes() -> Routes {
    Routes::new()
        .route(SECTION, get(list))
        .route("/domains/add", get(add).post(add))
        .route("/domain/login", get(change).post(change))
        .route("/domain/remove", get(remove).post(remove))
}

async fn all(admin: &Admin) -> Result<Vec<DomainStatus>, Trouble> {
    Ok(admin.request(call::ListDomains {}).await?)
}

/// The domain that a form names, and the first of its users.
async fn domain(admin: &Admin, form: &mut Form) -> Result<(DomainStatus, UserPage), Trouble> {
    let found = all(admin)
        .await?
        .into_iter()
        .find(|it| it.name == form.get("name"));
    let domain = found
        .ok_or_else(|| AdminError::new(ErrorCode::UnknownDomain, "the domain does not exist"))?;
    let search = Search {
        domain: Some(domain.name.clone()),
        limit: Some(MAX_PAGE),
        ..Search::default()
    };
    let page = admin.request(call::FindUsers(search)).await?;

    // A domain has no ID, so it is known by its users.
    form.bind(Vec::from_iter(
        page.users.iter().map(|it| (&it.jid, it.incarnation)),
    ));
    Ok((domain, page))
}

async fn list(admin: Admin, form: Form) -> Page {
    let row = |domain: DomainStatus| {
        let link = |path, label: &str| html! { a href=(about(path, &domain.name)) { (label) span.unseen { " " (domain.name) } } };
        [
            html! { (domain.name) @if domain.first { " " span.sub { "first domain" } } @if domain.reach.is_some() { " " span.sub { "closed" } } },
            log_ins(&domain),
            html! { @match domain.certificate_expires { Some(end) => { "domain certificate, expires " (when(end)) }, None => "node certificate" } },
            html! {
                a href=(url("/users", &[("domain", &domain.name)])) { "Users" span.unseen { " of " (domain.name) } }
                @if admin.may_change() {
                    (link("/domain/login", "Change"))
                    @if !domain.first { (link("/domain/remove", "Remove")) }
                }
            },
        ]
    };
    let domains = all(&admin).await?;
    let main = html! {
        div.title {
            h1 { "Domains" }
            (admin.actions(html! { a.button.primary href="/domains/add" { "Add a domain" } }))
        }
        (admin.report(&form))
        div.card { (action_table(["Domain", "Login method", "Certificate", ACTION], domains.into_iter().map(row), "This node is not in a cluster yet.")) }
        p.sub { (with_commands("To configure directories, tokens and certificates, use `xmpp domain`, or `spec.domains` on Kubernetes.")) }
    };
    Ok(admin.page(SECTION, "Domains", main))
}

fn log_ins(domain: &DomainStatus) -> Html {
    let fault = |fault: Option<&str>| html! { @if let Some(fault) = fault { " " (badge(Mood::Bad, "fault")) (text(fault)) } };
    html! {
        ul.plain-list {
            @if let Some(directory) = &domain.directory { li { (text(&directory.place)) (fault(directory.fault.as_ref().map(|it| it.what.as_str()))) } }
            @if domain.passwords { li { "passwords" } }
            @if let Some(tokens) = &domain.tokens { li { "tokens: " (text(tokens)) (fault(domain.keys_fault.as_deref())) } }
            @if domain.anonymous { li { "anonymous" } }
        }
    }
}

fn switches(form: &Form, passwords: bool, anonymous: bool) -> Html {
    html! {
        fieldset {
            legend { "Login methods" }
            (form.checkbox("passwords", "Password login", passwords))
            (form.checkbox("anonymous", "Anonymous login (no password required)", anonymous))
        }
    }
}

/// The request that sets what the form has, and keeps the rest.
fn put(form: &Form, name: String, present: Option<&DomainStatus>) -> Request {
    let switch = |name, is_on: Option<bool>| {
        let kept = is_on.filter(|_| form.switched(name).is_none());
        kept.unwrap_or_else(|| form.is_checked(name))
    };
    let anonymous = switch("anonymous", present.map(|it| it.anonymous));
    let domain = Domain {
        name,
        passwords: switch("passwords", present.map(|it| it.passwords)),
        anonymous,
        resources: present.and_then(|it| it.resources),
        ..Domain::default()
    };
    let mut keep = vec![
        DomainPart::Tokens,
        DomainPart::Certificate,
        DomainPart::Relays,
        DomainPart::Directory,
    ];
    keep.extend(
        present
            .filter(|it| it.anonymous == anonymous)
            .map(|_| DomainPart::Anonymous),
    );
    Request::PutDomain {
        domain: Box::new(domain),
        keep,
    }
}

async fn add(admin: Admin, mut form: Form) -> Page {
    let known = all(&admin).await?;
    let name = dns_name::normal(&form.trimmed("name"));
    let request = |form: &Form| match known.iter().any(|it| it.name == name) {
        true => Err(invalid("name", "this domain already exists")),
        false => Ok(put(form, name, None)),
    };
    if admin.submit(&mut form, request).await? {
        return admin.done(&form, SECTION, "The domain was added.");
    }
    let fields = html! {
        (form.field(Kind::Name, "name", "Domain", "For example, branch.example.test. The domain needs DNS records and a certificate before clients can connect."))
        (switches(&form, true, false))
    };
    admin.dialog(
        &form,
        Dialog::new(SECTION, "Add a domain", "Add the domain"),
        fields,
    )
}

async fn change(admin: Admin, mut form: Form) -> Page {
    let (domain, _) = domain(&admin, &mut form).await?;
    if admin
        .submit(&mut form, |form| {
            Ok(put(form, domain.name.clone(), Some(&domain)))
        })
        .await?
    {
        return admin.done(&form, SECTION, "The login methods were saved.");
    }
    let fields = html! {
        @if domain.anonymous_from_file { p.note { "Anonymous login is currently set in each node's configuration. A change here overrides that configuration." } }
        (switches(&form, domain.passwords, domain.anonymous))
        p.sub { "Directory, token, certificate and relay settings are not changed." }
    };
    let dialog = Dialog::new(SECTION, "Change login methods", "Save");
    admin.dialog(&form, dialog.about(&domain.name, SECTION), fields)
}

async fn remove(admin: Admin, mut form: Form) -> Page {
    let (DomainStatus { name, .. }, page) = domain(&admin, &mut form).await?;
    let users = !page.users.is_empty();
    let target = ErasureTarget::Domain { name: name.clone() };
    admin.announce(&mut form, target.into()).await?;
    let request = |form: &Form| match users && form.trimmed("confirm") != name {
        true => Err(invalid("confirm", "does not match the domain name")),
        false => Ok(Request::RemoveDomain {
            name: name.clone(),
            users,
        }),
    };
    if admin.submit(&mut form, request).await? {
        return admin.done(&form, SECTION, "The domain was removed.");
    }
    let check = call::CheckDomainRemoval { name: name.clone() };
    let loss = match admin.may_change() {
        true => admin.request(check).await?.warning(),
        false => None,
    };
    let fields = html! {
        @if let Some(loss) = loss { p { strong { (loss) "." } } }
        @if page.users.is_empty() { p { "The domain has no users. Removing it deletes its settings and ends all of its sessions." } } @else {
            p {
                "The domain has " strong { @if page.next.is_some() { "more than " } (count(page.users.len() as u64, "user")) }
                ". Removing the domain also erases its users and all their data. This cannot be undone."
            }
            (form.field(Kind::Name, "confirm", "Type the domain name to confirm", ""))
        }
        p.note {
            "Room services below this domain go out of service, unless they are set up for other domains too. "
            "They are erased after " (TENANT_GRACE_DAYS) " days."
        }
    };
    let dialog = Dialog::new(SECTION, "Remove this domain?", "Remove the domain");
    admin.dialog(&form, dialog.about(&name, SECTION).destructive(), fields)
}
