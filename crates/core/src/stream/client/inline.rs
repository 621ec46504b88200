//! From an authentication by SASL2 to its `<success/>`: records the device, resumes a session or
//! else binds one, and enables XEP-0198.
//!
//! | Outcome | `<success/>` has | Features after it |
//! |---|---|---|
//! | the session is resumed | `<resumed/>` | none (XEP-0198, 9.2) |
//! | a resource is bound | `<bound/>`, after `<failed/>` if a resumption has failed | those of a bound stream |
//! | the client has asked for no resource, or is refused one | at most `<failed/>` | those of RFC 6120, so a client that binds gets the error |
//!
//! Unlike XEP-0386, 3.2 says, binding keeps the offline messages. Libraries choose Bind2 by
//! themselves, also for programs that never read the archive, and apps recognise a message from
//! both sources by its `stanza-id`.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use super::established::Established;
use super::sasl2::{Bind, Request, Resume};
use super::{ClientStream, State, User, features, negotiation};
use crate::error::{StreamCondition, StreamError};
use crate::jid::Jid;
use crate::ns;
use crate::router::{Refusal, SessionId};
use crate::stream::device::{Answer, NewToken, Step};
use crate::stream::{Action, Input, handled_too_high};
use crate::user_agent::{UserAgent, label};
use crate::xml::{Xml, element};

/// An authenticated client that waits for its `<success/>`.
#[derive(Debug)]
pub(super) struct Inline {
    user: User,
    agent: Option<UserAgent>,
    bind: Option<Bind>,
    awaited: PendingDecision,
    success: Success,
}

/// The last decision that the stream has asked for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PendingDecision {
    Record,
    Resume,
    Bind,
}

/// The parts of `<success/>` that are known so far.
#[derive(Debug, Default)]
pub(super) struct Success {
    /// The proof of the server.
    data: Vec<u8>,
    /// The answer to a resumption that has failed.
    failed: Xml,
    token: Option<NewToken>,
    /// The stream features that follow.
    features: String,
}

impl Success {
    /// The answer for a bound resource. `enabled` is the answer of XEP-0198, or nothing.
    pub(super) fn bound(self, name: &Jid, enabled: Xml) -> Action {
        let bound = element("bound").ns(ns::BIND2).child(enabled);
        self.write(name.as_str(), bound)
    }

    fn write(self, jid: &str, session: Xml) -> Action {
        let data = (!self.data.is_empty())
            .then(|| element("additional-data").text(BASE64_STANDARD.encode(&self.data)));
        let token = self.token.map(|it| {
            element("token")
                .ns(ns::FAST)
                .attr("expiry", it.expiry)
                .attr("token", it.secret.expose())
                .empty()
        });
        let success = element("success").ns(ns::SASL2).children([
            data.unwrap_or_default(),
            element("authorization-identifier").text(jid),
            self.failed,
            session,
            token.unwrap_or_default(),
        ]);
        Action::Write(String::from(success) + &self.features)
    }
}

impl ClientStream {
    /// Begins to serve the requests of a client that has authenticated. `data` is the proof of the
    /// server.
    pub(super) fn begin_inline(
        &mut self,
        mut user: User,
        request: Request,
        data: &[u8],
        out: &mut Vec<Action>,
    ) -> State {
        let agent = self
            .user_agent(&request, &user.name)
            .filter(|_| user.generation.is_some());
        user.lang = self.lang.take();
        user.device = agent.as_ref().map(|it| it.id);
        if let Some((generation, agent)) = user.generation.zip(agent.clone()) {
            let step = Step::Record {
                generation,
                agent,
                tokens: request.tokens,
            };
            out.push(self.device_request(&user.name, step));
        }

        let mut inline = Box::new(Inline {
            user,
            agent,
            bind: request.bind,
            awaited: PendingDecision::Record,
            success: Success {
                data: data.to_vec(),
                ..Success::default()
            },
        });

        match request.resume {
            Some(Resume(Some((session, h)))) => {
                self.request_resumption(&inline.user, session, h, out);
                inline.awaited = PendingDecision::Resume;
                return State::Inline(inline);
            }
            Some(Resume(None)) => {
                inline.success.failed = negotiation::not_resumed(Refusal::ItemNotFound);
            }
            None => {}
        }

        if inline.agent.is_some() && inline.bind.is_none() {
            State::Inline(inline)
        } else {
            self.bind_inline(inline, out)
        }
    }

    /// Handles a decision. Other inputs change nothing.
    pub(super) fn inline(
        &mut self,
        mut inline: Box<Inline>,
        input: Input,
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        Ok(match (input, inline.awaited) {
            (Input::Device(Answer::Recorded(token)), awaited) => {
                inline.success.token = token;
                match awaited {
                    PendingDecision::Record => self.without_session(*inline, out),
                    PendingDecision::Resume | PendingDecision::Bind => State::Inline(inline),
                }
            }
            (
                Input::Bound {
                    session,
                    name,
                    accepted,
                    base,
                },
                _,
            ) => self.with_session(*inline, (session, name), (accepted, base), out),
            (Input::Refused(Refusal::NotAuthorized), _) => {
                return Err(StreamError::new(StreamCondition::NotAuthorized));
            }
            (Input::Refused(Refusal::HandledTooHigh { h, sent }), _) => {
                return Err(handled_too_high(h, sent));
            }
            (Input::Refused(refusal), PendingDecision::Resume) => {
                inline.success.failed = negotiation::not_resumed(refusal);
                self.bind_inline(inline, out)
            }
            (Input::Refused(_), _) => self.without_session(*inline, out),
            _ => State::Inline(inline),
        })
    }

    fn bind_inline(&mut self, mut inline: Box<Inline>, out: &mut Vec<Action>) -> State {
        let Some(bind) = &inline.bind else {
            return self.without_session(*inline, out);
        };

        let user = self.name(&inline.user.name);
        out.push(match (inline.user.generation, &inline.agent) {
            (None, _) => Action::BindTemporary { user },
            (Some(generation), Some(agent)) => match configured_resource(&bind.tag, agent) {
                Some(resource) => Action::BindResource {
                    user,
                    generation,
                    resource,
                },
                None => {
                    let resource = tagged(&bind.tag, &agent.id.to_string());
                    let step = Step::Bind {
                        generation,
                        resource,
                    };
                    self.device_request(&inline.user.name, step)
                }
            },
            (Some(generation), None) => Action::BindResource {
                user,
                generation,
                resource: tagged(&bind.tag, &self.entropy.draw()[..12]),
            },
        });

        self.link(&inline.user, bind.carbons, out);
        inline.awaited = PendingDecision::Bind;
        State::Inline(inline)
    }

    /// Links the session that the stream has just asked for to the client's device.
    pub(super) fn link(&self, user: &User, carbons: bool, out: &mut Vec<Action>) {
        if carbons || user.device.is_some() {
            let step = Step::Link {
                generation: user.generation.unwrap_or_default(),
                device: user.device,
                carbons,
            };
            out.push(self.device_request(&user.name, step));
        }
    }

    fn without_session(&self, inline: Inline, out: &mut Vec<Action>) -> State {
        let user = inline.user;
        let mut success = inline.success;
        success.features = features::after_authentication(&self.server, self.is_polled, true);
        out.push(success.write(&self.address(&user), Xml::default()));
        State::AwaitBind { user }
    }

    fn with_session(
        &self,
        inline: Inline,
        (session, name): (SessionId, Jid),
        (accepted, base): (u64, u64),
        out: &mut Vec<Action>,
    ) -> State {
        let lang = inline.user.lang;
        let mut success = inline.success;
        let Some(bind) = inline
            .bind
            .filter(|_| inline.awaited == PendingDecision::Bind)
        else {
            let resumed = negotiation::resumed(session, (accepted - base) as u32);
            out.push(success.write(name.as_str(), resumed));
            let established = Established::new(session, name, lang, accepted, Some(base));
            return State::Established(Box::new(established));
        };

        success.features =
            features::after_binding(&self.server, self.is_polled, bind.enable.is_some());
        if bind.is_inactive {
            out.push(Action::SetActive(false));
        }

        let mut established = Established::new(session, name.clone(), lang, accepted, None);
        match bind.enable {
            Some((resume, max)) => established.enable(resume, max, Some(Box::new(success)), out),
            None => out.push(success.bound(&name, Xml::default())),
        }
        State::Established(Box::new(established))
    }
}

/// The tag as the whole resource, if the client does not describe itself. xmpp.js does not, and
/// sends the resource that its program has configured as the tag. Others may know the program by
/// that full JID.
fn configured_resource(tag: &str, agent: &UserAgent) -> Option<String> {
    let resource = Jid::resourcepart(tag).ok().filter(|it| !it.is_empty())?;
    (agent.software.is_empty() && agent.name.is_empty()).then(|| resource.into_owned())
}

/// A resource that begins with the client's tag, if that is valid in a resource (XEP-0386, 3.2.1).
fn tagged(tag: &str, identifier: &str) -> String {
    let tag = label(tag);
    let whole = format!("{tag}.{identifier}");
    let resource = Jid::resourcepart(&whole).ok().filter(|_| !tag.is_empty());
    resource.map_or_else(|| identifier.to_owned(), Into::into)
}
