//! Challenges, responses and failures, in the namespace of RFC 6120 or in that of SASL2 (XEP-0388).

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use super::{ClientStream, MAX_FAILURES, State};
use crate::error::{StreamCondition, StreamError};
use crate::framer::Element;
use crate::ns;
use crate::stream::Action;
use crate::xml::{Xml, element};

/// Why a node cannot tell whether a credential is wrong.
pub const NO_LEADER: &str = "the server has no contact with its cluster";

/// Ends a login that may succeed later (RFC 6120, 4.9.3.15). `why` is shown to the user.
pub fn unavailable(why: &str) -> StreamError {
    StreamError::new(StreamCondition::RemoteConnectionFailed)
        .with_text(format!("{why}; try again later"))
}

impl ClientStream {
    /// Reports a failure. The client may try again, a few times.
    pub(super) fn failure(
        &mut self,
        condition: &'static str,
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        self.failure_with(condition, "", out)
    }

    pub(super) fn failure_with(
        &mut self,
        condition: &'static str,
        text: &str,
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        let namespace = self.sasl2.as_ref().map(|_| ns::SASL);
        let mut content = element(condition).attr_if("xmlns", namespace).empty();
        if !text.is_empty() {
            content += element("text").attr("xml:lang", "en").text(text);
        }
        self.failed(content, out)
    }

    pub(super) fn failed(
        &mut self,
        content: Xml,
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        if self.withholds_failures {
            return Err(unavailable(NO_LEADER));
        }

        let failure = element("failure").ns(self.namespace()).child(content);
        out.push(Action::Write(failure.into()));
        self.sasl2 = None;
        self.count_failure()
    }

    /// Lets the client try again, unless it has failed too often.
    pub(super) fn count_failure(&mut self) -> Result<State, StreamError> {
        self.failures += 1;
        if self.failures >= MAX_FAILURES {
            return Err(StreamError::new(StreamCondition::PolicyViolation)
                .with_text("too many attempts to authenticate"));
        }
        Ok(State::AwaitAuth)
    }

    /// The namespace of the present attempt.
    fn namespace(&self) -> &'static str {
        self.sasl2.as_ref().map_or(ns::SASL, |_| ns::SASL2)
    }

    pub(super) fn challenge_with(&self, text: &str) -> Action {
        Action::Write(message("challenge", self.namespace(), text.as_bytes()))
    }

    /// The text of a `<response/>`; `None` for `<abort/>`.
    pub(super) fn response_text(&self, element: &Element) -> Result<Option<String>, StreamError> {
        match (element.ns() == self.namespace(), element.name()) {
            (true, "response") => Ok(Some(element.text().into_owned())),
            (true, "abort") => Ok(None),
            _ => Err(StreamError::new(StreamCondition::NotAuthorized)),
        }
    }
}

pub(super) fn message(name: &'static str, namespace: &str, data: &[u8]) -> String {
    let text = BASE64_STANDARD.encode(data);
    element(name).ns(namespace).text(text).into()
}
