//! Requests for relays (XEP-0215): the servers for STUN and TURN through which clients reach each
//! other.
//!
//! Only a node knows its relays, the secrets that they share with it, and the time. But every
//! answer comes from `apply`, so that the counters of XEP-0198 and the order of stanzas stay right.
//! So the node writes the answer into the request before it proposes it, and `apply` sends back
//! what it finds there. The node replaces whatever the client has written there.
//!
//! | Request to the domain | Answer |
//! |---|---|
//! | `<services/>` | all relays, or those of one `type` |
//! | `<credentials/>` with a `<service/>` | the relays of that `host`, and of that `type` and `port` if it names any |

use super::{Kind, Stanza};
use crate::ns;
use crate::tag::Child;
use crate::xml::{Element, Xml, element};

/// A relay as a client is told of it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RelayOffer {
    /// `stun`, `turn` or `turns`.
    pub kind: &'static str,
    /// A DNS name or an IP address.
    pub host: String,
    /// The port.
    pub port: u16,
    /// `udp` or `tcp`.
    pub transport: &'static str,
    /// What the client needs to log in there.
    pub login: Option<RelayLogin>,
}

/// A password for a relay that is valid for a while.
#[derive(Clone, PartialEq, Eq)]
pub struct RelayLogin {
    /// The name of the user there.
    pub username: String,
    /// The password.
    pub password: String,
    /// When the login ends, as XEP-0082 writes times; `None` if it does not.
    pub expires: Option<String>,
}

impl std::fmt::Debug for RelayLogin {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "password for {}", self.username)
    }
}

impl RelayOffer {
    fn is_wanted(&self, service: &Child<'_>) -> bool {
        let is = |name, own: &str| service.value(name).is_none_or(|wanted| *wanted == *own);
        is("type", self.kind) && is("host", &self.host) && is("port", &self.port.to_string())
    }

    fn to_xml(&self) -> Xml {
        let service = element("service")
            .attr("type", self.kind)
            .attr("host", &self.host)
            .attr("port", self.port)
            .attr("transport", self.transport);
        match &self.login {
            Some(login) => service
                .attr("restricted", 1)
                .attr("username", &login.username)
                .attr("password", &login.password)
                .attr_if("expires", login.expires.as_ref())
                .empty(),
            None => service.empty(),
        }
    }
}

impl Stanza {
    /// Writes the answer into a request for relays that is sent to `domain`. `offers` is called
    /// only for such a request, with the name of the user or bridge that asks.
    pub fn fill_in_relays(&mut self, domain: &str, offers: impl FnOnce(&str) -> Vec<RelayOffer>) {
        let to_domain = self.to.as_ref().is_some_and(|to| to.as_str() == domain);
        // This search saves parsing most requests. It includes the start tag, which may declare a
        // prefix, and any `&`, because a namespace may be written with escapes.
        let name = ns::RELAYS[0].trim_end_matches(|last: char| last.is_ascii_digit());
        let could_name = |text: &[u8]| {
            memchr::memmem::find(text, name.as_bytes()).is_some() || text.contains(&b'&')
        };
        if self.kind != Kind::Iq
            || !to_domain
            || !(could_name(&self.tag) || could_name(&self.content))
        {
            return;
        }

        let request = self.to_routed();
        let Some(child) = request.children().next() else {
            return;
        };
        if !child
            .namespace()
            .is_some_and(|found| ns::RELAYS.contains(&found))
        {
            return;
        }
        let wanted = match child.name {
            "services" => Some(child.clone()),
            "credentials" => child.child("service"),
            _ => return,
        };

        let user = self.from.as_ref();
        let user = user.map_or("", |from| from.local().unwrap_or_else(|| from.domain()));
        let offers = offers(user);
        let offers = offers.iter().filter(|offer| {
            wanted
                .as_ref()
                .is_some_and(|wanted| offer.is_wanted(wanted))
        });

        let answer = Element::like(&child).children(offers.map(RelayOffer::to_xml));
        self.replace_payload(answer);
    }
}
