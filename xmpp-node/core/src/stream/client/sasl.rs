//! Authentication (RFC 6120, 6): the SASL elements that carry the messages of SCRAM, PLAIN,
//! OAUTHBEARER, EXTERNAL and ANONYMOUS.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use super::{ClientStream, MAX_FAILURES, State, User};
use crate::error::{StreamCondition, StreamError};
use crate::framer::Element;
use crate::jid::Jid;
use crate::ns;
use crate::router::Level;
use crate::scram::{ClientFirst, Exchange, Mechanism, ScramError};
use crate::stream::{Action, Anonymous, Directory, FoundUser};
use crate::xml::{Xml, element};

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
}

impl Offer {
    pub(super) const fn name(&self) -> &'static str {
        match self {
            Self::External => "EXTERNAL",
            Self::Scram(mechanism) => mechanism.name(),
            Self::Plain => "PLAIN",
            Self::Bearer => "OAUTHBEARER",
            Self::Anonymous => "ANONYMOUS",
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
        let scram = scram.filter(|it| !has_directory && Some(it.hash) != self.lacks);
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

    /// Handles `<auth/>`.
    pub(super) fn authenticate(
        &mut self,
        element: &Element,
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        if element.ns() != ns::SASL {
            return Err(StreamError::new(StreamCondition::NotAuthorized));
        }
        if element.name() != "auth" {
            return self.failure("malformed-request", out);
        }
        let name = element.attribute("mechanism").unwrap_or_default();
        let mut offers = self.offers().into_iter();
        let Some(mechanism) = offers.find(|offer| offer.name() == name) else {
            return self.failure("invalid-mechanism", out);
        };
        if mechanism == Offer::Anonymous {
            if self.is_somebody {
                let text = "anonymous login is not allowed after a login attempt as a user on the same stream";
                return self.failure_with("not-authorized", text, out);
            }
            // Some clients cannot answer a challenge. What they say of themselves is of no use (XEP-0175, 3).
            return Ok(self.anonymous(out));
        }
        self.is_somebody = true;
        let text = element.text();
        if text.trim().is_empty() {
            out.push(Action::Write(message("challenge", "")));
            return Ok(State::AwaitFirst { mechanism });
        }
        self.begin(mechanism, &text, out)
    }

    /// Handles the first message of a client that sent none with `<auth/>`.
    pub(super) fn first_response(
        &mut self,
        mechanism: Offer,
        element: &Element,
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        match response(element)? {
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
        match authzid.is_none_or(itself) {
            true => Ok(user.into_owned()),
            false => Err("invalid-authzid"),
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
    /// exist has decoys.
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
        let (exchange, challenge) = match exchange {
            Ok(begun) => begun,
            // RFC 5802, 7 calls it `unsupported-channel-binding-type`, for which RFC 6120 has no
            // condition.
            Err(ScramError::UnknownBinding) => {
                let text = "unsupported-channel-binding-type";
                return self.failure_with("malformed-request", text, out);
            }
            Err(_) => return self.failure("not-authorized", out),
        };
        out.push(Action::Write(message("challenge", &challenge)));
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
        let Some(text) = response(element)? else {
            return self.failure("aborted", out);
        };
        let Ok(bytes) = BASE64_STANDARD.decode(text.trim()) else {
            return self.failure("incorrect-encoding", out);
        };
        let offer = Offer::Scram(exchange.mechanism());
        match exchange.finish(&bytes) {
            Ok(_) if is_disabled => self.disabled(&user, out),
            Ok(proof) => self.end_authentication(offer, user, generation, &proof, out),
            Err(ScramError::Malformed) => self.failure("malformed-request", out),
            Err(ScramError::Binding | ScramError::UnknownBinding | ScramError::NotAuthorized) => {
                self.end_authentication(offer, user, None, "", out)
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
        proof: &str,
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        self.attempt_ended(offer, &user, generation.is_some(), out);
        let Some(generation) = generation else {
            return self.failure("not-authorized", out);
        };
        out.push(Action::Write(message("success", proof)));
        out.push(Action::Restart);
        let user = User {
            name: user,
            generation: Some(generation),
            lang: None,
        };
        Ok(State::AwaitRestart { user })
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
        let mut content = element(condition).empty();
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
        out.push(Action::Write(
            element("failure").ns(ns::SASL).child(content).into(),
        ));
        self.failures += 1;
        if self.failures >= MAX_FAILURES {
            return Err(StreamError::new(StreamCondition::PolicyViolation)
                .with_text("too many attempts to authenticate"));
        }
        Ok(State::AwaitAuth)
    }
}

/// The text of a `<response/>`; `None` for `<abort/>`.
pub(super) fn response(element: &Element) -> Result<Option<String>, StreamError> {
    match element.name() {
        _ if element.ns() != ns::SASL => Err(StreamError::new(StreamCondition::NotAuthorized)),
        "response" => Ok(Some(element.text().into_owned())),
        "abort" => Ok(None),
        _ => Err(StreamError::new(StreamCondition::NotAuthorized)),
    }
}

pub(super) fn message(name: &'static str, text: &str) -> String {
    element(name)
        .ns(ns::SASL)
        .text(BASE64_STANDARD.encode(text))
        .into()
}
