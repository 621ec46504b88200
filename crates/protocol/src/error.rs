//! Stream errors and stanza errors, with the names of RFC 6120.
//!
//! This is the only place where a fault becomes a condition on the wire. The module knows nothing
//! of streams, sockets or routing.

use std::borrow::Cow;
use std::fmt;

use crate::framer::FrameError;
use crate::ns;
use crate::xml::{Xml, element};

/// Declares an enum of conditions, with variant and wire name side by side.
macro_rules! conditions {
    ($(#[$meta:meta])* $name:ident { $($(#[$doc:meta])* $variant:ident = $wire:literal,)* }) => {
        $(#[$meta])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
        pub enum $name { $($(#[$doc])* $variant,)* }

        impl $name {
            /// Every condition, in the order of the RFC.
            pub const ALL: &'static [Self] = &[$(Self::$variant,)*];

            /// The name of the condition's element.
            pub const fn as_str(self) -> &'static str {
                match self { $(Self::$variant => $wire,)* }
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(self.as_str())
            }
        }
    };
}

conditions! {
    /// Why a stream is closed (RFC 6120, 4.9.3).
    StreamCondition {
        /// Well-formed XML that is no part of a stream.
        BadFormat = "bad-format",
        /// A namespace prefix that is not allowed at this place.
        BadNamespacePrefix = "bad-namespace-prefix",
        /// Another stream has this name or resource.
        Conflict = "conflict",
        /// The peer has been silent for too long.
        ConnectionTimeout = "connection-timeout",
        /// The domain in the header is not served any more.
        HostGone = "host-gone",
        /// The domain in the header is not served.
        HostUnknown = "host-unknown",
        /// A stanza between two domains lacks `to` or `from`.
        ImproperAddressing = "improper-addressing",
        /// A fault of the server.
        InternalServerError = "internal-server-error",
        /// `from` is not the address that was authenticated.
        InvalidFrom = "invalid-from",
        /// The namespace of the stream or of its content is not supported.
        InvalidNamespace = "invalid-namespace",
        /// XML that violates XML 1.0 or Namespaces in XML.
        InvalidXml = "invalid-xml",
        /// Something was sent before authentication, or authentication failed.
        NotAuthorized = "not-authorized",
        /// XML that is not well-formed.
        NotWellFormed = "not-well-formed",
        /// A limit or a rule of this server.
        PolicyViolation = "policy-violation",
        /// Another server cannot be reached that is needed for authentication.
        RemoteConnectionFailed = "remote-connection-failed",
        /// The peer must begin a new stream, because the certificate or the features changed.
        Reset = "reset",
        /// The server lacks resources to serve the stream.
        ResourceConstraint = "resource-constraint",
        /// Comment, processing instruction, DTD or entity (RFC 6120, 11.1).
        RestrictedXml = "restricted-xml",
        /// Connect to another address.
        SeeOtherHost = "see-other-host",
        /// The server shuts down. The peer should connect to another one.
        SystemShutdown = "system-shutdown",
        /// Another condition, given as an element in a namespace of its own.
        UndefinedCondition = "undefined-condition",
        /// The encoding is not UTF-8 (RFC 6120, 11.6).
        UnsupportedEncoding = "unsupported-encoding",
        /// A mandatory feature is not supported.
        UnsupportedFeature = "unsupported-feature",
        /// An element that is neither a stanza nor known.
        UnsupportedStanzaType = "unsupported-stanza-type",
        /// `version` of the header is not supported.
        UnsupportedVersion = "unsupported-version",
    }
}

conditions! {
    /// Why a stanza was not accepted or not delivered (RFC 6120, 8.3.3).
    StanzaCondition {
        /// The stanza does not conform to the standard.
        BadRequest = "bad-request",
        /// The name is in use.
        Conflict = "conflict",
        /// The feature is known, but not implemented.
        FeatureNotImplemented = "feature-not-implemented",
        /// The sender has no permission.
        Forbidden = "forbidden",
        /// The address is not in use any more.
        Gone = "gone",
        /// The server of the recipient failed.
        InternalServerError = "internal-server-error",
        /// The address or item does not exist.
        ItemNotFound = "item-not-found",
        /// `to` is not a valid address.
        JidMalformed = "jid-malformed",
        /// The recipient understands the stanza, but does not accept it.
        NotAcceptable = "not-acceptable",
        /// Nobody is allowed to do this.
        NotAllowed = "not-allowed",
        /// The sender must authenticate first.
        NotAuthorized = "not-authorized",
        /// The stanza violates a limit or a rule of the recipient's service.
        PolicyViolation = "policy-violation",
        /// The recipient is temporarily unavailable.
        RecipientUnavailable = "recipient-unavailable",
        /// The stanza should be sent to another address.
        Redirect = "redirect",
        /// The sender must register first.
        RegistrationRequired = "registration-required",
        /// The domain of `to` does not exist, or is not served.
        RemoteServerNotFound = "remote-server-not-found",
        /// The domain of `to` is known, but cannot be reached.
        RemoteServerTimeout = "remote-server-timeout",
        /// A queue is full.
        ResourceConstraint = "resource-constraint",
        /// The recipient does not offer this service.
        ServiceUnavailable = "service-unavailable",
        /// The sender must subscribe first.
        SubscriptionRequired = "subscription-required",
        /// Another condition.
        UndefinedCondition = "undefined-condition",
        /// The request is valid, but not at this moment.
        UnexpectedRequest = "unexpected-request",
    }
}

/// The options that the sender of a stanza has after an error (RFC 6120, 8.3.2).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum ErrorType {
    /// Authenticate, then retry.
    Auth,
    /// Do not retry.
    Cancel,
    /// Continue. This was only a warning.
    Continue,
    /// Change the stanza, then retry.
    Modify,
    /// Retry later.
    Wait,
}

impl ErrorType {
    /// The value of the attribute `type`.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Auth => "auth",
            Self::Cancel => "cancel",
            Self::Continue => "continue",
            Self::Modify => "modify",
            Self::Wait => "wait",
        }
    }
}

/// A condition with the type of its error, which apps act on: Monal deletes the bookmark of a room
/// and forgets an OMEMO device after an error of any type but `wait`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StanzaError {
    /// What has happened.
    pub condition: StanzaCondition,
    /// What the sender can do about it.
    pub error_type: ErrorType,
}

impl From<StanzaCondition> for StanzaError {
    fn from(condition: StanzaCondition) -> Self {
        condition.with_type(condition.error_type())
    }
}

impl StanzaCondition {
    /// An error with another type than the [usual one](Self::error_type).
    pub const fn with_type(self, error_type: ErrorType) -> StanzaError {
        StanzaError {
            condition: self,
            error_type,
        }
    }

    /// The type that RFC 6120, 8.3.3 gives to the condition. Where the RFC leaves a choice, this is
    /// the type that prevents useless retries.
    pub const fn error_type(self) -> ErrorType {
        match self {
            Self::BadRequest
            | Self::JidMalformed
            | Self::NotAcceptable
            | Self::PolicyViolation
            | Self::Redirect => ErrorType::Modify,
            Self::Conflict
            | Self::FeatureNotImplemented
            | Self::Gone
            | Self::InternalServerError
            | Self::ItemNotFound
            | Self::NotAllowed
            | Self::RemoteServerNotFound
            | Self::ServiceUnavailable
            | Self::UndefinedCondition => ErrorType::Cancel,
            Self::Forbidden
            | Self::NotAuthorized
            | Self::RegistrationRequired
            | Self::SubscriptionRequired => ErrorType::Auth,
            Self::RecipientUnavailable
            | Self::RemoteServerTimeout
            | Self::ResourceConstraint
            | Self::UnexpectedRequest => ErrorType::Wait,
        }
    }

    /// The number of the condition in the replicated log, 1 to 22. Numbers are never reused.
    pub const fn code(self) -> u8 {
        match self {
            Self::BadRequest => 1,
            Self::Conflict => 2,
            Self::FeatureNotImplemented => 3,
            Self::Forbidden => 4,
            Self::Gone => 5,
            Self::InternalServerError => 6,
            Self::ItemNotFound => 7,
            Self::JidMalformed => 8,
            Self::NotAcceptable => 9,
            Self::NotAllowed => 10,
            Self::NotAuthorized => 11,
            Self::PolicyViolation => 12,
            Self::RecipientUnavailable => 13,
            Self::Redirect => 14,
            Self::RegistrationRequired => 15,
            Self::RemoteServerNotFound => 16,
            Self::RemoteServerTimeout => 17,
            Self::ResourceConstraint => 18,
            Self::ServiceUnavailable => 19,
            Self::SubscriptionRequired => 20,
            Self::UndefinedCondition => 21,
            Self::UnexpectedRequest => 22,
        }
    }

    /// The condition for a number that [`code`](Self::code) returned; `None` if this version does
    /// not know the number.
    pub fn from_code(code: u8) -> Option<Self> {
        Self::ALL
            .iter()
            .copied()
            .find(|condition| condition.code() == code)
    }
}

/// The error that ends a stream (RFC 6120, 4.9).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StreamError {
    /// The condition.
    pub condition: StreamCondition,
    /// An explanation for people in English, unescaped.
    pub text: Option<Cow<'static, str>>,
    /// An element in another namespace with more details (RFC 6120, 4.9.4), as XML.
    pub application: Option<Cow<'static, str>>,
}

impl StreamError {
    /// An error without text.
    pub const fn new(condition: StreamCondition) -> Self {
        Self {
            condition,
            text: None,
            application: None,
        }
    }

    /// Adds an explanation for people.
    pub fn with_text(mut self, text: impl Into<Cow<'static, str>>) -> Self {
        self.text = Some(text.into());
        self
    }

    /// Adds an application-specific condition. `xml` is written as it is.
    pub fn with_application(mut self, xml: impl Into<Cow<'static, str>>) -> Self {
        self.application = Some(xml.into());
        self
    }

    /// The `<stream:error>` element. The end tag of the stream is not included.
    pub fn to_xml(&self) -> String {
        let condition = element(self.condition.as_str())
            .ns(ns::STREAM_ERRORS)
            .empty();
        let text = self.text.as_ref().map(|text| {
            element("text")
                .ns(ns::STREAM_ERRORS)
                .attr("xml:lang", "en")
                .text(text)
        });
        let application = self.application.as_deref().map(Xml::checked);
        element("stream:error")
            .children([Some(condition), text, application].into_iter().flatten())
            .into()
    }
}

impl fmt::Display for StreamError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.text {
            Some(text) => write!(f, "{}: {text}", self.condition),
            None => self.condition.fmt(f),
        }
    }
}

impl std::error::Error for StreamError {}

impl From<StreamCondition> for StreamError {
    fn from(condition: StreamCondition) -> Self {
        Self::new(condition)
    }
}

impl From<FrameError> for StreamError {
    fn from(error: FrameError) -> Self {
        let condition = match error {
            FrameError::NotWellFormed(_) => StreamCondition::NotWellFormed,
            FrameError::BadFormat => StreamCondition::BadFormat,
            FrameError::RestrictedXml => StreamCondition::RestrictedXml,
            FrameError::LimitExceeded(_) => StreamCondition::PolicyViolation,
            FrameError::BadNamespacePrefix => StreamCondition::BadNamespacePrefix,
            FrameError::InvalidNamespace => StreamCondition::InvalidNamespace,
            FrameError::UnsupportedEncoding => StreamCondition::UnsupportedEncoding,
        };
        Self::new(condition).with_text(error.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rfc_6120_4_9_2_stream_error_names_its_condition() {
        let error = StreamError::new(StreamCondition::HostUnknown);
        assert_eq!(
            error.to_xml(),
            "<stream:error><host-unknown xmlns='urn:ietf:params:xml:ns:xmpp-streams'/></stream:error>"
        );
    }

    #[test]
    fn rfc_6120_4_9_2_text_and_application_condition_follow_the_condition() {
        let error = StreamError::new(StreamCondition::UndefinedCondition)
            .with_text("a < b")
            .with_application(
                "<handled-count-too-high xmlns='urn:xmpp:sm:3' h='2' send-count='1'/>",
            );
        assert_eq!(
            error.to_xml(),
            "<stream:error><undefined-condition xmlns='urn:ietf:params:xml:ns:xmpp-streams'/>\
             <text xmlns='urn:ietf:params:xml:ns:xmpp-streams' xml:lang='en'>a &lt; b</text>\
             <handled-count-too-high xmlns='urn:xmpp:sm:3' h='2' send-count='1'/></stream:error>"
        );
    }

    #[test]
    fn codes_of_stanza_conditions_are_unique_and_read_back() {
        for (index, condition) in StanzaCondition::ALL.iter().enumerate() {
            assert_eq!(usize::from(condition.code()), index + 1);
            assert_eq!(
                StanzaCondition::from_code(condition.code()),
                Some(*condition)
            );
        }
        assert_eq!(StanzaCondition::from_code(0), None);
        assert_eq!(StanzaCondition::from_code(23), None);
    }
}
