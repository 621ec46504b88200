//! The traffic of the last five minutes: stanzas accepted in each second, and periods without a
//! leader.
//!
//! All functions are pure: times and numbers are arguments. Bounds: 300 samples, 64 periods.

use std::collections::VecDeque;
use std::ops::Range;
use std::time::Duration;

use maud::{Html, html};
use tokio::time::Instant;
use xmpp_admin::text::age;
use xmpp_node_api::time::Timestamp;

/// See the module documentation.
#[derive(Debug, Default)]
pub(super) struct Traffic {
    /// Stanzas accepted in each second, the newest last.
    samples: VecDeque<u64>,
    /// Stanzas accepted until the last sample, if this node knew their number.
    accepted: Option<u64>,
    /// The newest last.
    gaps: VecDeque<Gap>,
    /// When this node first saw a leader. It knows nothing of the time before.
    first_led: Option<Instant>,
}

/// A period without a leader.
#[derive(Clone, Copy, Debug)]
struct Gap {
    from: Instant,
    at: Timestamp,
    to: Option<Instant>,
}

impl Gap {
    fn lasts(&self, now: Instant) -> Duration {
        self.to.unwrap_or(now).saturating_duration_since(self.from)
    }
}

impl Traffic {
    /// Notes whether there is a leader. Call it at each change.
    pub(super) fn led(&mut self, led: bool, now: Instant, at: Timestamp) {
        let open = self.gaps.back_mut().filter(|gap| gap.to.is_none());
        match (led, open) {
            (true, Some(gap)) => gap.to = Some(now),
            (false, None) if self.first_led.is_some() => self.push(Gap {
                from: now,
                at,
                to: None,
            }),
            _ => {}
        }
        self.first_led = self.first_led.or_else(|| led.then_some(now));
    }

    /// Notes the period between two leaders, which may be too short for [`Self::led`] to see.
    /// `at` is `now` by the system's clock.
    pub(super) fn elected(&mut self, period: Range<Instant>, now: Instant, at: Timestamp) {
        // This replaces the part of the period that was seen.
        self.gaps.retain(|gap| gap.from < period.start);
        if let Some(earlier) = self.gaps.back_mut().filter(|gap| gap.to.is_none()) {
            earlier.to = Some(period.end);
            return;
        }

        let ago = now.saturating_duration_since(period.start).as_millis();
        let ago = u64::try_from(ago).unwrap_or(u64::MAX);
        self.push(Gap {
            from: period.start,
            at: Timestamp::from_unix_ms(at.unix_ms().saturating_sub(ago)),
            to: Some(period.end),
        });
    }

    fn push(&mut self, gap: Gap) {
        if self.gaps.len() >= MAX_GAPS {
            self.gaps.pop_front();
        }
        self.gaps.push_back(gap);
    }

    /// Notes the number of stanzas accepted so far. Call it each second, with `None` while the node
    /// is behind: the entries that it then catches up on are no present traffic.
    pub(super) fn sample(&mut self, accepted: Option<u64>, now: Instant) {
        let before = std::mem::replace(&mut self.accepted, accepted);
        let added = accepted
            .zip(before)
            .map(|(now, before)| now.saturating_sub(before));
        if self.samples.len() >= MAX_SAMPLES {
            self.samples.pop_front();
        }
        self.samples.push_back(added.unwrap_or(0));
        self.gaps.retain(|gap| {
            gap.to
                .is_none_or(|to| now.saturating_duration_since(to) < WINDOW)
        });
    }

    fn longest(&self, now: Instant) -> Option<(Timestamp, Duration)> {
        let longest = self.gaps.iter().max_by_key(|gap| gap.lasts(now))?;
        Some((longest.at, longest.lasts(now)))
    }

    /// The traffic as text and chart.
    pub(super) fn show(&self, now: Instant) -> Html {
        let last = self.samples.back().copied().unwrap_or(0);
        let peak = self.samples.iter().copied().max().unwrap_or(0);
        let known = self.first_led.map(|at| now.saturating_duration_since(at));
        html! {
            p {
                "Stanzas accepted by the cluster: " strong { @if self.accepted.is_some() { (last) "/s" } @else { "unknown" } }
                " now. The peak that this node saw in the last five minutes is " (peak) "/s."
            }
            (self.chart(peak, now))
            p.axis aria-hidden="true" { span { "5 minutes ago" } span { "now" } }
            p {
                @match (self.longest(now), known) {
                    (Some((at, lasts)), _) => {
                        "Longest period without a leader on this node: " strong { (spoken(lasts)) } ", starting at " (at.shown()) "."
                    }
                    (None, None) => "This node has seen no leader since it started.",
                    (None, Some(known)) if known < WINDOW => { "This node has had a leader for " (age(known.as_secs())) "." }
                    (None, Some(_)) => "This node had a leader for the whole period.",
                }
                @if known.is_none_or(|it| it < WINDOW) { " The time before its start is unknown." }
            }
        }
    }

    fn chart(&self, peak: u64, now: Instant) -> Html {
        let scale = peak.max(1) as f64;
        let first = MAX_SAMPLES - self.samples.len();
        let x = |at: usize| (first + at) as f64 * WIDTH / (MAX_SAMPLES - 1) as f64;
        let y = |value: u64| BASE - value as f64 / scale * (BASE - 4.0);
        let points: Vec<String> = self
            .samples
            .iter()
            .enumerate()
            .map(|(at, value)| format!("{:.1},{:.1}", x(at), y(*value)))
            .collect();
        let line = points.join(" ");
        let area = format!("{:.1},{BASE} {line} {WIDTH},{BASE}", x(0));
        let label = format!(
            "Chart of stanzas accepted per second in the last five minutes. Peak: {peak} per second. Periods without a leader: {}.",
            self.gaps.len()
        );
        html! {
            svg.chart viewBox=(format!("0 0 {WIDTH} 60")) preserveAspectRatio="none" role="img" aria-label=(label) {
                @if !points.is_empty() {
                    polygon.area points=(area) {}
                    polyline.line points=(line) {}
                }
                @for gap in &self.gaps {
                    @let ago = |at: Instant| now.saturating_duration_since(at).as_secs_f64();
                    @let left = (WIDTH - ago(gap.from) * WIDTH / WINDOW.as_secs_f64()).max(0.0);
                    @let width = (gap.lasts(now).as_secs_f64() * WIDTH / WINDOW.as_secs_f64()).clamp(2.0, WIDTH - left.min(WIDTH - 2.0));
                    rect.gap x=(format!("{left:.1}")) y="0" width=(format!("{width:.1}")) height="60" {}
                }
                line.base x1="0" x2=(WIDTH) y1="58" y2="58" {}
            }
        }
    }
}

/// `34 ms`, `1.2 s`.
fn spoken(lasts: Duration) -> String {
    match lasts.as_millis() {
        ms @ ..1000 => format!("{ms} ms"),
        _ => format!("{:.1} s", lasts.as_secs_f64()),
    }
}

const MAX_SAMPLES: usize = 300;
const MAX_GAPS: usize = 64;
const WINDOW: Duration = Duration::from_secs(300);
const WIDTH: f64 = 300.0;
const BASE: f64 = 58.0;

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn a_gap_begins_when_a_leader_was_lost_and_is_forgotten_after_five_minutes() {
        let mut traffic = Traffic::default();
        let start = Instant::now();
        let at = Timestamp::default();
        traffic.led(false, start, at);
        assert!(traffic.longest(start).is_none(), "there was none to lose");
        traffic.led(true, start, at);
        traffic.led(false, start, at);
        let lost = start + Duration::from_millis(34);
        traffic.led(false, lost, at);
        assert_eq!(
            traffic.longest(lost).map(|(_, lasts)| lasts.as_millis()),
            Some(34)
        );
        traffic.led(true, lost, at);
        traffic.sample(Some(0), lost + SECOND);
        let html = traffic.show(lost + SECOND).into_string();
        assert!(html.contains("<strong>34 ms</strong>"), "{html}");
        traffic.sample(Some(0), lost + WINDOW);
        assert!(traffic.longest(lost + WINDOW).is_none());
    }

    #[test]
    fn an_election_is_one_whole_gap_however_much_of_it_was_seen() {
        let start = Instant::now();
        let ms = |after| start + Duration::from_millis(after);
        let at = |after: u64| Timestamp::from_unix_ms(1_000_000 + after);
        for (seen_at, begins, lasts) in [(None, 100, 50), (Some(140), 100, 50), (Some(80), 80, 70)]
        {
            let mut traffic = Traffic::default();
            traffic.led(true, start, at(0));
            if let Some(seen) = seen_at {
                traffic.led(false, ms(seen), at(seen));
            }

            traffic.elected(ms(100)..ms(150), ms(400), at(400));
            traffic.led(true, ms(400), at(400));

            let expected = Some((at(begins), Duration::from_millis(lasts)));
            assert_eq!(traffic.longest(ms(500)), expected, "{seen_at:?}");
            assert_eq!(traffic.gaps.len(), 1, "{seen_at:?}");
        }
    }

    #[test]
    fn what_was_accepted_before_the_first_look_is_no_traffic_and_samples_are_bounded() {
        let mut traffic = Traffic::default();
        let now = Instant::now();
        for accepted in (1_000_000..).step_by(7).take(2 * MAX_SAMPLES) {
            traffic.sample(Some(accepted), now);
        }
        assert_eq!(traffic.samples.len(), MAX_SAMPLES);
        assert!(traffic.samples.iter().all(|sample| *sample == 7));
        let html = traffic.show(now).into_string();
        assert!(html.contains("<strong>7/s"), "{html}");
        // A snapshot of a younger state may replace what was applied.
        traffic.sample(Some(0), now);
        assert_eq!(traffic.samples.back(), Some(&0));
    }

    #[test]
    fn a_node_claims_nothing_about_a_time_that_it_has_not_seen() {
        let mut traffic = Traffic::default();
        let start = Instant::now();
        traffic.sample(Some(5), start);
        traffic.sample(None, start);
        let html = traffic.show(start).into_string();
        assert!(html.contains("<strong>unknown") && html.contains("no leader since"));

        traffic.led(true, start, Timestamp::default());
        traffic.sample(Some(9000), start);
        let html = traffic.show(start + 2 * SECOND).into_string();
        assert!(html.contains("minutes is 0/s"), "{html}");
        assert!(html.contains("for 2 seconds. The time before its start is unknown."));
        let html = traffic.show(start + WINDOW).into_string();
        assert!(html.contains("the whole period.</p>"), "{html}");
    }

    #[test]
    fn stretches_are_bounded() {
        let mut traffic = Traffic::default();
        let now = Instant::now();
        for _ in 0..2 * MAX_GAPS {
            traffic.led(true, now, Timestamp::default());
            traffic.led(false, now, Timestamp::default());
        }
        assert_eq!(traffic.gaps.len(), MAX_GAPS);
        let html = traffic.show(now + 2 * WINDOW).into_string();
        assert!(html.contains("600.0 s"), "{html}");
    }
}
