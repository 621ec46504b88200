//! Authenticates pairs of domains by SASL EXTERNAL (XEP-0178, 3) and by dialback (XEP-0220), and
//! verifies our own dialback keys.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::{Action, Authority, IncomingStream, MAX_PAIRS, Pair, Refusal, State};
use crate::error::{StanzaCondition, StreamCondition, StreamError};
use crate::framer::Element;
use crate::ns;
use crate::stream::server::domain;
use crate::xml::{Xml, element};

impl IncomingStream {
    /// Handles `<auth/>` or `<abort/>`. After a failure, the peer may go on with dialback.
    pub(super) fn sasl(
        &mut self,
        request: &Element,
        authority: &impl Authority,
        out: &mut Vec<Action>,
    ) {
        let pair = match self.requested_pair(request) {
            Ok(pair) => pair,
            Err(condition) => return self.write(failure(condition, Xml::default()), out),
        };
        match self.admit(&pair, authority, out) {
            Ok(()) => {
                self.write(element("success").ns(ns::SASL).empty(), out);
                self.state = State::AwaitHeader;
                self.has_header = false;
                out.push(Action::Restart);
            }
            Err(refusal @ Refusal::Certificate(_)) => {
                let text = element("text").attr("xml:lang", "en").text(&refusal);
                self.write(failure("not-authorized", text), out);
                out.push(Action::Refused(pair, refusal));
            }
            Err(refusal) => self.refuse(pair, refusal, out),
        }
    }

    /// The pair of the header, or the condition of a SASL failure.
    fn requested_pair(&self, request: &Element) -> Result<Pair, &'static str> {
        if request.name() == "abort" {
            return Err("aborted");
        }
        let is_external = request.attribute("mechanism").as_deref() == Some("EXTERNAL");
        let (Some(local), Some(remote), true) = (&self.local, &self.remote, is_external) else {
            return Err("invalid-mechanism");
        };
        let text = request.text();
        if !matches!(text.trim_ascii(), "" | "=") {
            let identity = STANDARD.decode(text.trim_ascii());
            let identity = identity.map_err(|_| "incorrect-encoding")?;
            if str::from_utf8(&identity).ok().and_then(domain).as_ref() != Some(remote) {
                return Err("invalid-authzid");
            }
        }
        Ok(Pair {
            local: local.clone(),
            remote: remote.clone(),
        })
    }

    /// Handles `<db:result/>` or `<db:verify/>`.
    pub(super) fn dialback(
        &mut self,
        request: &Element,
        authority: &impl Authority,
        out: &mut Vec<Action>,
    ) -> Result<(), StreamError> {
        // An answer belongs on the other stream, and proves nothing here (XEP-0220, 3.1).
        if request.attribute("type").is_some() {
            return Ok(());
        }
        let to = request.attribute("to");
        let from = request.attribute("from");
        let domains = [&to, &from].map(|it| it.as_deref().and_then(domain));
        let [Some(local), Some(remote)] = domains else {
            let text = "dialback needs a domain in both 'from' and 'to'";
            return Err(StreamError::new(StreamCondition::ImproperAddressing).with_text(text));
        };
        // The peer compares the addresses with those that it has sent.
        let reply = |name| {
            let reply = element(name).attr_if("from", to.as_deref());
            reply.attr_if("to", from.as_deref())
        };
        if request.name() == "verify" {
            let id = request.attribute("id").unwrap_or_default();
            let secret = &self.settings.secret;
            let result = if secret.verify(&remote, &local, &id, &request.text()) {
                "valid"
            } else {
                "invalid"
            };
            let reply = reply("db:verify").attr("id", id).attr("type", result);
            self.write(reply.empty(), out);
            return Ok(());
        }
        let pair = Pair { local, remote };
        match self.admit(&pair, authority, out) {
            Ok(()) => self.write(reply("db:result").attr("type", "valid").empty(), out),
            // Prosody shows the text of a stream error, but not that of a dialback error.
            Err(refusal) if self.pairs.is_empty() => self.refuse(pair, refusal, out),
            Err(refusal) => {
                let reply = reply("db:result").attr("type", "error");
                self.write(reply.child(dialback_error(&refusal)), out);
                out.push(Action::Refused(pair, refusal));
            }
        }
        Ok(())
    }

    fn admit(
        &mut self,
        pair: &Pair,
        authority: &impl Authority,
        out: &mut Vec<Action>,
    ) -> Result<(), Refusal> {
        if !authority.serves(&pair.local) {
            return Err(Refusal::UnknownDomain);
        }
        authority.admits(pair)?;
        if !self.pairs.contains(pair) {
            if self.pairs.len() >= MAX_PAIRS {
                return Err(Refusal::Limit);
            }
            self.pairs.push(pair.clone());
            out.push(Action::Authenticated(pair.clone()));
        }
        Ok(())
    }
}

fn failure(condition: &'static str, text: Xml) -> Xml {
    let condition = element(condition).empty();
    element("failure").ns(ns::SASL).child(condition + text)
}

/// The error that refuses one pair and leaves the stream open (XEP-0220, 2.5).
fn dialback_error(refusal: &Refusal) -> Xml {
    let condition = match refusal {
        Refusal::UnknownDomain => StanzaCondition::ItemNotFound,
        Refusal::Certificate(_) => StanzaCondition::NotAuthorized,
        Refusal::Policy => StanzaCondition::NotAllowed,
        Refusal::Limit => StanzaCondition::ResourceConstraint,
    };
    let text = element("text").ns(ns::STANZA_ERRORS).attr("xml:lang", "en");
    element("error")
        .attr("type", condition.error_type().as_str())
        .child(element(condition.as_str()).ns(ns::STANZA_ERRORS).empty() + text.text(refusal))
}
