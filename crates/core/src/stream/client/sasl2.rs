//! The element `<authenticate/>` of SASL2 (XEP-0388), with the requests of Bind2 (XEP-0386), FAST
//! (XEP-0484) and XEP-0198 in it.
//!
//! The mechanisms are those of [`super::sasl`]. [`super::inline`] serves the requests once the
//! client has authenticated.

use super::sasl::Offer;
use super::{ClientStream, Directory, State};
use crate::error::StreamError;
use crate::framer::Element;
use crate::hashed_token::Mechanism;
use crate::ns;
use crate::router::{Level, SessionId};
use crate::scram::Password;
use crate::stream::device::{self, Step, TokenChange};
use crate::stream::{Action, handled};
use crate::tag::{Child, Children, checked};
use crate::user_agent::{DeviceId, UserAgent, label};
use crate::xml::{Xml, element};

/// What a client asks for besides its authentication.
#[derive(Debug, Default)]
pub(super) struct Request {
    agent: Option<Agent>,
    pub(super) resume: Option<Resume>,
    pub(super) bind: Option<Bind>,
    pub(super) tokens: TokenChange,
    /// The client asks to end the token that it proves.
    logs_out: bool,
}

/// A `<user-agent/>` with an id.
#[derive(Debug)]
struct Agent {
    id: String,
    software: String,
    name: String,
}

/// The session to resume, and the number of stanzas that the client has handled; `None` if either
/// is malformed.
#[derive(Debug, Clone, Copy)]
pub(super) struct Resume(pub(super) Option<(SessionId, u32)>);

/// A request of Bind2.
#[derive(Debug)]
pub(super) struct Bind {
    pub(super) tag: String,
    pub(super) carbons: bool,
    pub(super) is_inactive: bool,
    /// Whether the session should be resumable and for how long, if the client enables XEP-0198.
    pub(super) enable: Option<(bool, Option<u32>)>,
}

impl Request {
    /// The client has proved a token. It gets the next one, unless it logs out (XEP-0484, 3.5 and
    /// 3.6).
    pub(super) fn used_token(&mut self, nonce: u64, mechanism: Mechanism) {
        self.tokens = TokenChange {
            used: Some(nonce),
            issue: self
                .tokens
                .issue
                .or_else(|| (!self.logs_out).then_some(mechanism)),
            invalidate: self.logs_out,
        };
    }
}

impl ClientStream {
    /// Sets the secret from which the ids of devices are derived. It must be the same on all nodes.
    pub fn set_device_key(&mut self, key: Password) {
        self.device_key = key;
    }

    /// A domain that has only anonymous users gains nothing by SASL2.
    pub(super) fn offers_sasl2(&self) -> bool {
        let has_accounts = self.passwords || self.directory != Directory::Off;
        has_accounts && self.server.level >= Level::SASL2
    }

    /// The stream feature, or nothing. A client that polls by HTTP is offered neither XEP-0198 nor
    /// XEP-0352.
    pub(super) fn sasl2_feature(&self) -> Xml {
        if !self.offers_sasl2() {
            return Xml::default();
        }

        let mechanism = |name: &str| element("mechanism").text(name);
        let resume = (!self.is_polled).then(|| element("sm").ns(ns::SM).empty());
        let of_session = [ns::CARBONS, ns::CLIENT_STATE, ns::SM]
            .into_iter()
            .filter(|it| !self.is_polled || *it == ns::CARBONS)
            .map(|it| element("feature").attr("var", it).empty());
        let tokens = Mechanism::of(&self.channel).map(|it| mechanism(it.name()));
        let inline = element("inline").children([
            resume.unwrap_or_default(),
            element("bind")
                .ns(ns::BIND2)
                .child(element("inline").children(of_session)),
            element("fast").ns(ns::FAST).children(tokens),
        ]);

        let offers = self.offers().into_iter().map(|it| mechanism(it.name()));
        element("authentication")
            .ns(ns::SASL2)
            .children(offers.chain([inline]))
    }

    /// Handles `<authenticate/>`.
    pub(super) fn authenticate2(
        &mut self,
        element: &Element,
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        let content = element.content();
        let mut request = Request::default();
        let mut first = None;
        for child in Children::new(element.start_tag(), checked(&content)) {
            match (child.name, child.namespace().unwrap_or_default()) {
                ("initial-response", ns::SASL2) => first = Some(child.text()),
                ("user-agent", ns::SASL2) => request.agent = agent(&child),
                ("resume", ns::SM) if !self.is_polled => request.resume = Some(resume(&child)),
                ("bind", ns::BIND2) => request.bind = Some(bind(&child, self.is_polled)),
                ("fast", ns::FAST) => request.logs_out = is_set(&child, "invalidate"),
                ("request-token", ns::FAST) => {
                    request.tokens.issue =
                        self.token_mechanism(child.value("mechanism").as_deref());
                }
                _ => {}
            }
        }
        self.sasl2 = Some(Box::new(request));

        if element.name() != "authenticate" {
            return self.failure("malformed-request", out);
        }

        let name = element.attribute("mechanism");
        let by_token = self.token_mechanism(name.as_deref()).map(Offer::Token);
        let offer = by_token.or_else(|| self.offer_named(name.as_deref()?));
        self.start(offer, first.as_deref(), out)
    }

    fn token_mechanism(&self, name: Option<&str>) -> Option<Mechanism> {
        Mechanism::of(&self.channel).find(|it| Some(it.name()) == name)
    }

    /// The id of the client's device among those of the user with this localpart.
    pub(super) fn device_id(&self, local: &str) -> Option<DeviceId> {
        self.user_agent(self.sasl2.as_ref()?, local).map(|it| it.id)
    }

    pub(super) fn user_agent(&self, request: &Request, local: &str) -> Option<UserAgent> {
        let agent = request.agent.as_ref()?;
        let user = format!("{local}@{}", self.server.domain);
        Some(UserAgent {
            id: DeviceId::derive(self.device_key.expose().as_bytes(), &user, &agent.id),
            software: agent.software.clone(),
            name: agent.name.clone(),
        })
    }

    pub(super) fn device_request(&self, local: &str, step: Step) -> Action {
        let user = self.name(local);
        Action::Device(Box::new(device::Request { user, step }))
    }
}

fn agent(child: &Child<'_>) -> Option<Agent> {
    let text = |name| label(&child.text_of(name).unwrap_or_default());
    Some(Agent {
        id: child.value("id").filter(|it| !it.is_empty())?.into_owned(),
        software: text("software"),
        name: text("device"),
    })
}

fn resume(child: &Child<'_>) -> Resume {
    let session = child
        .value("previd")
        .and_then(|it| SessionId::from_previd(&it));
    Resume(session.zip(child.value("h").and_then(|it| handled(&it))))
}

fn bind(child: &Child<'_>, is_polled: bool) -> Bind {
    let find = |name, namespace| child.children().find(|it| it.is(name, namespace));
    let enable = find("enable", ns::SM).filter(|_| !is_polled);
    Bind {
        tag: child.text_of("tag").unwrap_or_default(),
        carbons: find("enable", ns::CARBONS).is_some(),
        is_inactive: !is_polled && find("inactive", ns::CLIENT_STATE).is_some(),
        enable: enable.map(|it| {
            let max = it.value("max").and_then(|max| handled(&max));
            (is_set(&it, "resume"), max)
        }),
    }
}

fn is_set(child: &Child<'_>, attribute: &str) -> bool {
    matches!(child.value(attribute).as_deref(), Some("true" | "1"))
}
