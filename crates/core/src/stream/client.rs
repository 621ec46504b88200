//! The stream of a client inside TLS: SASL, a stream restart, resource binding, then stanzas (RFC
//! 6120, 6 and 7; XEP-0198).
//!
//! | State | Input | Next state | Actions |
//! |---|---|---|---|
//! | `AwaitHeader` | header | `AwaitAuth` | write header and mechanisms |
//! | `AwaitAuth` | an IQ of a [`registration`] | | register |
//! | `AwaitAuth` | `<auth/>` for SCRAM | `AwaitCredentials` | look the user up |
//! | `AwaitCredentials` | credentials | `Challenged` | write `<challenge/>` |
//! | `AwaitAuth` | `<auth/>` for PLAIN | `CheckingPassword` | check the password |
//! | `AwaitAuth` | `<auth/>` for OAUTHBEARER | `CheckingBearer` | check the token |
//! | `CheckingBearer` | the token is refused | `BearerRefused` | write the error as a `<challenge/>` |
//! | `BearerRefused` | `<response/>` | `AwaitAuth` | write `<failure/>` |
//! | `AwaitAuth` | `<auth/>` for EXTERNAL | `CheckingCertificate` | look the user up |
//! | `AwaitAuth` | `<auth/>` for ANONYMOUS | `AwaitRestart` | write `<success/>`, restart |
//! | `AwaitAuth` | the same where a token is needed | `CheckingToken` | check the token, and go on like that or fail |
//! | `Challenged`, `CheckingPassword`, `CheckingBearer`, `CheckingCertificate` | the client proved to be the user | `AwaitRestart` | write `<success/>`, restart |
//! | `Challenged`, `CheckingPassword`, `CheckingCertificate` | the client did not, or the user is disabled | `AwaitAuth` | write `<failure/>` |
//! | `AwaitAuth` | `<authenticate/>` (SASL2) | as for `<auth/>`, but `Inline` in place of `AwaitRestart` | record the device; resume or bind |
//! | `AwaitAuth` | `<authenticate/>` with a token (FAST) | `AwaitTokens` | look up the tokens of the device |
//! | `Inline` | bound, refused, recorded | `Established`, `AwaitBind` | write `<success/>` and features |
//! | `AwaitRestart` | header | `AwaitBind` | write header and features |
//! | `AwaitBind` | `<bind/>`, `<resume/>` | `Binding` | bind, resume |
//! | `Binding` | bound | `Established` | write the result, or `<resumed/>` |
//! | `Binding` | refused | `AwaitBind` | write an error, or `<failed/>` |
//! | `Established` | stanza | | submit |
//! | `Established` | `<enable/>` | | enable |
//! | `Established` | enabled | | write `<enabled/>` |
//! | `Established` | `<r/>`, accepted stanzas | | write `<a/>` |
//! | `Established` | `<active/>`, `<inactive/>` | | hold unimportant stanzas back or not (XEP-0352) |
//! | any | the peer closes, an error, the server closes | `Closed` | write error and closing tag, finish |
//! | any in which the client may resume a session | the node stops | `Closed` | finish |
//!
//! [`super::starttls`] handles the stream before TLS. With direct TLS (XEP-0368) the stream begins
//! here. Stanzas that arrive before a resource is bound are refused with `not-authorized` (7.1).
//!
//! The mechanisms are those of [`crate::scram`]. EXTERNAL is offered to clients whose certificate
//! contains the address of a user (XEP-0178), and PLAIN and ANONYMOUS only if the configuration
//! allows them. A domain with a directory offers PLAIN in place of SCRAM, and OAUTHBEARER if that
//! checks tokens.
//!
//! A client that logs in by ANONYMOUS gets a name that nobody can guess. The user of this name
//! begins with its session. If the client resumes an earlier session instead, it gets its former
//! name back, and no user of the new name is created.
//!
//! Apps take any SASL failure for permanent: Monal disables the account, and Gajim stops
//! reconnecting. So a login that cannot be checked at the moment ends its stream: see
//! [`unavailable`].
//!
//! Stream ids and nonces are derived from one secret random number that the caller provides, so the
//! machine itself needs no randomness.
//!
//! Bounds: after [`MAX_FAILURES`] failed attempts to authenticate, or [`MAX_BINDS`] to bind a
//! resource, the stream ends with `policy-violation`.

mod anonymous;
mod bearer;
mod entropy;
mod established;
mod fast;
mod features;
pub(super) mod header;
mod inline;
mod negotiation;
mod plain;
mod polled;
pub mod registration;
mod sasl;
mod sasl2;
mod sasl_elements;

pub(crate) use self::anonymous::uuid;
use self::entropy::Entropy;
use self::established::Established;
use self::negotiation::Requested;
pub(super) use self::negotiation::bound as bind_result;
pub use self::sasl_elements::{NO_LEADER, unavailable};
use super::device::Answer;
use super::{Action, Directory, Host, Input, Login, Server, failed};
use crate::error::{StreamCondition, StreamError};
use crate::framer::{Frame, StreamHeader};
use crate::jid::Jid;
use crate::ns;
use crate::scram::{Channel, Hash, Password};
use crate::user_agent::DeviceId;

/// After this many failed attempts to authenticate, the stream ends (RFC 6120, 6.4.4).
const MAX_FAILURES: u32 = 5;
/// After this many failed attempts to bind a resource, the stream ends (RFC 6120, 7.7.2.2).
const MAX_BINDS: u32 = 10;

/// The user that the client proved to be.
#[derive(Debug, Clone)]
struct User {
    name: String,
    /// The generation of the credentials; `None` for an anonymous user, who has none.
    generation: Option<u32>,
    /// `xml:lang` of the stream.
    lang: Option<String>,
    /// The device that the client has named in SASL2.
    device: Option<DeviceId>,
}

#[derive(Debug)]
enum State {
    AwaitHeader,
    AwaitAuth,
    /// `<auth/>` came without data, so the first message of the client follows in a `<response/>`.
    AwaitFirst {
        mechanism: sasl::Offer,
    },
    AwaitCredentials(Box<sasl::Begun>),
    /// The caller compares a password.
    CheckingPassword {
        user: String,
    },
    /// The caller checks a bearer token. `user` is empty if the client has named none.
    CheckingBearer {
        user: String,
    },
    /// The client was sent the error, and must answer it before it gets the failure with this text
    /// (RFC 7628, 3.2.3).
    BearerRefused {
        text: String,
    },
    /// The client's certificate contains the address of this user. The caller looks up whether the
    /// user exists.
    CheckingCertificate {
        user: String,
    },
    /// The caller checks the token of the client.
    CheckingToken,
    Challenged(Box<sasl::Challenged>),
    AwaitTokens(Box<fast::Presented>),
    /// The client has authenticated by SASL2, and its further requests are being decided.
    Inline(Box<inline::Inline>),
    AwaitRestart {
        user: User,
    },
    AwaitBind {
        user: User,
    },
    Binding {
        user: User,
        requested: Requested,
    },
    Established(Box<Established>),
    Closed,
}

impl State {
    /// Whether the client may have a session that it should resume after this condition. It then
    /// gets no stream error and no closing tag: Smack and strophe.js would give their session
    /// up, and Jitsi Meet with it its conferences.
    fn outlasts(&self, condition: StreamCondition) -> bool {
        match (self, condition) {
            (
                Self::Established(established),
                StreamCondition::SystemShutdown | StreamCondition::ConnectionTimeout,
            ) => established.is_resumable(),
            (_, condition) => condition == StreamCondition::SystemShutdown,
        }
    }
}

/// The stream machine. See the module documentation.
#[derive(Debug)]
pub struct ClientStream {
    server: Server,
    entropy: Entropy,
    channel: Channel,
    /// Whether `server.domain` is the first domain, in which localparts name users.
    is_first_domain: bool,
    passwords: bool,
    missing_hash: Option<Hash>,
    directory: Directory,
    /// The client polls by HTTP.
    is_polled: bool,
    /// The client is not offered XEP-0198.
    is_unmanaged: bool,
    /// The addresses in the client's certificate, which the caller has verified.
    certified: Vec<Jid>,
    header_sent: bool,
    /// The stream was restarted after SASL, and the server has not written its new header yet.
    owes_header: bool,
    /// `from` and `xml:lang` of the client's first header, until it has authenticated. With SASL2
    /// there is no second one.
    from: Option<Jid>,
    lang: Option<String>,
    /// The request of the present attempt to authenticate, if that uses SASL2.
    sasl2: Option<Box<sasl2::Request>>,
    device_key: Password,
    failures: u32,
    /// The caller's state may be outdated, so a failure would not be reliable.
    withholds_failures: bool,
    /// The client has tried to log in as a user. If that fails, it must not become an anonymous
    /// user unnoticed.
    has_tried_login: bool,
    /// Why the client was not admitted as an anonymous user, until the caller has taken it.
    refusal: Option<String>,
    binds: u32,
    error: Option<StreamCondition>,
    state: State,
}

impl ClientStream {
    /// A stream whose header has not arrived.
    ///
    /// `entropy` must be random and secret, because stream ids and nonces are derived from it.
    /// `channel` has the channel bindings of the TLS connection.
    /// `certified` are the addresses in a client certificate that the caller has verified (RFC
    /// 6120, 13.7.1.4).
    pub fn new(server: Server, entropy: [u8; 32], channel: Channel, certified: &[Jid]) -> Self {
        Self {
            certified: certified.to_vec(),
            is_first_domain: true,
            passwords: true,
            missing_hash: None,
            directory: Directory::Off,
            is_polled: false,
            is_unmanaged: false,
            server,
            entropy: Entropy { entropy, drawn: 0 },
            channel,
            header_sent: false,
            owes_header: false,
            from: None,
            lang: None,
            sasl2: None,
            device_key: Password::new(String::new()),
            failures: 0,
            withholds_failures: false,
            has_tried_login: false,
            refusal: None,
            binds: 0,
            error: None,
            state: State::AwaitHeader,
        }
    }

    /// Says which domain the stream is for. Has an effect only before its first header.
    pub fn set_host(&mut self, host: Host) {
        if matches!(self.state, State::AwaitHeader) {
            self.is_first_domain &= host.domain == self.server.domain;
            self.passwords = host.passwords;
            self.missing_hash = host.missing_hash;
            self.directory = host.directory;
            self.server.domain = host.domain;
            self.server.anonymous = host.anonymous;
            self.server.capabilities = host.capabilities;
        }
    }

    /// Neither offers nor grants XEP-0198 after the stream restart, so the session ends with its
    /// connection.
    pub fn withhold_management(&mut self) {
        self.is_unmanaged = true;
    }

    /// Ends the stream in place of any further SASL failure. The attempt still counts.
    pub fn withhold_failures(&mut self) {
        self.withholds_failures = true;
    }

    /// Whether a session is bound, so that stanzas may flow.
    pub fn is_established(&self) -> bool {
        matches!(self.state, State::Established(_))
    }

    /// Whether the server has written its header.
    pub fn has_header(&self) -> bool {
        self.header_sent
    }

    /// The error with which the server ended the stream, if it did.
    pub fn error(&self) -> Option<StreamCondition> {
        self.error
    }

    /// Whether an `<r/>` of the peer waits for its answer.
    pub fn owes_answer(&self) -> bool {
        matches!(&self.state, State::Established(established) if established.owes_answer())
    }

    /// Whether [`Input::Accepted`] for the submitted stanzas will cause an `<a/>`.
    pub fn will_acknowledge(&self) -> bool {
        matches!(&self.state, State::Established(established) if established.will_acknowledge())
    }

    /// Handles one input, and appends to `out` what the caller must do.
    pub fn handle(&mut self, input: Input, out: &mut Vec<Action>) {
        let state = std::mem::replace(&mut self.state, State::Closed);
        match self.step(state, input, out) {
            Ok(next) => self.state = next,
            Err(error) => self.fail(&error, out),
        }
    }

    fn step(
        &mut self,
        state: State,
        input: Input,
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        match (state, input) {
            (State::Closed, _) => Ok(State::Closed),
            (state, Input::Close(error)) if state.outlasts(error.condition) => {
                self.error = Some(error.condition);
                out.push(Action::Finish {
                    closed_by_peer: false,
                });
                Ok(State::Closed)
            }
            (_, Input::Close(error)) => Err(error),
            (_, Input::Frame(Frame::Close)) => {
                self.finish(true, out);
                Ok(State::Closed)
            }
            // The peer reports an error and will close the stream. The session does not end with it
            // (RFC 6120, 4.9.1.1).
            (_, Input::Frame(Frame::Element(element))) if element.is("error", ns::STREAMS) => {
                self.finish(false, out);
                Ok(State::Closed)
            }

            (State::AwaitHeader, Input::Frame(Frame::Open(header))) => {
                self.from = self.open(&header, out)?;
                self.lang = header.lang.clone();
                let text = features::mechanisms(
                    &self.server,
                    &self.offers(),
                    &self.channel,
                    self.registration_features() + self.sasl2_feature(),
                );
                out.push(Action::Write(text));
                Ok(State::AwaitAuth)
            }

            (State::AwaitAuth, Input::Frame(Frame::Element(element)))
                if self.is_registration(&element) =>
            {
                self.register(&element, out)
            }
            (State::AwaitAuth, Input::Frame(Frame::Element(element))) => {
                self.authenticate(&element, out)
            }
            (State::AwaitFirst { mechanism }, Input::Frame(Frame::Element(element))) => {
                self.first_response(mechanism, &element, out)
            }
            (State::AwaitCredentials(begun), Input::Credentials(found)) => {
                self.challenge(*begun, &found, false, out)
            }
            (State::AwaitCredentials(begun), Input::Disabled(found)) => {
                self.challenge(*begun, &found, true, out)
            }
            (State::CheckingCertificate { user }, Input::Disabled(_)) => self.disabled(&user, out),
            (State::CheckingPassword { user }, Input::LoginChecked(login)) => {
                self.login_checked(sasl::Offer::Plain, user, login, out)
            }
            (State::CheckingBearer { user }, Input::LoginChecked(Login::Refused(text))) => {
                self.attempt_ended(sasl::Offer::Bearer, &user, false, out);
                Ok(self.refuse_bearer(text, out))
            }
            (State::CheckingBearer { user }, Input::LoginChecked(login)) => {
                self.login_checked(sasl::Offer::Bearer, user, login, out)
            }
            (State::BearerRefused { text }, Input::Frame(Frame::Element(element))) => {
                self.bearer_failed(&text, &element, out)
            }
            (State::CheckingPassword { user }, Input::PasswordChecked(generation)) => {
                self.end_authentication(sasl::Offer::Plain, user, generation, b"", out)
            }
            (State::CheckingToken, Input::TokenChecked(checked)) => {
                self.token_checked(checked, out)
            }
            (State::CheckingCertificate { user }, Input::Credentials(found)) => {
                self.end_authentication(sasl::Offer::External, user, found.generation, b"", out)
            }
            (State::Challenged(challenged), Input::Frame(Frame::Element(element))) => {
                self.response(*challenged, &element, out)
            }
            (State::AwaitTokens(presented), Input::Device(Answer::Tokens(generation, tokens))) => {
                self.tokens_found(*presented, generation, &tokens, out)
            }
            (
                State::Inline(inline),
                input @ (Input::Device(_) | Input::Bound { .. } | Input::Refused(_)),
            ) => self.inline(inline, input, out),
            (State::AwaitRestart { user }, Input::Frame(Frame::Open(header))) => {
                self.restart(user, &header, out)
            }

            (State::AwaitBind { user }, Input::Frame(Frame::Element(element))) => {
                self.bind(user, &element, out)
            }
            (
                State::Binding { user, requested },
                Input::Bound {
                    session,
                    name,
                    accepted,
                    base,
                },
            ) => {
                let (text, base) = match requested {
                    Requested::Resource { id } => (negotiation::bound(&id, &name), None),
                    Requested::Resume => {
                        let h = (accepted - base) as u32;
                        (negotiation::resumed(session, h).into(), Some(base))
                    }
                };
                out.push(Action::Write(text));
                let established = Established::new(session, name, user.lang, accepted, base);
                Ok(State::Established(Box::new(established)))
            }
            (State::Binding { user, requested }, Input::Refused(refusal)) => {
                self.refused(user, &requested, refusal, out)
            }

            (state @ State::Established(_), Input::Frame(Frame::Element(element)))
                if self.is_unmanaged && element.is("enable", ns::SM) =>
            {
                out.push(Action::Write(failed("feature-not-implemented")));
                Ok(state)
            }
            (State::Established(mut established), Input::Frame(Frame::Element(element))) => {
                established.element(&element, out)?;
                Ok(State::Established(established))
            }
            (
                State::Established(mut established),
                Input::Enabled {
                    accepted,
                    base,
                    resume_seconds,
                },
            ) => {
                established.enabled(accepted, base, resume_seconds, out);
                Ok(State::Established(established))
            }
            (State::Established(mut established), Input::Accepted(accepted)) => {
                established.counting().progress(accepted, out);
                Ok(State::Established(established))
            }
            (State::Established(mut established), Input::AnswerNow) => {
                established.counting().answer(out);
                Ok(State::Established(established))
            }

            // A header in the wrong place, or another element before the header.
            (_, Input::Frame(Frame::Open(_))) => Err(StreamError::new(StreamCondition::BadFormat)),
            (_, Input::Frame(Frame::Element(_))) => {
                Err(StreamError::new(StreamCondition::NotAuthorized))
            }
            // Late results of actions from an earlier state change nothing.
            (
                state,
                Input::Verified(_)
                | Input::Credentials(_)
                | Input::Disabled(_)
                | Input::PasswordChecked(_)
                | Input::LoginChecked(_)
                | Input::TokenChecked(_)
                | Input::Device(_)
                | Input::Bound { .. }
                | Input::Enabled { .. }
                | Input::Refused(_)
                | Input::Accepted(_)
                | Input::AnswerNow,
            ) => Ok(state),
        }
    }

    /// Checks the header of the client and answers with a header. Returns the `from` of the
    /// client's header.
    fn open(
        &mut self,
        header: &StreamHeader,
        out: &mut Vec<Action>,
    ) -> Result<Option<Jid>, StreamError> {
        let from = header::check(header, &self.server.domain)?;
        self.write_header(from.as_ref(), out);
        Ok(from)
    }

    fn restart(
        &mut self,
        user: User,
        header: &StreamHeader,
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        let own = self.address(&user);
        let from = self.open(header, out)?;
        // A client without a secret does not know its new name. It may say the one whose session it
        // resumes next.
        if user.generation.is_some() && from.is_some_and(|from| from.bare_str() != own) {
            return Err(StreamError::new(StreamCondition::InvalidFrom));
        }
        let text = features::after_authentication(&self.server, self.is_polled, !self.is_unmanaged);
        out.push(Action::Write(text));
        let lang = header.lang.clone();
        Ok(State::AwaitBind {
            user: User { lang, ..user },
        })
    }

    /// The name by which the router knows the user of this localpart.
    fn name(&self, local: &str) -> String {
        if self.is_first_domain {
            local.to_owned()
        } else {
            format!("{local}@{}", self.server.domain)
        }
    }

    /// The bare address of a user.
    fn address(&self, user: &User) -> String {
        format!("{}@{}", user.name, self.server.domain)
    }

    fn write_header(&mut self, to: Option<&Jid>, out: &mut Vec<Action>) {
        self.header_sent = true;
        self.owes_header = false;
        let id = self.entropy.draw();
        out.push(Action::Write(header::write(&self.server.domain, &id, to)));
    }

    /// Ends the stream with an error. Each stream, also the one after SASL, begins with a header
    /// (RFC 6120, 4.9.1.2).
    fn fail(&mut self, error: &StreamError, out: &mut Vec<Action>) {
        if !self.header_sent || self.owes_header {
            self.write_header(None, out);
        }
        out.push(Action::Write(error.to_xml()));
        self.error = Some(error.condition);
        self.finish(false, out);
    }

    fn finish(&mut self, closed_by_peer: bool, out: &mut Vec<Action>) {
        if self.header_sent && !self.owes_header {
            out.push(Action::Write("</stream:stream>".to_owned()));
        }
        out.push(Action::Finish { closed_by_peer });
    }
}

#[cfg(test)]
mod directory_tests;
#[cfg(test)]
mod registration_tests;
#[cfg(test)]
mod sasl2_tests;
#[cfg(test)]
mod sasl_tests;
#[cfg(test)]
mod tests;
