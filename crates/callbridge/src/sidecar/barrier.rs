//! Tracks which stanzas the local component has certainly read. Its reply to a ping proves this for
//! everything written before (XEP-0199).
//!
//! It has neither a socket nor a clock. It keeps every stanza until it is proven read, over any
//! number of local connections.
//!
//! Invariants: `covered <= written <= kept.len()`; at most one ping is outstanding; stanzas with a
//! returned receipt are removed.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use bytes::{BufMut, BytesMut};
use xmpp_protocol::framer::Element;
use xmpp_protocol::ns;
use xmpp_protocol::xml::element;

use crate::bridge::Incoming;
use crate::config::Window;
use crate::session::Receipt;

/// Bounds and durations of a [`Barrier`].
#[derive(Debug, Clone, Copy)]
pub(crate) struct Rules {
    /// Number of stanzas after which a ping is sent.
    pub(crate) every: usize,
    /// Longest wait of a written stanza for its ping.
    pub(crate) after: Duration,
    /// Without a reply for this long, written stanzas count as read. An exception is a component
    /// that replied before: it is slow or hangs, and gets the ping again.
    pub(crate) ping_timeout: Duration,
    /// The most stanzas that may be kept.
    pub(crate) window: Window,
}

/// Stanzas on their way to the local component.
#[derive(Debug)]
pub(crate) struct Barrier {
    rules: Rules,
    /// Prefix of the ids of all pings, which no other stanza has.
    prefix: String,
    /// `from` and `to` of the pings.
    addresses: [String; 2],
    kept: VecDeque<Incoming>,
    bytes: usize,
    /// Number of stanzas in `kept` that were written to the present connection.
    written: usize,
    /// Time of the first written stanza without a later ping.
    unpinged_since: Option<Instant>,
    ping: Option<Ping>,
    pings: u64,
    /// Whether a ping on any connection was answered.
    replies: bool,
    trusting: bool,
}

#[derive(Debug)]
struct Ping {
    number: u64,
    /// Number of stanzas in `kept` that were written before it.
    covered: usize,
    sent: Instant,
    /// The ping has yet to be written, or written again.
    is_due: bool,
}

impl Barrier {
    /// Creates an empty barrier. Pings go from `domain` to `jid`, and their ids contain `token`.
    pub(crate) fn new(rules: Rules, domain: &str, jid: &str, token: &str) -> Self {
        Self {
            rules,
            prefix: format!("xc-sidecar-{token}-"),
            addresses: [domain, jid].map(str::to_owned),
            kept: VecDeque::new(),
            bytes: 0,
            written: 0,
            unpinged_since: None,
            ping: None,
            pings: 0,
            replies: false,
            trusting: false,
        }
    }

    /// Whether there is space for more stanzas. `push` works without space too, and the cluster's
    /// queue for the bridge bounds that.
    pub(crate) fn has_capacity(&self) -> bool {
        self.kept.len() < self.rules.window.stanzas && self.bytes < self.rules.window.bytes
    }

    /// Number of stanzas that there is space for, at least 1.
    pub(crate) fn capacity(&self) -> usize {
        self.rules
            .window
            .stanzas
            .saturating_sub(self.kept.len())
            .max(1)
    }

    pub(crate) fn push(&mut self, incoming: Incoming) {
        self.bytes += incoming.bytes().len();
        self.kept.push_back(incoming);
    }

    /// Drops unwritten stanzas whose receipts are void.
    pub(crate) fn drop_void(&mut self, counts: impl Fn(Receipt) -> bool) {
        let behind = self.kept.split_off(self.written);
        for incoming in behind {
            match counts(incoming.receipt) {
                true => self.kept.push_back(incoming),
                false => self.bytes -= incoming.bytes().len(),
            }
        }
    }

    /// Removes the oldest stanza.
    pub(crate) fn pop(&mut self) -> Option<Incoming> {
        let incoming = self.kept.pop_front()?;
        self.bytes -= incoming.bytes().len();
        self.written = self.written.saturating_sub(1);
        Some(incoming)
    }

    /// Puts back what [`pop`](Self::pop) took out.
    pub(crate) fn unpop(&mut self, incoming: Incoming) {
        self.bytes += incoming.bytes().len();
        self.kept.push_front(incoming);
    }

    /// Size of the oldest stanza kept, in bytes.
    pub(crate) fn first_bytes(&self) -> Option<usize> {
        self.kept.front().map(|incoming| incoming.bytes().len())
    }

    /// Whether written stanzas count as read.
    #[cfg(test)]
    pub(crate) fn is_trusting(&self) -> bool {
        self.trusting
    }

    /// Begins a new local connection, to which all kept stanzas are written again.
    pub(crate) fn connected(&mut self) {
        self.written = 0;
        self.unpinged_since = None;
        self.ping = None;
        self.trusting = false;
    }

    /// Appends stanzas until `out` holds `limit` bytes, and a ping when one is due.
    pub(crate) fn fill(&mut self, out: &mut BytesMut, limit: usize, now: Instant) {
        while out.len() < limit
            && let Some(incoming) = self.kept.get(self.written)
        {
            out.put_slice(incoming.bytes());
            self.written += 1;
            self.unpinged_since.get_or_insert(now);
        }
        let waited = self
            .unpinged_since
            .is_some_and(|since| now >= since + self.rules.after);
        if self.ping.is_none()
            && !self.trusting
            && (waited || self.written >= self.rules.every)
            && self.written > 0
        {
            self.pings += 1;
            self.unpinged_since = None;
            self.ping = Some(Ping {
                number: self.pings,
                covered: self.written,
                sent: now,
                is_due: true,
            });
        }

        if let Some(ping) = self.ping.as_mut().filter(|it| it.is_due) {
            ping.is_due = false;
            let ([from, to], id) = (&self.addresses, format!("{}{}", self.prefix, ping.number));
            let iq = element("iq")
                .attr("type", "get")
                .attr("id", id)
                .attr("from", from)
                .attr("to", to);
            out.extend_from_slice(iq.child(element("ping").ns(ns::PING).empty()).as_bytes());
        }
    }

    /// Checks whether the element answers a ping, and what that proves. After a late reply, written
    /// stanzas no longer count as read.
    pub(crate) fn pong(&mut self, element: &Element) -> Pong {
        let id = element.attribute("id");
        let Some(number) = id.as_deref().and_then(|id| id.strip_prefix(&self.prefix)) else {
            return Pong::NotOurs;
        };
        let replies = matches!(
            element.attribute("type").as_deref(),
            Some("result" | "error")
        );
        if element.name() != "iq" || !replies {
            return Pong::NotOurs;
        }
        match self.ping.take() {
            Some(ping) if number.parse() == Ok(ping.number) => {
                self.trusting = false;
                self.replies = true;
                Pong::Proves(self.forget(ping.covered))
            }
            other => {
                self.ping = other;
                Pong::Proves(None)
            }
        }
    }

    /// Records that all appended bytes are written. Returns a receipt if written stanzas count as
    /// read.
    pub(crate) fn drained(&mut self) -> Option<Receipt> {
        if !self.trusting {
            return None;
        }
        self.unpinged_since = None;
        self.forget(self.written)
    }

    /// Whether the ping has been unanswered for too long. From then on written stanzas count as
    /// read.
    pub(crate) fn check_ping_timeout(&mut self, now: Instant) -> bool {
        let late = |ping: &&mut Ping| now >= ping.sent + self.rules.ping_timeout;
        let overdue = match self.ping.as_mut().filter(late) {
            Some(ping) if self.replies => {
                ping.is_due = true;
                ping.sent = now;
                false
            }
            late => late.is_some(),
        };
        let begins = overdue && !self.trusting;
        self.trusting |= overdue;
        begins
    }

    /// Restarts the wait for the reply, since nothing was read until now.
    pub(crate) fn listened(&mut self, now: Instant) {
        if let Some(ping) = &mut self.ping {
            ping.sent = now;
        }
    }

    /// The latest time for the next call of [`fill`](Self::fill) or
    /// [`check_ping_timeout`](Self::check_ping_timeout).
    pub(crate) fn deadline(&self) -> Option<Instant> {
        match &self.ping {
            _ if self.trusting => None,
            Some(ping) => Some(ping.sent + self.rules.ping_timeout),
            None => self.unpinged_since.map(|since| since + self.rules.after),
        }
    }

    fn forget(&mut self, count: usize) -> Option<Receipt> {
        let mut last = None;
        for incoming in self.kept.drain(..count.min(self.kept.len())) {
            self.bytes -= incoming.bytes().len();
            last = Some(incoming.receipt);
        }
        self.written = self.written.saturating_sub(count);
        if let Some(ping) = &mut self.ping {
            ping.covered = ping.covered.saturating_sub(count);
        }
        last
    }
}

/// The meaning of an element for our pings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Pong {
    /// The element is no reply, and goes to the cluster.
    NotOurs,
    /// The element is a reply. This stanza and all earlier ones are proven read.
    Proves(Option<Receipt>),
}

#[cfg(test)]
mod tests {
    use xmpp_protocol::framer::{Frame, Framer, Limits};
    use xmpp_protocol::stanza::Kind;

    use super::*;
    use crate::config::Timing;
    use crate::session::Session;

    const RULES: Rules = Rules {
        every: 4,
        after: Duration::from_millis(50),
        ping_timeout: Duration::from_secs(10),
        window: Window {
            stanzas: 8,
            bytes: 100_000,
        },
    };

    fn element(xml: &str) -> Element {
        let mut framer = Framer::new(Limits::default());
        let header = "<stream:stream xmlns='jabber:component:accept' xmlns:stream='http://etherx.jabber.org/streams'>";
        framer.buffer().extend_from_slice(header.as_bytes());
        framer.buffer().extend_from_slice(xml.as_bytes());
        loop {
            match framer.next_frame().expect("well-formed") {
                Some(Frame::Element(element)) => return element,
                other => assert!(matches!(other, Some(Frame::Open(_)))),
            }
        }
    }

    /// A barrier with this many stanzas, and their receipts.
    fn barrier(count: usize) -> (Barrier, Vec<Receipt>) {
        let mut session = Session::new(Timing::default());
        let mut barrier = Barrier::new(RULES, "example.test", "cb1.example.test", "t");
        let receipts: Vec<_> = (0..count).filter_map(|_| session.received()).collect();
        for (number, receipt) in receipts.iter().enumerate() {
            let element = element(&format!("<message id='m{number}'/>"));
            barrier.push(Incoming {
                kind: Kind::Message,
                receipt: *receipt,
                element,
            });
        }
        (barrier, receipts)
    }

    fn filled(barrier: &mut Barrier, now: Instant) -> String {
        let mut out = BytesMut::new();
        barrier.fill(&mut out, usize::MAX, now);
        String::from_utf8(out.to_vec()).expect("text")
    }

    fn pong(number: u32) -> Element {
        element(&format!("<iq type='error' id='xc-sidecar-t-{number}'/>"))
    }

    #[test]
    fn a_ping_follows_after_enough_stanzas_or_a_while() {
        let now = Instant::now();
        let (mut four, _) = barrier(4);
        assert!(filled(&mut four, now).contains("<ping "));
        let (mut one, _) = barrier(1);
        assert!(!filled(&mut one, now).contains("<ping "));
        assert_eq!(one.deadline(), Some(now + RULES.after));
        assert!(filled(&mut one, now + RULES.after).contains("<ping "));
        assert!(
            !filled(&mut one, now + 2 * RULES.after).contains("<ping "),
            "one at a time"
        );
    }

    #[test]
    fn a_reply_proves_what_was_written_before_the_ping_only() {
        let now = Instant::now();
        let (mut barrier, receipts) = barrier(5);
        let mut out = BytesMut::new();
        barrier.fill(&mut out, 4 * "<message id='m0'/>".len(), now);
        filled(&mut barrier, now);
        assert_eq!(barrier.pong(&pong(1)), Pong::Proves(Some(receipts[3])));
        assert_eq!(
            barrier.pong(&pong(1)),
            Pong::Proves(None),
            "a second reply proves nothing"
        );
        assert_eq!(
            barrier.pong(&element("<iq type='result' id='other'/>")),
            Pong::NotOurs
        );
        assert!(filled(&mut barrier, now + RULES.after).contains("xc-sidecar-t-2"));
        assert_eq!(barrier.pong(&pong(2)), Pong::Proves(Some(receipts[4])));
    }

    #[test]
    fn a_new_connection_gets_what_is_not_proven_again() {
        let now = Instant::now();
        let (mut barrier, _) = barrier(2);
        let first = filled(&mut barrier, now);
        barrier.connected();
        assert_eq!(filled(&mut barrier, now), first);
        filled(&mut barrier, now + RULES.after);
        barrier.connected();
        assert_eq!(
            barrier.pong(&pong(1)),
            Pong::Proves(None),
            "a reply of the former connection"
        );
    }

    #[test]
    fn without_a_reply_written_counts_as_read_until_one_comes() {
        let now = Instant::now();
        let (mut barrier, receipts) = barrier(4);
        filled(&mut barrier, now);
        assert!(!barrier.check_ping_timeout(now + Duration::from_secs(9)));
        assert_eq!(barrier.drained(), None);
        assert!(barrier.check_ping_timeout(now + RULES.ping_timeout));
        assert!(
            !barrier.check_ping_timeout(now + RULES.ping_timeout),
            "it begins once"
        );
        assert_eq!(barrier.drained(), Some(receipts[3]));
        assert_eq!(barrier.deadline(), None);
        barrier.pong(&pong(1));
        assert!(!barrier.is_trusting());
    }

    #[test]
    fn what_a_component_that_hangs_did_not_read_is_kept() {
        let now = Instant::now();
        let (mut barrier, receipts) = barrier(5);
        let mut out = BytesMut::new();
        barrier.fill(&mut out, 4 * "<message id='m0'/>".len(), now);
        assert_eq!(barrier.pong(&pong(1)), Pong::Proves(Some(receipts[3])));
        filled(&mut barrier, now);
        assert!(filled(&mut barrier, now + RULES.after).contains("xc-sidecar-t-2"));
        let mut later = now + RULES.after;
        for _ in 0..3 {
            later += RULES.ping_timeout;
            assert_eq!(barrier.deadline(), Some(later));
            assert!(!barrier.check_ping_timeout(later));
            assert_eq!(barrier.drained(), None);
        }

        // The component keeps sending, and may have dropped the ping.
        barrier.pong(&element("<message/>"));
        assert!(!barrier.check_ping_timeout(later + RULES.ping_timeout));
        assert!(filled(&mut barrier, later).contains("xc-sidecar-t-2"));

        // After a restart, it is as slow.
        barrier.connected();
        filled(&mut barrier, later);
        filled(&mut barrier, later + RULES.after);
        assert!(!barrier.check_ping_timeout(later + 2 * RULES.ping_timeout));
        assert_eq!(barrier.pong(&pong(3)), Pong::Proves(Some(receipts[4])));
    }

    #[test]
    fn what_is_kept_is_bounded() {
        let (barrier, _) = barrier(8);
        assert!(!barrier.has_capacity());
    }
}
