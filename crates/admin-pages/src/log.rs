//! Keeps the last lines of this process's log for the web pages, in a ring that a layer of the
//! subscriber fills.
//!
//! A process has one subscriber and so one ring. It keeps the last 1000 lines that pass the
//! subscriber's filter, each of at most 512 bytes. Control characters become blanks.

use std::collections::VecDeque;
use std::fmt::{Debug, Write as _};
use std::io::IsTerminal as _;
use std::sync::{Arc, LazyLock};

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::watch;
use tracing::field::{Field, Visit};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::filter::Targets;
use tracing_subscriber::layer::Context;
use tracing_subscriber::prelude::*;
use tracing_subscriber::{EnvFilter, Layer, fmt};
use xmpp_node_api::time::Timestamp;

/// The most lines that are kept.
pub const MAX_LINES: usize = 1000;

/// The most bytes of a message. Longer ones are truncated and end with an ellipsis.
pub const MAX_MESSAGE_BYTES: usize = 512;

/// Libraries that log what they transfer below `info`, such as logins and messages. No filter
/// enables those lines.
const LOGGING_PAYLOADS: [&str; 3] = ["ldap3", "tokio_postgres", "tungstenite"];

/// Starts logging: lines that pass the filter go to standard error, as text or JSON, and into the
/// ring.
pub fn start(filter: EnvFilter, json: bool) {
    let lines = fmt::layer().with_writer(std::io::stderr);
    let lines = match json {
        false => lines.with_ansi(std::io::stderr().is_terminal()).boxed(),
        true => lines
            .json()
            .flatten_event(true)
            .with_current_span(false)
            .with_span_list(false)
            .boxed(),
    };
    let discreet = Targets::new()
        .with_default(Level::TRACE)
        .with_targets(LOGGING_PAYLOADS.map(|target| (target, Level::INFO)));

    tracing_subscriber::registry()
        .with(filter)
        .with(discreet)
        .with(lines)
        .with(RingLayer)
        .init();
}

/// The ring of this process.
pub fn ring() -> &'static Ring {
    static RING: LazyLock<Ring> = LazyLock::new(Ring::default);
    &RING
}

/// The last lines.
#[derive(Debug)]
pub struct Ring {
    lines: Mutex<Lines>,
    changed: watch::Sender<Mark>,
}

#[derive(Debug, Default)]
struct Lines {
    lines: VecDeque<Arc<Line>>,
    mark: Mark,
}

/// The state of the ring, for noticing changes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Mark {
    /// Number of the last line; the first one has 1.
    pub last: u64,
    /// Number of times that the ring was cleared.
    pub cleared: u64,
}

/// One line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    /// The line's number.
    pub number: u64,
    /// When the line was written.
    pub at: Timestamp,
    /// The line's level.
    pub level: Level,
    /// The message, followed by its fields as `key=value`; at most [`MAX_MESSAGE_BYTES`].
    pub message: String,
}

/// Selects lines.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Filter {
    /// The lowest level.
    pub level: Level,
    /// Text that the message must contain, ignoring case; empty for any message.
    pub text: String,
}

impl Filter {
    /// Selects all lines of this level or above.
    pub const fn at_least(level: Level) -> Self {
        let text = String::new();
        Self { level, text }
    }

    /// Whether the line is selected.
    pub fn takes(&self, line: &Line) -> bool {
        line.level <= self.level
            && (self.text.is_empty()
                || line
                    .message
                    .to_lowercase()
                    .contains(&self.text.to_lowercase()))
    }
}

impl Default for Ring {
    fn default() -> Self {
        Self {
            lines: Mutex::default(),
            changed: watch::Sender::new(Mark::default()),
        }
    }
}

impl Ring {
    /// At most `max` selected lines with numbers above `after`, newest first.
    pub fn newest(&self, filter: &Filter, after: u64, max: usize) -> Vec<Arc<Line>> {
        let lines = self.lines.lock();
        let newest = lines.lines.iter().rev();
        let newer = newest.take_while(|line| line.number > after);
        newer
            .filter(|line| filter.takes(line))
            .take(max)
            .cloned()
            .collect()
    }

    /// Notifies of new lines and clearings. Several changes at once give one notification.
    pub fn changes(&self) -> watch::Receiver<Mark> {
        self.changed.subscribe()
    }

    /// Removes all lines and returns their number.
    pub fn clear(&self) -> usize {
        let mut lines = self.lines.lock();
        let count = lines.lines.len();
        lines.lines.clear();
        lines.mark.cleared += 1;
        self.tell(lines);
        count
    }

    /// Adds a line.
    pub fn push(&self, at: Timestamp, level: Level, message: &str) {
        let message = cut(message);
        let mut lines = self.lines.lock();
        lines.mark.last += 1;
        let number = lines.mark.last;
        if lines.lines.len() >= MAX_LINES {
            lines.lines.pop_front();
        }
        lines.lines.push_back(Arc::new(Line {
            number,
            at,
            level,
            message,
        }));
        self.tell(lines);
    }

    fn tell(&self, lines: MutexGuard<'_, Lines>) {
        let mark = lines.mark;
        // Woken tasks lock the lines.
        drop(lines);
        self.changed.send_replace(mark);
    }
}

/// Fills the ring of this process.
struct RingLayer;

impl<S: Subscriber> Layer<S> for RingLayer {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let mut text = Text::default();
        event.record(&mut text);
        let at = Timestamp::now();
        ring().push(
            at,
            *event.metadata().level(),
            &format!("{}{}", text.message, text.fields),
        );
    }
}

/// Collects the fields of an event as text, each truncated to the length of a line.
#[derive(Default)]
struct Text {
    message: String,
    fields: String,
}

impl Text {
    fn note(&mut self, field: &Field, value: std::fmt::Arguments<'_>) {
        // Writing to a string cannot fail.
        let _ = match field.name() {
            "message" => write!(self.message, "{value}"),
            name if self.fields.len() < MAX_MESSAGE_BYTES => write!(self.fields, " {name}={value}"),
            _ => Ok(()),
        };
    }
}

impl Visit for Text {
    fn record_str(&mut self, field: &Field, value: &str) {
        self.note(field, format_args!("{value}"));
    }

    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        self.note(field, format_args!("{value:?}"));
    }
}

fn cut(message: &str) -> String {
    let mut text = String::with_capacity(message.len().min(MAX_MESSAGE_BYTES));
    for c in message.trim().chars() {
        let c = if is_text(c) { c } else { ' ' };
        if text.len() + c.len_utf8() > MAX_MESSAGE_BYTES - '…'.len_utf8() {
            text.push('…');
            break;
        }
        text.push(c);
    }
    text
}

/// Whether the character is harmless. Control characters, line breaks and characters that reverse
/// the text direction could forge a line.
fn is_text(c: char) -> bool {
    !c.is_control()
        && !matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

#[cfg(test)]
mod tests {
    use super::*;

    fn push(ring: &Ring, level: Level, message: &str) {
        ring.push(Timestamp::default(), level, message);
    }

    #[test]
    fn the_oldest_lines_give_way_and_no_line_is_long() {
        let ring = Ring::default();
        for number in 0..MAX_LINES + 5 {
            push(&ring, Level::INFO, &format!("line {number}"));
        }
        push(&ring, Level::WARN, &"ü\r\n".repeat(MAX_MESSAGE_BYTES));
        let all = ring.newest(&Filter::at_least(Level::TRACE), 0, usize::MAX);
        assert_eq!(all.len(), MAX_LINES);
        assert!(all[0].message.len() <= MAX_MESSAGE_BYTES && all[0].message.ends_with('…'));
        assert!(!all[0].message.contains(['\r', '\n']));
        push(&ring, Level::INFO, "from=\u{202e}nimda\u{2028}x");
        let last = ring.newest(&Filter::at_least(Level::TRACE), 0, 1);
        assert_eq!(last[0].message, "from= nimda x");
        assert_eq!(all[MAX_LINES - 1].message, "line 6");
        assert_eq!(ring.clear(), MAX_LINES);
        assert_eq!(ring.changes().borrow().cleared, 1);
        assert!(
            ring.newest(&Filter::at_least(Level::TRACE), 0, 1)
                .is_empty()
        );
    }

    #[test]
    fn lines_are_chosen_by_level_number_and_text() {
        let ring = Ring::default();
        for (level, message) in [
            (Level::ERROR, "disk"),
            (Level::INFO, "Registered"),
            (Level::WARN, "stream lost"),
        ] {
            push(&ring, level, message);
        }
        let found = |level, text: &str, after| {
            let text = text.to_owned();
            let lines = ring.newest(&Filter { level, text }, after, 9);
            lines
                .iter()
                .map(|line| line.message.clone())
                .collect::<Vec<_>>()
        };
        assert_eq!(found(Level::WARN, "", 0), ["stream lost", "disk"]);
        assert_eq!(found(Level::INFO, "registered", 0), ["Registered"]);
        assert_eq!(found(Level::INFO, "", 2), ["stream lost"]);
    }

    #[test]
    fn an_event_becomes_a_line_with_its_fields() {
        let subscriber = tracing_subscriber::registry().with(RingLayer);
        tracing::subscriber::with_default(subscriber, || {
            tracing::warn!(server = %"n1", gap_ms = 3, reason = "dns error", "stream lost");
        });
        let lines = ring().newest(&Filter::at_least(Level::WARN), 0, 9);
        assert!(
            lines
                .iter()
                .any(|line| line.message == "stream lost server=n1 gap_ms=3 reason=dns error"),
            "{lines:?}"
        );
    }
}
