//! The display of a running demo: on a terminal a picture that is redrawn, elsewhere plain lines.
//!
//! Permanent lines (progress, faults, changes of leadership) scroll above the picture. The module
//! knows neither clusters nor bridges: a [`Picture`] has all content.

use std::io::Write;
use std::time::Duration;

use xmpp_node_api::status::{Ledger, NodeStatus};

use super::delivery_log::Totals;
use super::settled::role_text;

/// The display of a demo.
pub struct View {
    out: Box<dyn Write + Send>,
    /// Whether the output is a terminal.
    live: bool,
    /// Number of lines that the picture takes on the terminal.
    drawn: usize,
    /// Time of the last display, since the start.
    shown: Option<Duration>,
}

/// A node on the display.
#[derive(Clone, Debug)]
pub struct NodeLine {
    /// Name.
    pub name: String,
    /// The node's address.
    pub address: String,
    /// The node's process id; none while it is down.
    pub pid: Option<u32>,
    /// The node's status; none if it does not answer.
    pub status: Option<NodeStatus>,
}

/// A bridge on the display.
#[derive(Clone, Debug)]
pub struct BridgeLine {
    /// Name.
    pub name: String,
    /// The bridge's status line.
    pub line: String,
}

/// The content of the display at one moment.
#[derive(Clone, Debug)]
pub struct Picture {
    /// Time since the start of the traffic.
    pub elapsed: Duration,
    /// Planned duration, if there is one.
    pub ends: Option<Duration>,
    /// Offered messages per second.
    pub rate: u32,
    /// Description of the faults, such as `leader every 10s`.
    pub fault: String,
    /// Nodes killed so far.
    pub faults: u64,
    /// Changes of leadership so far.
    pub leader_changes: u64,
    /// The nodes, by number.
    pub nodes: Vec<NodeLine>,
    /// The bridges, by number.
    pub bridges: Vec<BridgeLine>,
    /// Figures of the bridges.
    pub totals: Totals,
}

impl View {
    /// A display on `out`; `live` tells whether that is a terminal.
    pub fn new(out: Box<dyn Write + Send>, live: bool) -> Self {
        Self {
            out,
            live,
            drawn: 0,
            shown: None,
        }
    }

    /// Prints a permanent line.
    pub fn say(&mut self, line: &str) {
        self.wipe();
        self.print(&format!("{line}\n"));
    }

    /// Prints permanent text of several lines.
    pub fn block(&mut self, text: &str) {
        self.wipe();
        self.print(text);
    }

    /// Shows the state. Calls that come too soon after the last display do nothing.
    pub fn show(&mut self, picture: &Picture) {
        let pause = if self.live {
            REDRAW_INTERVAL
        } else {
            LINE_INTERVAL
        };
        let due = self
            .shown
            .is_none_or(|shown| picture.elapsed >= shown + pause);
        if !due {
            return;
        }
        self.shown = Some(picture.elapsed);
        if !self.live {
            return self.print(&(line(picture) + "\n"));
        }
        let text = draw(picture);
        self.wipe();
        self.drawn = text.lines().count();
        self.print(&format!("{CUT}{text}{FOLD}"));
    }

    /// Ends the picture and leaves it on the terminal.
    pub fn leave(&mut self) {
        self.drawn = 0;
    }

    /// Removes the picture from the terminal.
    fn wipe(&mut self) {
        if self.drawn > 0 {
            // Moves up to the first line of the picture and clears the rest of the screen.
            let up = format!("\x1b[{}A\r\x1b[J", self.drawn);
            self.drawn = 0;
            self.shown = None;
            self.print(&up);
        }
    }

    fn print(&mut self, text: &str) {
        // A closed pipe must not end the demo.
        let _ = self
            .out
            .write_all(text.as_bytes())
            .and_then(|()| self.out.flush());
    }
}

/// The picture for a terminal.
fn draw(picture: &Picture) -> String {
    let mut lines = vec![String::new(), heading(picture)];
    for node in &picture.nodes {
        lines.push(node_line(node));
    }
    for bridge in &picture.bridges {
        lines.push(format!("  {}: {}", bridge.name, bridge.line));
    }
    lines.push(format!("  bridges: {}", totals_line(&picture.totals)));
    lines.push(format!("           {}", pace(picture)));
    if let Some(ledger) = ledger(picture) {
        lines.push(format!("  ledger:  {}", ledger_line(ledger)));
    }
    lines.iter().map(|line| format!("{line}\n")).collect()
}

/// The main figures in one line.
fn line(picture: &Picture) -> String {
    let leader = picture.nodes.iter().find(|node| leads(node));
    let leader = leader.map_or_else(
        || "no leader".to_owned(),
        |node| format!("leader: {}", node.name),
    );
    format!(
        "[{:>5.1} s] {leader}; {}; {}",
        picture.elapsed.as_secs_f64(),
        totals_line(&picture.totals),
        pace(picture)
    )
}

fn heading(picture: &Picture) -> String {
    let ends = picture.ends.map_or_else(
        || "until Ctrl-C".to_owned(),
        |ends| format!("of {} s", ends.as_secs()),
    );
    format!(
        "{:.0} s {ends}; {} messages/s offered; faults: {}",
        picture.elapsed.as_secs_f64(),
        picture.rate,
        picture.fault
    )
}

fn node_line(node: &NodeLine) -> String {
    let NodeLine {
        name,
        address,
        pid,
        status,
    } = node;
    let Some(pid) = pid else {
        return format!("  {name} {address:<10} down");
    };
    let Some(status) = status else {
        return format!("  {name} {address:<10} pid {pid:<7} does not answer");
    };
    let ready = if status.ready.ok {
        "ready"
    } else {
        &status.ready.reason
    };
    let role = role_text(status.role);
    let attached = |bridge: &&xmpp_node_api::status::BridgeStatus| {
        bridge.attached.as_ref().is_some_and(|at| at.node == *name)
    };
    let bridges: Vec<&str> = status
        .bridges
        .iter()
        .filter(attached)
        .map(|bridge| bridge.name.as_str())
        .collect();
    format!(
        "  {name} {address:<10} pid {pid:<7} {role:<9} term {:<4} applied {:<8} {ready:<8} {}",
        status.term,
        status.applied,
        bridges.join(" ")
    )
}

fn leads(node: &NodeLine) -> bool {
    let role = node.status.as_ref().map(|status| status.role);
    role == Some(xmpp_node_api::status::NodeRole::Leader)
}

/// The ledger of the leader, or of another node if there is no leader.
fn ledger(picture: &Picture) -> Option<&Ledger> {
    let leader = picture.nodes.iter().find(|node| leads(node));
    let any = || picture.nodes.iter().find(|node| node.status.is_some());
    Some(&leader.or_else(any)?.status.as_ref()?.ledger)
}

fn totals_line(totals: &Totals) -> String {
    format!(
        "{} sent, {} delivered, {} errors, {} duplicates, {} out of order, {} in flight",
        totals.sent,
        totals.delivered,
        totals.errors,
        totals.duplicates,
        totals.out_of_order,
        totals.unaccounted
    )
}

fn pace(picture: &Picture) -> String {
    let totals = &picture.totals;
    format!(
        "longest gap {} ms, latency p50 {} us, p99 {} us; {} faults, {} leader changes",
        totals.longest_gap.as_millis(),
        totals.latency_p50_us,
        totals.latency_p99_us,
        picture.faults,
        picture.leader_changes
    )
}

fn ledger_line(ledger: &Ledger) -> String {
    format!(
        "{} unaccounted; {} accepted = {} delivered + {} bounced + {} expired + {} discarded + {} queued",
        ledger.unaccounted,
        ledger.accepted,
        ledger.delivered,
        ledger.bounced,
        ledger.expired,
        ledger.discarded,
        ledger.queued
    )
}

/// Makes the terminal cut long lines instead of wrapping them, so that the picture keeps its
/// height.
const CUT: &str = "\x1b[?7l";

/// Makes the terminal wrap lines again.
const FOLD: &str = "\x1b[?7h";

const REDRAW_INTERVAL: Duration = Duration::from_millis(250);

const LINE_INTERVAL: Duration = Duration::from_secs(5);

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Arc;

    use parking_lot::Mutex;
    use xmpp_node_api::testing::sample;

    #[derive(Clone, Default)]
    struct Screen(Arc<Mutex<Vec<u8>>>);

    impl Write for Screen {
        fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
            self.0.lock().extend_from_slice(bytes);
            Ok(bytes.len())
        }

        fn flush(&mut self) -> std::io::Result<()> {
            Ok(())
        }
    }

    impl Screen {
        fn text(&self) -> String {
            String::from_utf8(self.0.lock().clone()).expect("text")
        }
    }

    fn picture(seconds: u64) -> Picture {
        let node = |index: u64| NodeLine {
            name: format!("xmpp{}", index + 1),
            address: format!("127.0.0.{}", index + 1),
            pid: (index != 1).then_some(77),
            status: (index == 0).then(|| sample(1)),
        };
        Picture {
            elapsed: Duration::from_secs(seconds),
            ends: Some(Duration::from_secs(30)),
            rate: 200,
            fault: "leader every 10s".to_owned(),
            faults: 1,
            leader_changes: 2,
            nodes: (0..3).map(node).collect(),
            bridges: vec![BridgeLine {
                name: "cb1".to_owned(),
                line: "connected to xmpp1.example.test (secure) for 3 seconds".to_owned(),
            }],
            totals: Totals {
                sent: 41,
                delivered: 40,
                unaccounted: 1,
                longest_gap: Duration::from_millis(87),
                ..Totals::default()
            },
        }
    }

    #[test]
    fn without_a_terminal_one_plain_line_comes_every_five_seconds() {
        let screen = Screen::default();
        let mut view = View::new(Box::new(screen.clone()), false);
        (0..11).for_each(|second| view.show(&picture(second)));
        let text = screen.text();
        assert_eq!(text.lines().count(), 3, "{text}");
        assert_eq!(
            text.lines().last(),
            Some(
                "[ 10.0 s] leader: xmpp1; 41 sent, 40 delivered, 0 errors, 0 duplicates, 0 out of order, 1 in flight; \
                 longest gap 87 ms, latency p50 0 us, p99 0 us; 1 faults, 2 leader changes"
            )
        );
        assert!(!text.contains('\x1b'), "no control characters: {text:?}");
    }

    #[test]
    fn on_a_terminal_the_picture_is_drawn_over_the_last_one() {
        let screen = Screen::default();
        let mut view = View::new(Box::new(screen.clone()), true);
        view.show(&picture(1));
        let first = screen.text();
        // The text after the last line end is no line of the picture.
        let height = first.lines().count() - 1;
        for expected in [
            "1 s of 30 s; 200 messages/s offered; faults: leader every 10s",
            "xmpp1 127.0.0.1  pid 77      leader",
            "xmpp2 127.0.0.2  down",
            "xmpp3 127.0.0.3  pid 77      does not answer",
            "cb1: connected to xmpp1.example.test (secure) for 3 seconds",
            "longest gap 87 ms",
            "0 unaccounted; 0 accepted = 0 delivered + 0 bounced",
        ] {
            assert!(first.contains(expected), "{expected}: {first}");
        }
        assert!(first.starts_with(CUT) && first.ends_with(FOLD), "{first:?}");
        view.say("xmpp1 is killed");
        let after = screen.text();
        let wiped = format!("\x1b[{height}A\r\x1b[Jxmpp1 is killed\n");
        assert!(after.ends_with(&wiped), "{after:?}");
    }
}
