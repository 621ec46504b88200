//! The pages that administer users, groups, rooms and domains, and that show storage and backups.
//!
//! They know the cluster only by the requests of the admin API, which checks the visitor's role and
//! logs each change. Each change has a page of its own: GET shows its form, and POST makes the
//! change or shows the form again with the fault. Addresses travel in the query, since a name such
//! as `..` cannot be a part of a path.

mod abuse;
mod access;
mod advice;
mod backups;
mod dialog;
mod domains;
mod federation;
mod form;
mod groups;
mod lists;
mod managed;
mod parts;
mod rooms;
mod storage;
#[cfg(test)]
mod tests;
mod users;

use std::sync::Arc;

use axum::Router;
use axum::extract::{FromRequestParts, Request as HttpRequest};
use axum::http::request::Parts;
use axum::http::{Method, StatusCode};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Response as HttpResponse};
use maud::{Html, html};
use xmpp_admin_pages::{Site, Visitor};
use xmpp_node_api::admin::{
    AdminError, Call, ErasureScope, ErasureSize, ErrorCode, Payload, Request, Response, call,
};
use xmpp_node_api::shell::word;

use self::dialog::Dialog;
use self::form::Form;
use crate::admin::http::Caller;
use crate::admin::{Control, fulfil};

pub(super) fn router(control: Arc<dyn Control>) -> Router {
    let parts = [
        users::routes(),
        groups::routes(),
        rooms::routes(),
        domains::routes(),
        federation::routes(),
        storage::routes(),
        abuse::routes(),
        backups::routes(),
    ];
    let all = parts.into_iter().fold(Routes::new(), Routes::merge);
    all.layer(from_fn_with_state(Arc::clone(&control), catch_up))
        .layer(from_fn_with_state(Arc::clone(&control), explain))
        .with_state(control)
}

type Routes = Router<Arc<dyn Control>>;
type Page = Result<HttpResponse, Trouble>;

/// A visitor's access to the cluster.
struct Admin {
    control: Arc<dyn Control>,
    site: Site,
    visitor: Visitor,
    /// Why this member may have outdated answers for a form that was sent.
    lag: Option<Lag>,
}

/// The error of a member that could not catch up before it read a form's object.
#[derive(Clone)]
struct Lag(AdminError);

impl Admin {
    fn caller(&self) -> Caller {
        Caller::Web(self.visitor.name().to_owned(), self.visitor.role())
    }

    fn may_change(&self) -> bool {
        self.site.may_change(&self.visitor)
    }

    async fn ask(&self, request: Request) -> Result<Response, AdminError> {
        fulfil(Arc::clone(&self.control), &self.caller(), request).await
    }

    async fn request<C: Call>(&self, call: C) -> Result<C::Response, AdminError> {
        let unexpected = || AdminError::new(ErrorCode::Internal, "unexpected response type");
        Payload::unpack(self.ask(call.into()).await?).ok_or_else(unexpected)
    }

    /// The domains of users, beginning with the first one.
    async fn domains(&self) -> Result<Vec<String>, AdminError> {
        let domains = self.request(call::ListDomains {}).await?;
        Ok(domains.into_iter().map(|it| it.name).collect())
    }

    async fn measure(&self, scope: &ErasureScope) -> Result<ErasureSize, AdminError> {
        // The dialog refuses such a visitor anyway.
        match self.may_change() {
            true => self.request(call::MeasureErasure(scope.clone())).await,
            false => Ok(ErasureSize::default()),
        }
    }

    /// Lets a form erase a scope only after it has shown the amounts, and report them afterwards.
    async fn announce(&self, form: &mut Form, scope: ErasureScope) -> Result<(), AdminError> {
        form.set_erasure(&scope, self.measure(&scope).await?);
        Ok(())
    }

    fn page(&self, section: &str, title: &str, main: Html) -> HttpResponse {
        let main = html! {
            @if !self.control.has_quorum() {
                p.note { "This member has no contact with a quorum. It shows what it last knew, also about who is connected." }
            }
            (main)
        };
        self.site.page(&self.visitor, title, section, None, main)
    }

    fn require_admin(&self) -> Result<(), AdminError> {
        if self.may_change() {
            return Ok(());
        }
        let fix = format!(
            "to give the account the admin role, run `xmpp web set {} --role admin`, or move the \
             account to the Secret of `spec.web.adminsFrom` on Kubernetes",
            word(self.visitor.name())
        );
        Err(AdminError::new(ErrorCode::Forbidden, "your account is read-only").with_fix(fix))
    }

    /// Links to dialogs, which a read-only account does not see.
    fn actions(&self, links: Html) -> Html {
        html! { @if self.may_change() { div.actions { (links) } } @else { p.sub { "Your account is read-only." } } }
    }
}

impl FromRequestParts<Arc<dyn Control>> for Admin {
    type Rejection = StatusCode;

    async fn from_request_parts(
        parts: &mut Parts,
        control: &Arc<dyn Control>,
    ) -> Result<Self, StatusCode> {
        let (site, visitor) = parts
            .extensions
            .get::<Site>()
            .zip(parts.extensions.get::<Visitor>())
            .ok_or(StatusCode::UNAUTHORIZED)?;
        Ok(Self {
            control: Arc::clone(control),
            site: site.clone(),
            visitor: visitor.clone(),
            lag: parts.extensions.get().cloned(),
        })
    }
}

/// Why a page cannot be shown. [`explain`] makes a page of it.
#[derive(Clone)]
struct Trouble(Box<AdminError>);

impl From<AdminError> for Trouble {
    fn from(error: AdminError) -> Self {
        Self(Box::new(error))
    }
}

impl IntoResponse for Trouble {
    fn into_response(self) -> HttpResponse {
        axum::Extension(self).into_response()
    }
}

/// A form is checked against its object, and merged with it. If the member read an outdated object
/// and caught up afterwards, the change would hit a replacement, or revert the changes of others.
async fn catch_up(admin: Admin, mut request: HttpRequest, next: Next) -> HttpResponse {
    if request.method() == Method::POST
        && admin.may_change()
        && let Err(error) = admin.control.catch_up().await
    {
        // The page still shows the form with what was typed, and a backup needs no quorum.
        request.extensions_mut().insert(Lag(error));
    }
    next.run(request).await
}

async fn explain(admin: Admin, request: HttpRequest, next: Next) -> HttpResponse {
    let is_change = request.method() == Method::POST;
    let mut answer = next.run(request).await;
    let Some(Trouble(error)) = answer.extensions_mut().remove() else {
        return answer;
    };
    let status = parts::status(&error);
    let heading = match error.code {
        ErrorCode::Timeout if is_change => "The outcome is unknown",
        _ => status.canonical_reason().unwrap_or("Error"),
    };
    let main = html! { h1 { (heading) } p.fault role="alert" { (parts::explanation(&error)) } };
    (status, admin.page("", heading, main)).into_response()
}
