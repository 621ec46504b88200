//! The values of a form, and its fields in HTML.
//!
//! The message of a refused request begins with the name of the wrong field. A form names its
//! fields as the request does, so the fault appears at its field.
//!
//! Hidden fields carry what the visitor has seen from one attempt to the next:
//!
//! | Field | Contents |
//! |---|---|
//! | `identity` | tells the form's object from a later one of the same name |
//! | `shown.<name>` | the first value of a setting, so that only an edit changes it |
//! | `entered` | the name of a secret that was sent, and that the page does not send back |
//! | `accepted` | the digest of the consequences that the visitor has accepted |
//! | `measured` | the digest of the erasure whose amounts the visitor has seen |

use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher, Hash};
use std::sync::atomic::{AtomicBool, Ordering};

use axum::extract::rejection::FormRejection;
use axum::extract::{FromRequest, Request};
use axum::http::{Method, StatusCode};
use maud::{Html, html};
use xmpp_node_api::admin::{AdminError, ErasureScope, ErasureSize, ErrorCode, Secret};

use super::parts::{amounts, explanation, status};

/// The checkbox of [`Form::address_field`].
pub(super) const WHOLE_DOMAIN: &str = "whole_domain";

/// The query of a GET, or the body of a POST.
pub(super) struct Form {
    path: String,
    is_sent: bool,
    values: Vec<(String, String)>,
    /// The digest of the object's identity, if the form has an object.
    identity: Option<String>,
    consequences: Html,
    /// What the change erases, with the digest of its scope.
    erasure: Option<(String, ErasureSize)>,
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
            identity: None,
            consequences: Html::default(),
            erasure: None,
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

    /// All names and values.
    pub(super) fn pairs(&self) -> impl Iterator<Item = (&str, &str)> {
        self.values.iter().map(|(name, value)| (&**name, &**value))
    }

    /// A value without blanks around it, and with the line ends of Unix.
    pub(super) fn trimmed(&self, name: &str) -> String {
        self.get(name).trim().replace("\r\n", "\n")
    }

    /// A trimmed value, unless it is empty.
    pub(super) fn given(&self, name: &str) -> Option<String> {
        Some(self.trimmed(name)).filter(|it| !it.is_empty())
    }

    /// The whole number in a field, unless it is empty.
    pub(super) fn number(&self, name: &str) -> Result<Option<u32>, AdminError> {
        let parsed = self.given(name).map(|it| it.parse()).transpose();
        parsed.map_err(|_| invalid(name, "must be a whole number"))
    }

    /// The value with which a [`Self::setting`] was first shown.
    pub(super) fn shown(&self, name: &str) -> String {
        self.get(&format!("shown.{name}")).replace("\r\n", "\n")
    }

    /// The trimmed value of a [`Self::setting`], if the visitor has changed it.
    pub(super) fn edited(&self, name: &str) -> Option<String> {
        Some(self.trimmed(name)).filter(|it| it != self.shown(name).trim())
    }

    /// The state of a [`Self::checkbox`], if the visitor has changed it.
    pub(super) fn switched(&self, name: &str) -> Option<bool> {
        self.edited(name).map(|it| !it.is_empty())
    }

    /// The address in a field. A name without `@` is a user of the only domain, unless the visitor
    /// has chosen a whole domain in [`Self::address_field`].
    pub(super) fn address(&self, name: &str, domains: &[String]) -> Result<String, AdminError> {
        let typed = self.trimmed(name);
        match (typed.contains('@'), self.is_checked(WHOLE_DOMAIN), domains) {
            _ if typed.is_empty() => Err(invalid(name, "must not be empty")),
            (true, true, _) => Err(invalid(name, "has an @, so it is not a whole domain")),
            (false, false, [only]) => Ok(format!("{typed}@{only}")),
            (false, false, _) => {
                let choices = domains.iter().take(3).map(|it| format!("{typed}@{it}"));
                let fix = format!(
                    "enter an address such as {}",
                    Vec::from_iter(choices).join(" or ")
                );
                Err(invalid(name, "has no domain, and the cluster has several").with_fix(fix))
            }
            (true, false, _) | (false, true, _) => Ok(typed),
        }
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

    /// Ties the form to the object in its field `name`. A replacement has another `identity`.
    pub(super) fn bind(&mut self, identity: impl Hash) {
        self.identity = Some(digest(identity));
    }

    /// Refuses a form that was meant for another object, that would erase what it has not shown, or
    /// that would drop a secret.
    pub(super) fn validate(&self) -> Result<(), AdminError> {
        if self
            .given("identity")
            .is_some_and(|it| Some(it) != self.identity)
        {
            let text = "nothing was changed, because what this form is about was replaced or changed after you had opened it";
            return Err(AdminError::new(ErrorCode::Conflict, text)
                .with_fix("check that you still mean it before you send the form again"));
        }

        let is_unseen = |(digest, _): &(String, _)| self.get("measured") != digest;
        if self.amounts().is_some() && self.erasure.iter().any(is_unseen) {
            return Err(
                AdminError::new(ErrorCode::Conflict, "nothing has been erased yet")
                    .with_fix("check the amount below, and send the form again"),
            );
        }

        let dropped = self.all("entered").find(|it| self.get(it).is_empty());
        dropped.map_or(Ok(()), |name| {
            Err(invalid(name, "was not kept from your last attempt")
                .with_fix("enter it again, or send the form once more to leave it empty"))
        })
    }

    pub(super) fn set_erasure(&mut self, scope: &ErasureScope, size: ErasureSize) {
        self.erasure = Some((digest(format!("{scope:?}")), size));
    }

    /// The amounts that the change erases, unless they are none.
    pub(super) fn amounts(&self) -> Option<String> {
        amounts(&self.erasure.as_ref()?.1)
    }

    pub(super) fn set_consequences(&mut self, list: Html) {
        self.consequences = list;
    }

    pub(super) const fn consequences(&self) -> &Html {
        &self.consequences
    }

    /// Whether there are no consequences, or the visitor has accepted exactly these.
    pub(super) fn accepts_consequences(&self) -> bool {
        self.consequences_digest()
            .is_none_or(|digest| self.get("accepted") == digest)
    }

    /// The digest of the consequences, if there are any.
    fn consequences_digest(&self) -> Option<String> {
        let list = self.consequences.clone().into_string();
        (!list.is_empty()).then(|| digest(&list))
    }

    pub(super) fn fail(&mut self, error: AdminError) {
        self.fault = Some(error);
    }

    pub(super) fn status(&self) -> StatusCode {
        self.fault.as_ref().map_or(StatusCode::OK, status)
    }

    /// The fault, unless one of the fields that were made so far has it.
    pub(super) fn other_fault(&self) -> Html {
        let other = self
            .fault
            .as_ref()
            .filter(|_| !self.is_placed.load(Ordering::Relaxed));
        html! { @if let Some(fault) = other { p.fault role="alert" { (explanation(fault)) } } }
    }

    /// A field with the value that was sent, or that the query has.
    pub(super) fn field(&self, kind: Kind<'_>, name: &str, label: &str, hint: &str) -> Html {
        self.render(kind, name, label, self.get(name), hint)
    }

    /// A field that begins with the `present` value, and knows whether it was [`Self::edited`].
    pub(super) fn setting(
        &self,
        kind: Kind<'_>,
        name: &str,
        label: &str,
        present: &str,
        hint: &str,
    ) -> Html {
        let shown = match kind {
            _ if self.is_sent => self.shown(name),
            Kind::Lines => present.to_owned(),
            // A browser drops line breaks here, which is no edit.
            _ => present.replace(['\r', '\n'], ""),
        };
        let value = if self.is_sent { self.get(name) } else { &shown };
        html! {
            @if !shown.is_empty() { input type="hidden" name={ "shown." (name) } value=(shown); }
            (self.render(kind, name, label, value, hint))
        }
    }

    fn render(&self, kind: Kind<'_>, name: &str, label: &str, value: &str, hint: &str) -> Html {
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
                    Kind::Secret => {
                        (label) (input("password", None, "new-password", true))
                        @if self.is_sent && !value.is_empty() && name != "again" {
                            input type="hidden" name="entered" value=(name);
                            @if !is_wrong { p.note { "Enter it again." } }
                        }
                    }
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

    pub(super) fn checkbox(&self, name: &str, label: &str, present: bool) -> Html {
        self.setting(
            Kind::Checkbox,
            name,
            label,
            if present { "on" } else { "" },
            "",
        )
    }

    /// The fields for [`Self::typed_twice`].
    pub(super) fn secret_twice(&self, name: &str, label: &str, hint: &str) -> Html {
        html! { (self.field(Kind::Secret, name, label, hint)) (self.field(Kind::Secret, "again", &format!("Confirm {name}"), "")) }
    }

    /// The fields for [`Self::address`].
    pub(super) fn address_field(&self, name: &str, label: &str, hint: &str) -> Html {
        html! { (self.setting(Kind::Name, name, label, self.get(name), hint)) (self.field(Kind::Checkbox, WHOLE_DOMAIN, "This is a whole domain", "")) }
    }

    /// Passes the form's object on to the POST.
    pub(super) fn object_fields(&self) -> Html {
        html! { @if let Some(identity) = &self.identity { (self.hidden("name")) (self.hidden("domain")) input type="hidden" name="identity" value=(identity); } }
    }

    /// The consequences. A form that has shown them from the start needs no further click.
    pub(super) fn confirmation(&self) -> Html {
        html! {
            @if let Some((amounts, (digest, _))) = self.amounts().zip(self.erasure.as_ref()) {
                p.note id="amounts" { "This permanently erases " strong { (amounts) } "." }
                input type="hidden" name="measured" value=(digest);
            }
            (self.consequences)
            @match self.consequences_digest() {
                None => { @if self.is_sent { (self.hidden("accepted")) } }
                Some(digest) if !self.is_sent => { input type="hidden" name="accepted" value=(digest); }
                Some(digest) => {
                    div.field.check {
                        input id="accepted" name="accepted" type="checkbox" value=(digest) checked[self.accepts_consequences()]
                            autofocus[!self.accepts_consequences()];
                        label for="accepted" { "Accept these consequences" }
                    }
                }
            }
        }
    }

    /// Passes a value of the query on to the POST.
    pub(super) fn hidden(&self, name: &str) -> Html {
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

/// Only this process compares the digest, because a session ends with it.
fn digest(value: impl Hash) -> String {
    let hasher = BuildHasherDefault::<DefaultHasher>::default();
    format!("{:016x}", hasher.hash_one(value))
}
