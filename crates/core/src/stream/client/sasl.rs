//! Authentication (RFC 6120, 6): the SASL elements that carry the messages of SCRAM, PLAIN,
//! OAUTHBEARER, EXTERNAL and ANONYMOUS. SASL2 (XEP-0388) has the same exchange in another
//! namespace.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use super::sasl_elements::message;
use super::{ClientStream, State, User};
use crate::error::{StreamCondition, StreamError};
use crate::framer::Element;
use crate::hashed_token;
use crate::jid::Jid;
use crate::ns;
use crate::router::Level;
use crate::scram::{ClientFirst, Exchange, Mechanism, ScramError};
use crate::stream::{Action, Anonymous, Directory, FoundUser, failed};

/// A mechanism that may be offered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Offer {
    /// The certificate of the client (RFC 4422, A; XEP-0178).
    External,
    /// A proof that the client knows the password.
    Scram(Mechanism),
    /// The password itself (RFC 4616).
    Plain,
    /// A bearer token (RFC 7628).
    Bearer,
    /// Nothing (RFC 4505).
    Anonymous,
    /// A proof that the client has a token of this server (XEP-0484).
    Token(hashed_token::Mechanism),
}

impl Offer {
    pub(super) const fn name(&self) -> &'static str {
        match self {
            Self::External => "EXTERNAL",
            Self::Scram(mechanism) => mechanism.name(),
            Self::Plain => "PLAIN",
            Self::Bearer => "OAUTHBEARER",
            Self::Anonymous => "ANONYMOUS",
            Self::Token(mechanism) => mechanism.name(),
        }
    }
}

/// The first message of a client, while its user is looked up.
#[derive(Debug)]
pub(super) struct Begun {
    mechanism: Mechanism,
    first: ClientFirst,
    user: String,
}

/// An exchange of SCRAM that waits for the proof of the client.
#[derive(Debug)]
pub(super) struct Challenged {
    user: String,
    generation: Option<u32>,
    is_disabled: bool,
    exchange: Exchange,
}

impl ClientStream {
    /// The mechanisms that this client may use, best first.
    pub(super) fn offers(&self) -> Vec<Offer> {
        let has_directory = self.directory != Directory::Off;
        let scram = Mechanism::ALL.into_iter();
        let scram = scram.filter(|it| !has_directory && Some(it.hash) != self.missing_hash);
        let scram = scram.filter(|mechanism| self.channel.can_be_bound() || !mechanism.plus);
        let external = self.certified().next().map(|_| Offer::External);
        let plain = has_directory || self.server.plain && self.passwords;
        let bearer = matches!(self.directory, Directory::Tokens { .. });
        let anonymous =
            self.server.anonymous != Anonymous::Off && self.server.level >= Level::ANONYMOUS;
        let offers = external.into_iter().chain(scram.map(Offer::Scram));
        offers
            .filter(|_| self.passwords)
            .chain(bearer.then_some(Offer::Bearer))
            .chain(plain.then_some(Offer::Plain))
            .chain(anonymous.then_some(Offer::Anonymous))
            .collect()
    }

    /// The users of this domain whose addresses are in the client's certificate.
    fn certified(&self) -> impl Iterator<Item = &str> {
        let own = self
            .certified
            .iter()
            .filter(|it| it.domain() == self.server.domain && it.is_bare());
        own.filter_map(Jid::local)
    }

    pub(super) fn offer_named(&self, name: &str) -> Option<Offer> {
        self.offers().into_iter().find(|it| it.name() == name)
    }

    /// Handles `<auth/>` or `<authenticate/>`.
    pub(super) fn authenticate(
        &mut self,
        element: &Element,
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        if element.ns() == ns::SASL2 && self.offers_sasl2() {
            return self.authenticate2(element, out);
        }
        if element.is("enable", ns::SM) || element.is("resume", ns::SM) {
            // XEP-0198, 3 and 5. Counting it bounds the answers to an unauthenticated peer.
            out.push(Action::Write(failed("unexpected-request")));
            return self.count_failure();
        }
        if element.ns() != ns::SASL {
            return Err(StreamError::new(StreamCondition::NotAuthorized));
        }
        if element.name() != "auth" {
            return self.failure("malformed-request", out);
        }
        let name = element.attribute("mechanism").unwrap_or_default();
        let text = element.text();
        let first = Some(text.trim()).filter(|it| !it.is_empty());
        self.start(self.offer_named(&name), first, out)
    }

    /// Starts an attempt. `first` is the initial response, if the client has sent one.
    pub(super) fn start(
        &mut self,
        mechanism: Option<Offer>,
        first: Option<&str>,
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        let Some(mechanism) = mechanism else {
            return self.failure("invalid-mechanism", out);
        };
        if mechanism == Offer::Anonymous {
            if self.has_tried_login {
                let text = "anonymous login is not allowed after a login attempt as a user on the same stream";
                return self.failure_with("not-authorized", text, out);
            }
            // Some clients cannot answer a challenge. What they say of themselves is of no use
            // (XEP-0175, 3).
            return Ok(self.anonymous(out));
        }
        self.has_tried_login = true;
        let Some(text) = first else {
            out.push(self.challenge_with(""));
            return Ok(State::AwaitFirst { mechanism });
        };
        self.begin(mechanism, text, out)
    }

    /// Handles the first message of a client that sent none with `<auth/>`.
    pub(super) fn first_response(
        &mut self,
        mechanism: Offer,
        element: &Element,
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        match self.response_text(element)? {
            Some(text) => self.begin(mechanism, &text, out),
            None => self.failure("aborted", out),
        }
    }

    fn begin(
        &mut self,
        mechanism: Offer,
        text: &str,
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        let text = text.trim();
        // `=` stands for a message without content (RFC 6120, 6.4.2).
        let decoded = match text {
            "=" => Ok(Vec::new()),
            text => BASE64_STANDARD.decode(text),
        };
        let Ok(bytes) = decoded else {
            return self.failure("incorrect-encoding", out);
        };
        match mechanism {
            Offer::Scram(mechanism) => self.scram(mechanism, &bytes, out),
            Offer::Plain => self.plain(bytes, out),
            Offer::Bearer => self.bearer(bytes, out),
            Offer::External => self.external(&bytes, out),
            Offer::Anonymous => Ok(self.anonymous(out)),
            Offer::Token(mechanism) => self.hashed_token(mechanism, bytes, out),
        }
    }

    /// The normalised name of the user that a client wants to be.
    ///
    /// # Errors
    /// The condition of the failure: the name is not valid, or the client wants to act as another
    /// user.
    pub(super) fn user(&self, name: &str, authzid: Option<&str>) -> Result<String, &'static str> {
        let user = Jid::localpart(name).map_err(|_| "not-authorized")?;
        // A client may only act as itself (RFC 6120, 6.3.8).
        let own = format!("{user}@{}", self.server.domain);
        let itself =
            |authzid: &str| Jid::parse(authzid).is_ok_and(|authzid| authzid.as_str() == own);
        if authzid.is_none_or(itself) {
            Ok(user.into_owned())
        } else {
            Err("invalid-authzid")
        }
    }

    /// Handles the message of EXTERNAL: the address that the client wants to act as. It may be
    /// empty if the certificate contains only one user.
    fn external(&mut self, message: &[u8], out: &mut Vec<Action>) -> Result<State, StreamError> {
        let authzid = str::from_utf8(message).unwrap_or("@");
        let certified: Vec<&str> = self.certified().collect();
        let user = match (authzid, certified.as_slice()) {
            ("", [only]) => Some(only),
            _ => certified
                .iter()
                .find(|user| self.user(user, Some(authzid)).is_ok()),
        };
        let Some(user) = user.map(|it| (*it).to_owned()) else {
            return self.failure("invalid-authzid", out);
        };
        out.push(Action::Lookup {
            user: self.name(&user),
        });
        Ok(State::CheckingCertificate { user })
    }

    fn scram(
        &mut self,
        mechanism: Mechanism,
        message: &[u8],
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        let Ok(first) = ClientFirst::parse(message) else {
            return self.failure("malformed-request", out);
        };
        let user = match self.user(&first.name, first.authzid.as_deref()) {
            Ok(user) => user,
            Err(condition) => return self.failure(condition, out),
        };
        out.push(Action::Lookup {
            user: self.name(&user),
        });
        Ok(State::AwaitCredentials(Box::new(Begun {
            mechanism,
            first,
            user,
        })))
    }

    /// Sends the challenge, now that the credentials of the user are known. A user who does not
    /// exist has decoy credentials, so that the challenge does not reveal this.
    pub(super) fn challenge(
        &mut self,
        begun: Begun,
        found: &FoundUser,
        is_disabled: bool,
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        let nonce = self.entropy.draw();
        let exchange = Exchange::begin(
            begun.mechanism,
            begun.first,
            &found.credentials,
            found.generation.is_some(),
            &self.channel,
            &nonce,
        );
        let (mut exchange, mut challenge) = match exchange {
            Ok(begun) => begun,
            // RFC 5802, 7 calls it `unsupported-channel-binding-type`, for which RFC 6120 has no
            // condition.
            Err(ScramError::UnknownBinding) => {
                let text = "unsupported-channel-binding-type";
                return self.failure_with("malformed-request", text, out);
            }
            Err(_) => return self.failure("not-authorized", out),
        };

        // Some older clients reject a challenge with a further attribute. None of them has SASL2.
        if self.sasl2.is_some() {
            let offered = self.offers().iter().map(Offer::name).collect();
            challenge = exchange.protect(offered, &self.channel);
        }

        out.push(self.challenge_with(&challenge));
        Ok(State::Challenged(Box::new(Challenged {
            user: begun.user,
            generation: found.generation,
            is_disabled,
            exchange,
        })))
    }

    /// Handles the `<response/>` to the challenge.
    pub(super) fn response(
        &mut self,
        Challenged {
            user,
            generation,
            is_disabled,
            exchange,
        }: Challenged,
        element: &Element,
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        let Some(text) = self.response_text(element)? else {
            return self.failure("aborted", out);
        };
        let Ok(bytes) = BASE64_STANDARD.decode(text.trim()) else {
            return self.failure("incorrect-encoding", out);
        };

        let offer = Offer::Scram(exchange.mechanism());
        match exchange.finish(&bytes) {
            Ok(_) if is_disabled => self.disabled(&user, out),
            Ok(proof) => self.end_authentication(offer, user, generation, proof.as_bytes(), out),
            Err(ScramError::Malformed) => self.failure("malformed-request", out),
            Err(ScramError::Binding | ScramError::UnknownBinding | ScramError::NotAuthorized) => {
                self.end_authentication(offer, user, None, b"", out)
            }
        }
    }

    /// Ends an attempt to authenticate. `generation` is that of the credentials that the client
    /// proved to know; `None` if it failed. `proof` is the proof of the server for the client.
    pub(super) fn end_authentication(
        &mut self,
        offer: Offer,
        user: String,
        generation: Option<u32>,
        proof: &[u8],
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        self.attempt_ended(offer, &user, generation.is_some(), out);
        let Some(generation) = generation else {
            return self.failure("not-authorized", out);
        };

        let user = User {
            name: user,
            generation: Some(generation),
            lang: None,
            device: None,
        };
        let own = self.address(&user);
        let from = self.from.take();
        if let Some(request) = &mut self.sasl2 {
            if from.is_some_and(|it| it.bare_str() != own) {
                return Err(StreamError::new(StreamCondition::InvalidFrom));
            }
            // A token would outlast the certificate.
            request.tokens.issue.take_if(|_| offer == Offer::External);
        }

        Ok(self.succeed(user, proof, out))
    }

    /// Admits the client as this user.
    pub(super) fn succeed(&mut self, user: User, proof: &[u8], out: &mut Vec<Action>) -> State {
        if let Some(request) = self.sasl2.take() {
            return self.begin_inline(user, *request, proof, out);
        }
        out.push(Action::Write(message("success", ns::SASL, proof)));
        out.push(Action::Restart);
        self.owes_header = true;
        State::AwaitRestart { user }
    }

    pub(super) fn attempt_ended(
        &self,
        offer: Offer,
        user: &str,
        succeeded: bool,
        out: &mut Vec<Action>,
    ) {
        out.push(Action::AuthenticationEnded {
            user: self.name(user),
            mechanism: offer.name(),
            succeeded,
        });
    }

    /// Refuses a client that has proved to be a disabled user (RFC 6120, 6.5.2).
    pub(super) fn disabled(
        &mut self,
        user: &str,
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        out.push(Action::RefusedDisabled {
            user: self.name(user),
        });
        self.failure("account-disabled", out)
    }
}
