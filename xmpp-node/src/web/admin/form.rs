//! The values of a form, and its fields in HTML.
//!
//! The message of a refused request begins with the name of the wrong field. A form names its
//! fields as the request does, so the fault appears at its field.

use std::sync::atomic::{AtomicBool, Ordering};

use axum::extract::rejection::FormRejection;
use axum::extract::{FromRequest, Request};
use axum::http::{Method, StatusCode};
use maud::{Markup, html};
use xmpp_node_api::admin::{AdminError, ErrorCode, Secret};

use super::parts::{explanation, status};

/// The query of a GET, or the body of a POST.
pub(super) struct Form {
    path: String,
    is_sent: bool,
    values: Vec<(String, String)>,
    fault: Option<AdminError>,
    /// Whether a field has shown the fault.
    is_placed: AtomicBool,
}

impl<S: Send + Sync> FromRequest<S> for Form {
    type Rejection = FormRejection;

    async fn from_request(request: Request, state: &S) -> Result<Self, FormRejection> {
        let path = request.uri().path().to_owned();
        let is_sent = request.method() == Method::POST;
        let axum::Form(values) = axum::Form::from_request(request, state).await?;
        Ok(Self {
            path,
            is_sent,
            values,
            fault: None,
            is_placed: AtomicBool::new(false),
        })
    }
}

impl Form {
    pub(super) fn path(&self) -> &str {
        &self.path
    }

    pub(super) const fn is_sent(&self) -> bool {
        self.is_sent
    }

    /// The value of a field; empty if it is missing.
    pub(super) fn get(&self, name: &str) -> &str {
        let found = self.values.iter().find(|(known, _)| known == name);
        found.map_or("", |(_, value)| value)
    }

    /// The same without blanks around it, and with the line ends of Unix.
    pub(super) fn trimmed(&self, name: &str) -> String {
        self.get(name).trim().replace("\r\n", "\n")
    }

    /// The lines of a field that are not blank, each trimmed.
    pub(super) fn lines(&self, name: &str) -> Vec<String> {
        let lines = self.get(name).lines().map(str::trim);
        lines
            .filter(|it| !it.is_empty())
            .map(str::to_owned)
            .collect()
    }

    /// The values of checkboxes that share a name.
    pub(super) fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        let found = self.values.iter().filter(move |(known, _)| known == name);
        found.map(|(_, value)| value.as_str())
    }

    pub(super) fn is_checked(&self, name: &str) -> bool {
        !self.get(name).is_empty()
    }

    /// A secret that must have been typed again in the field `again`.
    pub(super) fn typed_twice(&self, name: &str) -> Result<Secret, AdminError> {
        match self.get(name) == self.get("again") {
            true => Ok(Secret::new(self.get(name).to_owned())),
            false => Err(invalid("again", &format!("the {name}s do not match"))),
        }
    }

    pub(super) fn fail(&mut self, error: AdminError) {
        self.fault = Some(error);
    }

    pub(super) fn status(&self) -> StatusCode {
        self.fault.as_ref().map_or(StatusCode::OK, status)
    }

    /// The fault, unless one of the fields that were made so far has it.
    pub(super) fn other_fault(&self) -> Markup {
        let other = self
            .fault
            .as_ref()
            .filter(|_| !self.is_placed.load(Ordering::Relaxed));
        html! { @if let Some(fault) = other { p.fault role="alert" { (explanation(fault)) } } }
    }

    /// A field. It has the value that was sent, and before that the `present` one.
    pub(super) fn field(
        &self,
        kind: Kind<'_>,
        name: &str,
        label: &str,
        present: &str,
        hint: &str,
    ) -> Markup {
        let value = if self.is_sent {
            self.get(name)
        } else {
            present
        };
        let fault = self.fault.as_ref().filter(|it| {
            it.message
                .split_once(": ")
                .is_some_and(|(field, _)| field == name)
        });
        self.is_placed.fetch_or(fault.is_some(), Ordering::Relaxed);
        let hint_id = format!("{name}-hint");
        let fault_id = format!("{name}-fault");
        let described = fault
            .map(|_| &fault_id)
            .or_else(|| (!hint.is_empty()).then_some(&hint_id));
        let is_wrong = fault.is_some();
        let invalid = fault.map(|_| "true");
        let label = html! { label for=(name) { (label) } };
        let input = |kind: &str, value: Option<&str>, complete: &str, is_exact: bool| {
            html! {
                input id=(name) name=(name) type=(kind) value=[value] autocomplete=(complete)
                    autocapitalize=[is_exact.then_some("none")] spellcheck=[is_exact.then_some("false")]
                    aria-describedby=[described] aria-invalid=[invalid] autofocus[is_wrong];
            }
        };
        html! {
            div.field.check[matches!(kind, Kind::Checkbox)] {
                @match kind {
                    Kind::Name => { (label) (input("text", Some(value), "off", true)) }
                    Kind::Text => { (label) (input("text", Some(value), "off", false)) }
                    Kind::Number => { (label) (input("number", Some(value), "off", true)) }
                    Kind::Secret => { (label) (input("password", None, "new-password", true)) }
                    Kind::Lines => {
                        (label)
                        textarea id=(name) name=(name) rows="4" aria-describedby=[described] aria-invalid=[invalid] autofocus[is_wrong] { (value) }
                    }
                    Kind::Choice(options) => {
                        (label)
                        select id=(name) name=(name) aria-describedby=[described] aria-invalid=[invalid] autofocus[is_wrong] {
                            @for (option, text) in options { option value=(option) selected[*option == value] { (text) } }
                        }
                    }
                    Kind::Checkbox => {
                        input id=(name) name=(name) type="checkbox" checked[!value.is_empty()]
                            aria-describedby=[described] aria-invalid=[invalid] autofocus[is_wrong];
                        (label)
                    }
                }
                @if !hint.is_empty() { p.hint id=(hint_id) { (hint) } }
                @if let Some(fault) = fault { p.fault id=(fault_id) role="alert" { (explanation(fault)) } }
            }
        }
    }

    pub(super) fn checkbox(&self, name: &str, label: &str, present: bool) -> Markup {
        self.field(
            Kind::Checkbox,
            name,
            label,
            if present { "on" } else { "" },
            "",
        )
    }

    /// The fields for [`Self::typed_twice`].
    pub(super) fn secret_twice(&self, name: &str, label: &str, hint: &str) -> Markup {
        html! { (self.field(Kind::Secret, name, label, "", hint)) (self.field(Kind::Secret, "again", &format!("Confirm {name}"), "", "")) }
    }

    /// Passes a value of the query on to the POST.
    pub(super) fn hidden(&self, name: &str) -> Markup {
        html! { input type="hidden" name=(name) value=(self.get(name)); }
    }
}

/// What a field takes.
#[derive(Clone, Copy)]
pub(super) enum Kind<'a> {
    /// A text that a phone must not correct.
    Name,
    Text,
    Number,
    /// A text that is never sent back to the browser.
    Secret,
    Lines,
    /// One of these values, each with its label.
    Choice(&'a [(&'a str, &'a str)]),
    Checkbox,
}

/// The fault of a field that only the page can find.
pub(super) fn invalid(field: &str, rule: &str) -> AdminError {
    AdminError::new(ErrorCode::Invalid, format!("{field}: {rule}"))
}
