//! The service `search.DOMAIN`, at which the registered users of a domain find each other
//! (XEP-0055). A search is a [local query](crate::local_query) that scans the users of the domain.
//!
//! Bounds: a result has [`MAX_ROWS`] users, and ends earlier once their names exceed
//! [`MAX_RESULT_BYTES`].

use super::terms::Terms;
use super::{State, THIS, is_program};
use crate::data_form::{DataForm, Field};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::local_query::{LocalQuery, Step};
use crate::module::{Envelope, Outcome};
use crate::modules::store::Answer;
use crate::modules::{accounts, blocking, disco, reach, shared_roster};
use crate::ns;
use crate::router::Router;
use crate::stanza::{Kind, Stanza};
use crate::tag::Child;
use crate::xml::{Xml, element};

/// A search in progress.
pub(super) struct Search {
    client: Jid,
    /// `None` if the text is too short.
    terms: Option<Terms>,
    /// The bare JID after which the next step begins.
    after: String,
    /// The address and the display name of each user found.
    rows: Vec<[String; 2]>,
}

impl Search {
    /// `None` unless the request is a search that the client may make.
    pub(super) fn begin(router: &Router, client: &Jid, request: &Stanza) -> Option<Self> {
        let domain = searched_at(router.state(THIS), request.to.as_ref()?.as_str())?;
        if request.stanza_type().as_deref() != Some("set") || !may_search(router, client, domain) {
            return None;
        }

        let request = request.to_routed();
        let query = request.children().next();
        let query = query.filter(|it| it.is("query", ns::USER_SEARCH))?;
        let form = query.child("x").map(|it| DataForm::read(&it));
        Some(Self {
            client: client.clone(),
            terms: form.and_then(|it| Terms::new(it.value(FIELD)?)),
            after: format!("@{domain}"),
            rows: Vec::new(),
        })
    }

    fn may_see(&self, router: &Router, user: BareJid<'_>) -> bool {
        let own = self.client.as_str();
        let other = user.as_str();
        accounts::account(router, other).is_some_and(|it| it.disabled.is_none())
            && !reach::separates(router, own, other)
            && !blocking::has_blocked(router, other, own)
            && !blocking::has_blocked(router, own, other)
            && !is_program(router, user)
    }

    fn is_full(&self) -> bool {
        let bytes: usize = self.rows.iter().flatten().map(String::len).sum();
        self.rows.len() == MAX_ROWS || bytes > MAX_RESULT_BYTES
    }

    fn result(&self, title: &'static str) -> Xml {
        let columns = [
            Field::new("jid", "jid-single", "Address"),
            Field::new("fn", "text-single", "Name"),
        ];
        let form = DataForm::result(ns::USER_SEARCH).titled(title);
        let query = element("query").ns(ns::USER_SEARCH);
        query.child(form.table(&columns, &self.rows))
    }
}

impl LocalQuery for Search {
    fn step(&mut self, router: &Router, _: Option<Answer>) -> Step {
        let Some(terms) = &self.terms else {
            return Step::Done(element("query").ns(ns::USER_SEARCH).empty());
        };

        let mut last = None;
        for (user, stored) in router.users_after(&self.after).take(STEP_USERS) {
            if user.domain() != self.client.domain() {
                break;
            }
            last = Some(user);

            let membership = shared_roster::membership(router, user.as_str());
            let name = membership.map_or("", |it| it.name.as_str());
            if !stored.is_temporary() && terms.fit(user, name) && self.may_see(router, user) {
                if self.is_full() {
                    return Step::Done(self.result("More users match. Enter more of the name"));
                }
                self.rows.push([user.to_string(), name.to_owned()]);
            }
        }

        let Some(last) = last else {
            return Step::Done(self.result("Search results"));
        };
        self.after = last.to_string();
        Step::Continue
    }
}

/// The address at which the users of a domain search.
pub fn search_service(domain: &str) -> String {
    format!("{PREFIX}{domain}")
}

/// The domain whose search service has this address.
#[inline]
pub(super) fn searched_at<'a>(state: &State, service: &'a str) -> Option<&'a str> {
    let domain = service.strip_prefix(PREFIX)?;
    state.domains.get(domain)?.search.then_some(domain)
}

fn may_search(router: &Router, client: &Jid, domain: &str) -> bool {
    client.domain() == domain && accounts::registered(router, client).is_ok()
}

/// What becomes of a stanza, if it is for a search service.
pub(super) fn answer(router: &Router, envelope: &Envelope<'_>) -> Option<Outcome> {
    let domain = searched_at(router.state(THIS), envelope.domain)?;
    let stanza = envelope.stanza;
    if stanza.kind == Kind::Presence {
        return Some(Outcome::Discarded);
    }

    let is_request = stanza.kind == Kind::Iq && stanza.to().as_deref() == Some(envelope.domain);
    let query = stanza.children().next();
    let Some(query) = query.filter(|it| is_request && it.name == "query") else {
        return Some(UNAVAILABLE);
    };

    let client = envelope.client(router);
    let is_allowed = client.is_some_and(|it| may_search(router, it, domain));
    let kind = stanza.stanza_type().unwrap_or_default();
    Some(match (&*kind, query.namespace().unwrap_or_default()) {
        ("get", ns::DISCO_INFO | ns::DISCO_ITEMS) if query.value("node").is_some() => {
            Outcome::Error(StanzaCondition::ItemNotFound)
        }
        ("get", ns::DISCO_INFO) => Outcome::Result(description()),
        ("get", ns::DISCO_ITEMS) => Outcome::Result(element("query").ns(ns::DISCO_ITEMS).empty()),
        ("get" | "set", ns::USER_SEARCH) if !is_allowed => Outcome::Explained(
            StanzaCondition::Forbidden,
            "Only the registered users of this domain can search here",
        ),
        ("get", ns::USER_SEARCH) => Outcome::Result(form()),
        ("set", ns::USER_SEARCH) if has_table(&query) => Outcome::Result(Xml::checked(query.whole)),
        ("set", ns::USER_SEARCH) => {
            Outcome::Explained(StanzaCondition::NotAcceptable, INSTRUCTIONS)
        }
        _ => UNAVAILABLE,
    })
}

fn has_table(query: &Child<'_>) -> bool {
    let form = query.child("x");
    form.is_some_and(|it| it.child("reported").is_some())
}

fn description() -> Xml {
    element("query").ns(ns::DISCO_INFO).children([
        disco::identity("directory", "user", Some(TITLE)),
        disco::features([ns::DISCO_INFO, ns::DISCO_ITEMS, ns::USER_SEARCH, ns::FORM]),
    ])
}

fn form() -> Xml {
    let field = Field::new(FIELD, "text-single", "Name or address").required();
    element("query").ns(ns::USER_SEARCH).children([
        element("instructions").text(INSTRUCTIONS),
        DataForm::form(ns::USER_SEARCH, TITLE).with([field]).xml(),
    ])
}

const MAX_ROWS: usize = 50;
const MAX_RESULT_BYTES: usize = 8 << 10;
/// The users that one step compares.
const STEP_USERS: usize = 256;
const PREFIX: &str = "search.";
const FIELD: &str = "search";
const TITLE: &str = "User search";
const INSTRUCTIONS: &str = "Fill in the form with at least 2 characters of a name or address";
const UNAVAILABLE: Outcome = Outcome::Error(StanzaCondition::ServiceUnavailable);
