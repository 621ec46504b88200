//! From authentication to a session: the client binds a resource, or resumes an old session (RFC
//! 6120, 7; XEP-0198, 5).

use super::{ClientStream, MAX_BINDS, State, User};
use crate::error::{ErrorType, StanzaCondition, StanzaError, StreamCondition, StreamError};
use crate::framer::Element;
use crate::jid::Jid;
use crate::ns;
use crate::router::{Refusal, SessionId};
use crate::stanza::{Kind, Stanza};
use crate::stream::{Action, failed, handled, handled_too_high};
use crate::xml::{Xml, element};

/// The request of a client that has no session yet.
#[derive(Debug)]
pub(super) enum Requested {
    /// A resource.
    Resource {
        /// The `id` of the IQ that asked for it, as sent.
        id: String,
    },
    /// To resume a session.
    Resume,
}

impl ClientStream {
    /// Handles an element of a client that has no session yet.
    pub(super) fn bind(
        &mut self,
        user: User,
        element: &Element,
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        if element.is("resume", ns::SM) {
            return Ok(self.resume(user, element, out));
        }
        if element.ns() == ns::SM {
            out.push(Action::Write(failed("unexpected-request")));
            return Ok(State::AwaitBind { user });
        }

        let parsed = Stanza::parse(element, None, ns::CLIENT, &self.server.domain)?;
        let request = parsed.filter(|stanza| {
            let payload = element.children().next();
            stanza.kind == Kind::Iq
                && stanza.stanza_type().as_deref() == Some("set")
                && payload.is_some_and(|(name, namespace)| name == "bind" && namespace == ns::BIND)
        });
        let Some(request) = request else {
            return Err(
                StreamError::new(StreamCondition::NotAuthorized).with_text("bind a resource first")
            );
        };

        let requested = Requested::Resource {
            id: request.id().unwrap_or_default().into_owned(),
        };
        let wanted = element.text_at(&["bind", "resource"]).unwrap_or_default();
        let resource = match wanted.as_ref() {
            "" => Ok(String::new()),
            wanted => Jid::resourcepart(wanted).map(std::borrow::Cow::into_owned),
        };

        match (request.reject(), resource) {
            (None, Ok(resource)) => {
                let name = self.name(&user.name);
                out.push(match user.generation {
                    Some(generation) => Action::BindResource {
                        user: name,
                        generation,
                        resource,
                    },
                    // The server chooses the resource (XEP-0175, 3).
                    None => Action::BindTemporary { user: name },
                });
                self.link(&user, false, out);
                Ok(State::Binding { user, requested })
            }
            _ => self.not_bound(user, &requested, StanzaCondition::BadRequest, out),
        }
    }

    fn resume(&mut self, user: User, element: &Element, out: &mut Vec<Action>) -> State {
        let session = element
            .attribute("previd")
            .and_then(|previd| SessionId::from_previd(&previd));
        let h = element.attribute("h").and_then(|h| handled(&h));
        let (Some(session), Some(h)) = (session, h) else {
            out.push(Action::Write(failed("item-not-found")));
            return State::AwaitBind { user };
        };
        self.request_resumption(&user, session, h, out);
        let requested = Requested::Resume;
        State::Binding { user, requested }
    }

    pub(super) fn request_resumption(
        &self,
        user: &User,
        session: SessionId,
        h: u32,
        out: &mut Vec<Action>,
    ) {
        let (name, generation) = match user.generation {
            Some(generation) => (self.address(user), generation),
            None => (String::new(), 0),
        };
        out.push(Action::Resume {
            name,
            generation,
            session,
            h,
        });
        self.link(user, false, out);
    }

    /// The request for a session was refused.
    pub(super) fn refused(
        &mut self,
        user: User,
        requested: &Requested,
        refusal: Refusal,
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        match (refusal, requested) {
            (Refusal::NotAuthorized, _) => Err(StreamError::new(StreamCondition::NotAuthorized)),
            (Refusal::HandledTooHigh { h, sent }, _) => Err(handled_too_high(h, sent)),
            (_, Requested::Resume) => {
                out.push(Action::Write(not_resumed(refusal).into()));
                Ok(State::AwaitBind { user })
            }
            // Another resource succeeds at once (RFC 6120, 7.7.2.2).
            (Refusal::Conflict, Requested::Resource { .. }) => {
                let error = StanzaCondition::Conflict.with_type(ErrorType::Modify);
                self.not_bound(user, requested, error, out)
            }
            (Refusal::TooManyResources | Refusal::TooManyUsers, Requested::Resource { .. }) => {
                self.not_bound(user, requested, StanzaCondition::ResourceConstraint, out)
            }
            // The decision was part of a snapshot, so its details are lost. The client can ask
            // again on its next stream.
            (Refusal::ItemNotFound | Refusal::Expired { .. }, Requested::Resource { .. }) => {
                Err(StreamError::new(StreamCondition::SystemShutdown))
            }
        }
    }

    fn not_bound(
        &mut self,
        user: User,
        requested: &Requested,
        error: impl Into<StanzaError>,
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        let StanzaError {
            condition,
            error_type,
        } = error.into();
        let id = match requested {
            Requested::Resource { id } => id.as_str(),
            Requested::Resume => "",
        };
        let error = element("error")
            .attr("type", error_type.as_str())
            .child(element(condition.as_str()).ns(ns::STANZA_ERRORS).empty());
        out.push(Action::Write(
            element("iq")
                .attr("type", "error")
                .attr("id", id)
                .child(error)
                .into(),
        ));

        self.binds += 1;
        if self.binds >= MAX_BINDS {
            return Err(StreamError::new(StreamCondition::PolicyViolation)
                .with_text("too many attempts to bind a resource"));
        }
        Ok(State::AwaitBind { user })
    }
}

/// Answers a client that has bound a resource.
pub(in crate::stream) fn bound(id: &str, name: &Jid) -> String {
    element("iq")
        .attr("type", "result")
        .attr("id", id)
        .child(
            element("bind")
                .ns(ns::BIND)
                .child(element("jid").text(name)),
        )
        .into()
}

/// Answers a client that cannot resume. If its session has ended, it learns by `h` which stanzas it
/// must send again (XEP-0198, 5).
pub(super) fn not_resumed(refusal: Refusal) -> Xml {
    let h = match refusal {
        Refusal::Expired { h } => Some(h),
        _ => None,
    };
    element("failed")
        .ns(ns::SM)
        .attr_if("h", h)
        .child(element("item-not-found").ns(ns::STANZA_ERRORS).empty())
}

/// Answers a client that has resumed a session.
pub(super) fn resumed(session: SessionId, h: u32) -> Xml {
    let previd = session.previd();
    element("resumed")
        .ns(ns::SM)
        .attr("previd", previd)
        .attr("h", h)
        .empty()
}
