//! A page with one form, which makes one change, and the way of that change.
//!
//! A form that was sent becomes a request. The request is made unless the form's object has been
//! replaced, a secret of an earlier attempt is missing, or the node foresees consequences that the
//! visitor has not accepted. The next page reports the result.

use axum::response::{IntoResponse as _, Redirect};
use maud::{Html, html};
use xmpp_admin_pages::page::csrf;
use xmpp_node_api::admin::{AdminError, Call, Consequences, ErrorCode, Payload, Request, Response};

use super::advice::advice;
use super::form::Form;
use super::parts::{sentence, text, url};
use super::{Admin, Lag, Page, Trouble, managed};

/// The frame of a form.
pub(super) struct Dialog<'a> {
    /// The path of its entry in the menu.
    section: &'a str,
    heading: &'a str,
    button: &'a str,
    destroys: bool,
    /// The user, room or domain that it changes.
    object: &'a str,
    /// Where "Cancel" leads.
    back: String,
}

impl<'a> Dialog<'a> {
    pub(super) fn new(section: &'a str, heading: &'a str, button: &'a str) -> Self {
        Self {
            section,
            heading,
            button,
            destroys: false,
            object: "",
            back: section.to_owned(),
        }
    }

    /// Names the object, and the page from which the visitor has come.
    pub(super) fn about(self, object: &'a str, back: impl Into<String>) -> Self {
        Self {
            object,
            back: back.into(),
            ..self
        }
    }

    pub(super) fn destructive(self) -> Self {
        Self {
            destroys: true,
            ..self
        }
    }
}

impl Admin {
    pub(super) fn dialog(&self, form: &Form, dialog: Dialog<'_>, fields: Html) -> Page {
        self.require_admin()?;
        let main = html! {
            section.card.form aria-labelledby="heading" {
                h1 id="heading" { (dialog.heading) }
                @if !dialog.object.is_empty() { p.object { (text(dialog.object)) } }
                (managed::warning(&xmpp_base::runtime::managed::resource(), form.path()))
                (form.other_fault())
                // After "Back", a browser would restore old values, which then pass for edits.
                form method="post" action=(form.path()) autocomplete="off" {
                    (csrf(&self.visitor))
                    (form.object_fields())
                    (fields)
                    (form.confirmation())
                    div.actions {
                        button.danger[dialog.destroys] type="submit" { (dialog.button) }
                        a.button href=(dialog.back) { "Cancel" }
                    }
                }
            }
        };
        let page = self.page(dialog.section, dialog.heading, main);
        Ok((form.status(), page).into_response())
    }

    /// Makes the request of a form that was sent. Returns whether it is done; otherwise the form
    /// shows why not.
    pub(super) async fn submit(
        &self,
        form: &mut Form,
        request: impl FnOnce(&Form) -> Result<Request, AdminError>,
    ) -> Result<bool, Trouble> {
        Ok(self.send(form, request).await?.is_some())
    }

    /// Like [`Self::submit`], for a dialog without fields, which shows the consequences at once.
    pub(super) async fn confirm(&self, form: &mut Form, request: Request) -> Result<bool, Trouble> {
        if !form.is_sent() {
            form.set_consequences(listed(&self.preview(&request).await?));
        }
        self.submit(form, |_| Ok(request)).await
    }

    /// Like [`Self::submit`], and returns the response.
    pub(super) async fn answer<C: Call>(
        &self,
        form: &mut Form,
        call: impl FnOnce(&Form) -> Result<C, AdminError>,
    ) -> Result<Option<C::Response>, Trouble> {
        let response = self.send(form, |form| Ok(call(form)?.into())).await?;
        Ok(response.and_then(Payload::unpack))
    }

    /// Leads to a page that reports the change. A reload of that page does not repeat the change.
    pub(super) fn done(&self, form: &Form, page: &str, report: &str) -> Page {
        let report = html! {
            p.done role="status" { (report) @if let Some(amounts) = form.amounts() { " Erased: " (amounts) "." } }
            (form.consequences())
        };
        let id = self.site.keep_report(&self.visitor, report);
        Ok(Redirect::to(&url(page, &[("done", &id)])).into_response())
    }

    /// The report of the change that has led to this page.
    pub(super) fn report(&self, form: &Form) -> Html {
        self.site.report(&self.visitor, form.get("done"))
    }

    async fn send(
        &self,
        form: &mut Form,
        request: impl FnOnce(&Form) -> Result<Request, AdminError>,
    ) -> Result<Option<Response>, Trouble> {
        if !form.is_sent() {
            return Ok(None);
        }

        let outcome = async {
            if let Some(Lag(error)) = &self.lag {
                return Err(error.clone());
            }
            form.validate()?;
            let request = request(form)?;
            let foreseen = self.preview(&request).await?;
            if foreseen.needs_confirmation() {
                form.set_consequences(listed(&foreseen));
            }
            if !form.accepts_consequences() {
                let text = "nothing has been changed yet";
                return Err(AdminError::new(ErrorCode::Conflict, text)
                    .with_fix("accept the consequences below, and send the form again"));
            }
            self.ask(request).await
        };
        match outcome.await {
            Ok(response) => {
                form.set_consequences(listed(&response.consequences()));
                Ok(Some(response))
            }
            // The form would invite another attempt, and its page may not load either.
            Err(error) if error.code == ErrorCode::Timeout => Err(error.into()),
            Err(error) => {
                form.fail(error);
                Ok(None)
            }
        }
    }

    async fn preview(&self, request: &Request) -> Result<Consequences, AdminError> {
        // The request of a read-only account must reach the admin API, which refuses and logs it.
        match request.preview().filter(|_| self.may_change()) {
            Some(preview) => self.request(preview).await,
            None => Ok(Consequences::default()),
        }
    }
}

/// The consequences as a list; empty if there are none.
fn listed(consequences: &Consequences) -> Html {
    let changes = consequences.access_changes();
    html! {
        @if !changes.is_empty() || !consequences.warnings.is_empty() {
            div.note id="consequences" {
                ul {
                    @for change in &changes { li { (sentence(change)) } }
                    @for warning in &consequences.warnings {
                        li { (sentence(&warning.text)) @if let Some(fix) = &warning.fix { " " (advice(fix)) } }
                    }
                }
            }
        }
    }
}
