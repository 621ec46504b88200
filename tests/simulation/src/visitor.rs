//! A client that logs in at one node, and then says nothing. It never moves, so only the node can
//! end its stream.

use std::net::Ipv4Addr;
use std::sync::{Arc, Weak};

use xmpp_core::ns;
use xmpp_node::node::Node;

use super::client::{Client, plain};
use super::host::Host;

/// See the module documentation.
pub(super) struct Visitor {
    pub(super) host: usize,
    node: Weak<Node>,
    pub(super) client: Client,
    /// What is left of the log-in, backwards: the text that it waits for, and what it sends then.
    steps: Vec<(&'static str, String)>,
    /// Whether it closes its stream once it has logged in.
    pub(super) leaves: bool,
    /// Milliseconds for which it has been logging in while the node said that it was ready.
    pub(super) waited: u64,
}

impl Visitor {
    /// Connects to a node that runs. `number` gives it a resource and an address.
    pub(super) fn new(hosts: &[Host], host: usize, user: &str, number: u16) -> Self {
        let mut client = Client::new();
        client.connect(
            &hosts[host],
            Ipv4Addr::from_bits(0xc612_0000 | u32::from(number)),
        );
        let header = format!(
            "<stream:stream xmlns='jabber:client' xmlns:stream='http://etherx.jabber.org/streams' to='{}' version='1.0'>",
            hosts[host].domain
        );
        client.send(&header);
        let auth = format!(
            "<auth xmlns='{}' mechanism='PLAIN'>{}</auth>",
            ns::SASL,
            plain(user)
        );
        let bind = format!(
            "<iq type='set' id='b'><bind xmlns='{}'><resource>{number}</resource></bind></iq>",
            ns::BIND
        );
        let mut steps = vec![
            ("PLAIN", auth),
            ("<success", header),
            (ns::BIND, bind),
            (
                "<jid>",
                format!("<enable xmlns='{}' resume='true'/>", ns::SM),
            ),
            ("<enabled", String::new()),
        ];
        steps.reverse();
        Self {
            host,
            node: hosts[host].node().map(Arc::downgrade).unwrap_or_default(),
            client,
            steps,
            leaves: false,
            waited: 0,
        }
    }

    /// This visitor, which then does not enable XEP-0198.
    pub(super) fn unmanaged(mut self) -> Self {
        self.steps.splice(..2, [("<jid>", String::new())]);
        self
    }

    /// Whether it has logged in.
    pub(super) fn is_in(&self) -> bool {
        self.steps.is_empty()
    }

    /// Goes on with the log-in. Returns how the stream ended, if it did.
    pub(super) fn step(&mut self) -> Option<String> {
        self.client.read();
        if let Some((_, next)) = self.steps.pop_if(|(text, _)| self.client.got(text)) {
            self.client.send(&next);
        }
        if self.client.got("type='error'") {
            return Some("its resource was refused".to_owned());
        }
        let gone = || (self.node.strong_count() == 0).then(|| "the node has ended".to_owned());
        self.client.end.clone().or_else(gone)
    }

    /// Goes on with the log-in, and leaves what comes after it to the caller. Returns whether the
    /// stream is still open.
    pub(super) fn goes_on(&mut self) -> bool {
        if self.is_in() {
            self.client.end.is_none() && self.node.strong_count() > 0
        } else {
            self.step().is_none()
        }
    }

    /// Closes the stream.
    pub(super) fn leave(mut self) {
        self.client.send("</stream:stream>");
    }
}
