//! The form with which an invitee chooses a name and a password, and its errors.

use hyper::StatusCode;
use maud::{Html, html};
use serde::Deserialize;
use xmpp_core::modules::invitations::{Invitation, Kind};
use xmpp_core::modules::password::MIN_CHARACTERS;
use xmpp_core::stream::client::registration::Refusal;

/// The value of [`Form::next`] that leads to the web client.
pub(super) const TO_CLIENT: &str = "chat";

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Form {
    pub(super) name: String,
    pub(super) password: String,
    pub(super) again: String,
    /// The value of the button that was pressed.
    pub(super) next: String,
    /// The domain and the kind of the invitation, which are unknown once it is spent.
    pub(super) domain: String,
    pub(super) is_reset: bool,
}

/// Why a form was not accepted.
pub(super) struct FormError {
    pub(super) status: StatusCode,
    /// The field to correct.
    field: Option<&'static str>,
    text: String,
}

impl FormError {
    pub(super) fn unreadable(cause: StatusCode) -> Self {
        let (status, text) = match cause {
            StatusCode::PAYLOAD_TOO_LARGE => (
                cause,
                "The form is too large. Choose a shorter user name or password.",
            ),
            _ => (
                StatusCode::BAD_REQUEST,
                "The form could not be read. Fill it in again.",
            ),
        };
        Self {
            status,
            field: None,
            text: text.to_owned(),
        }
    }

    pub(super) fn mismatch() -> Self {
        Self {
            status: StatusCode::BAD_REQUEST,
            field: Some("password"),
            text: "The passwords do not match.".to_owned(),
        }
    }
}

impl From<Refusal> for FormError {
    fn from(refusal: Refusal) -> Self {
        let (status, field) = match refusal {
            Refusal::NoToken | Refusal::InvalidToken => (StatusCode::NOT_FOUND, None),
            Refusal::ContactOnly | Refusal::NoPasswords => (StatusCode::FORBIDDEN, None),
            Refusal::InvalidName
            | Refusal::ForbiddenCharacter(_)
            | Refusal::UnusableName
            | Refusal::OtherName => (StatusCode::BAD_REQUEST, Some("name")),
            Refusal::NameTaken | Refusal::LookAlike | Refusal::ReservedName => {
                (StatusCode::CONFLICT, Some("name"))
            }
            Refusal::InvalidPassword | Refusal::ShortPassword => {
                (StatusCode::BAD_REQUEST, Some("password"))
            }
            Refusal::Throttled(_) => (StatusCode::TOO_MANY_REQUESTS, None),
            Refusal::TooManyUsers | Refusal::Unavailable => (StatusCode::SERVICE_UNAVAILABLE, None),
        };
        Self {
            status,
            field,
            text: refusal.to_string(),
        }
    }
}

pub(super) fn render(
    invitation: &Invitation,
    has_client: bool,
    name: &str,
    error: Option<&FormError>,
) -> Html {
    let fixed = invitation.user().map(|it| it.local());
    let is_wrong = |field| error.is_some_and(|it| it.field == Some(field));
    let (heading, action) = match invitation.kind {
        Kind::Reset => ("Your new password", "Set the password"),
        _ => ("Your new account", "Create the account"),
    };

    html! {
        section.card aria-labelledby="account" {
            h2 id="account" { (heading) }
            @if let Some(error) = error { p.fault role="alert" { (error.text) } }
            form method="post" {
                input type="hidden" name="domain" value=(invitation.address.domain());
                input type="hidden" name="is_reset" value=(invitation.kind == Kind::Reset);
                div.field {
                    label for="name" { "User name" }
                    input id="name" name="name" type="text" value=(fixed.unwrap_or(name))
                        readonly[fixed.is_some()] required autofocus[is_wrong("name")]
                        autocomplete="username" autocapitalize="none" spellcheck="false"
                        aria-invalid=(is_wrong("name")) aria-describedby="name-hint";
                    p.hint id="name-hint" {
                        "The part of your address before @" (invitation.address.domain())
                    }
                }
                div.field {
                    label for="password" { "Password" }
                    input id="password" name="password" type="password" minlength=(MIN_CHARACTERS)
                        required autofocus[is_wrong("password")] autocomplete="new-password"
                        aria-invalid=(is_wrong("password")) aria-describedby="password-hint";
                    p.hint id="password-hint" { "At least " (MIN_CHARACTERS) " characters" }
                }
                div.field {
                    label for="again" { "Confirm password" }
                    input id="again" name="again" type="password" required
                        autocomplete="new-password";
                }
                div.actions {
                    @if has_client {
                        button type="submit" name="next" value=(TO_CLIENT) {
                            "Save and chat in the browser"
                        }
                        button.quiet type="submit" { "Save and use an app" }
                    } @else {
                        button type="submit" { (action) }
                    }
                }
            }
        }
    }
}
