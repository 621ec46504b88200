//! Registration before the login: the client presents the token of an invitation (XEP-0445), and
//! then a name and a password (XEP-0077). The same steps reset a password.
//!
//! The state of the stream does not change. The caller remembers the token, and writes each answer
//! before it reads on.

mod reserved;

use std::fmt;

pub use self::reserved::is_reserved;
use super::{ClientStream, State};
use crate::data_form::DataForm;
use crate::error::{StanzaCondition, StreamCondition, StreamError};
use crate::framer::Element;
use crate::ns;
use crate::router::{ConfigureError, Level};
use crate::scram::Password;
use crate::stanza::Stanza;
use crate::stream::{Action, Directory};
use crate::xml::{Xml, element};

/// Monal looks for the first of these features. Conversations needs the last, and depending on its
/// version one of the others.
const FEATURES: [&str; 3] = [
    "urn:xmpp:ibr-token:0",
    "urn:xmpp:invite",
    "http://jabber.org/features/iq-register",
];

/// What a client asks for.
#[derive(Debug)]
pub enum Step {
    /// The client presents a token.
    Token(Password),
    /// The client asks which fields it must fill in.
    Fields,
    /// The client submits a user name and a password, both as typed. A missing one is empty.
    Submit(String, Password),
}

/// Writes the answer to one request.
#[derive(Debug)]
pub struct Reply {
    id: String,
    domain: String,
}

/// Why a token or a registration is refused. The messages are for the invitee.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// No token was presented.
    #[error("Registration requires an invitation. Ask the administrator for a link.")]
    NoToken,
    /// The token is unknown, expired or spent.
    #[error("This link has expired, was already used or is incomplete. Ask for a new one.")]
    InvalidToken,
    /// The token cannot create an account.
    #[error("This invitation adds a contact, but cannot create an account.")]
    ContactOnly,
    /// The domain does not keep passwords.
    #[error(
        "This domain uses a directory or has no password login, so accounts and passwords cannot be set here. Ask the administrator."
    )]
    NoPasswords,
    /// The name is no localpart.
    #[error(
        "The user name must not be empty, and must not contain spaces or any of \" & ' / : < > @"
    )]
    InvalidName,
    /// The name has a character that no localpart can have.
    #[error("The user name must not contain {0}.")]
    ForbiddenCharacter(Character),
    /// Apps that prepare addresses by nodeprep would change or reject the name.
    #[error(
        "Many apps cannot log in with this user name. Choose another spelling, such as ss instead of \u{df}."
    )]
    UnusableName,
    /// The name is taken or reserved.
    #[error("This user name is already taken. Choose another one.")]
    NameTaken,
    /// The name would pass for that of another user.
    #[error("This user name looks too much like that of another user. Choose another one.")]
    LookAlike,
    /// The name would pass for that of the server or its staff.
    #[error("This user name is reserved. Choose another one.")]
    ReservedName,
    /// The invitation names another user.
    #[error("This link is for a different user name.")]
    OtherName,
    /// The password cannot be prepared.
    #[error("The password must have at most 1024 bytes, and no control characters.")]
    InvalidPassword,
    /// The password is below the minimum length.
    #[error("The password must have at least 8 characters.")]
    ShortPassword,
    /// The cluster has the maximum number of users.
    #[error("The server has the maximum number of users. Ask the administrator.")]
    TooManyUsers,
    /// The address must wait for this many seconds.
    #[error("There were too many failed attempts. Try again in {0} s.")]
    Throttled(u64),
    /// The cluster has not answered in time, so the outcome is unknown.
    #[error(
        "The server is temporarily unavailable. Try again. If the link no longer works by then, log in with the password that you chose."
    )]
    Unavailable,
}

/// A character in a message. It may be invisible, or look like another.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Character(pub char);

impl fmt::Display for Character {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            ' ' => f.write_str("a space"),
            it if it.is_ascii_graphic() => write!(f, "the character {it}"),
            it => write!(f, "the character {it:?} (U+{:04X})", u32::from(it)),
        }
    }
}

impl From<ConfigureError> for Refusal {
    fn from(error: ConfigureError) -> Self {
        match error {
            ConfigureError::Exists => Self::NameTaken,
            ConfigureError::Confusable => Self::UnusableName,
            ConfigureError::Changed => Self::OtherName,
            ConfigureError::Full => Self::TooManyUsers,
            _ => Self::InvalidToken,
        }
    }
}

impl Refusal {
    const fn condition(self) -> StanzaCondition {
        match self {
            Self::NoToken | Self::ContactOnly | Self::NoPasswords => StanzaCondition::NotAllowed,
            Self::InvalidToken => StanzaCondition::ItemNotFound,
            Self::InvalidName
            | Self::ForbiddenCharacter(_)
            | Self::UnusableName
            | Self::OtherName
            | Self::InvalidPassword
            | Self::ShortPassword => StanzaCondition::NotAcceptable,
            Self::NameTaken | Self::LookAlike | Self::ReservedName => StanzaCondition::Conflict,
            Self::TooManyUsers | Self::Throttled(_) | Self::Unavailable => {
                StanzaCondition::ResourceConstraint
            }
        }
    }
}

impl Reply {
    /// An empty result, or the error.
    pub fn outcome(&self, outcome: Result<(), Refusal>) -> String {
        let Err(refusal) = outcome else {
            return self.iq("result", Xml::default());
        };
        let condition = refusal.condition();
        let text = element("text").ns(ns::STANZA_ERRORS).attr("xml:lang", "en");
        let error = element("error").attr("type", condition.error_type().as_str());
        let content = [
            element(condition.as_str()).ns(ns::STANZA_ERRORS).empty(),
            text.text(refusal),
        ];
        self.iq("error", error.children(content))
    }

    /// The answer to [`Step::Fields`].
    pub fn fields(&self) -> String {
        let fields = [
            element("instructions").text("Enter your user name, and choose a password."),
            element("username").empty(),
            element("password").empty(),
        ];
        self.iq("result", element("query").ns(ns::REGISTER).children(fields))
    }

    fn iq(&self, kind: &str, payload: Xml) -> String {
        let iq = element("iq")
            .attr("from", &self.domain)
            .attr("id", &self.id);
        iq.attr("type", kind).child(payload).into()
    }
}

impl ClientStream {
    fn accepts_registration(&self) -> bool {
        self.server.level >= Level::INVITATIONS
            && self.passwords
            && self.directory == Directory::Off
    }

    /// The stream features for registration.
    pub(super) fn registration_features(&self) -> Xml {
        let offered = FEATURES.iter().filter(|_| self.accepts_registration());
        offered
            .map(|it| element("register").ns(it).empty())
            .collect()
    }

    /// Whether an element before the login is for [`Self::register`].
    pub(super) fn is_registration(&self, element: &Element) -> bool {
        self.server.level >= Level::INVITATIONS
            && element.is("iq", ns::CLIENT)
            && element.children().any(|(name, namespace)| {
                matches!(
                    (name, &*namespace),
                    ("preauth", ns::PREAUTH) | ("query", ns::REGISTER)
                )
            })
    }

    pub(super) fn register(
        &self,
        element: &Element,
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        let domain = &self.server.domain;
        let request = Stanza::parse(element, None, ns::CLIENT, domain)?
            .filter(|it| it.reject().is_none())
            .filter(|it| it.to.as_ref().is_none_or(|to| to.as_str() == domain));
        let Some((step, request)) = request.and_then(|it| Some((step(&it)?, it))) else {
            return Err(StreamError::new(StreamCondition::NotAuthorized));
        };
        let reply = Reply {
            id: request.id().unwrap_or_default().into_owned(),
            domain: domain.clone(),
        };
        out.push(if self.accepts_registration() {
            Action::Register(step, reply)
        } else {
            Action::Write(reply.outcome(Err(Refusal::NoPasswords)))
        });
        Ok(State::AwaitAuth)
    }
}

fn step(request: &Stanza) -> Option<Step> {
    let routed = request.to_routed();
    let payload = routed.children().next()?;
    Some(match (&*request.stanza_type()?, payload.name) {
        ("set", "preauth") => {
            let token = payload.value("token").unwrap_or_default();
            Step::Token(Password::new(token.into_owned()))
        }
        ("get", "query") => Step::Fields,
        ("set", "query") => {
            let form = payload.child("x").map(|it| DataForm::read(&it));
            let field = |name| {
                let of_form = || Some(form.as_ref()?.value(name)?.to_owned());
                payload.text_of(name).or_else(of_form).unwrap_or_default()
            };
            Step::Submit(field("username"), Password::new(field("password")))
        }
        _ => return None,
    })
}
