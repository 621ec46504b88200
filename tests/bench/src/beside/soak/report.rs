//! The output of a soak test: the figures of each day, and a verdict for each quantity.

use std::collections::BTreeMap;

use serde::Serialize;

use super::growth::{MIN_DAYS, Trend};
use super::sample::{Quantity, Sample};
use crate::report::{Findings, table};

/// The results of a run in which no message was lost or doubled.
#[derive(Debug, Serialize)]
pub struct Report {
    days: Vec<Sample>,
    /// Empty if the run was too short.
    trends: BTreeMap<Quantity, Trend>,
    /// How a signal has ended the run early.
    stopped: Option<&'static str>,
}

impl Report {
    pub(super) fn new(days: Vec<Sample>, stopped: Option<&'static str>) -> Self {
        let mut series = BTreeMap::<Quantity, Vec<f64>>::new();
        for (quantity, value) in days.iter().flat_map(|day| &day.0) {
            series.entry(*quantity).or_default().push(*value);
        }

        let trends = series.into_iter().filter_map(|(quantity, values)| {
            let trend = Trend::of(&values, quantity.tolerance())?;
            let trend = trend.expecting(quantity.daily_gain(), values.len());
            Some((quantity, trend))
        });
        Self {
            days,
            trends: trends.collect(),
            stopped,
        }
    }
}

impl Findings for Report {
    fn text(&self) -> String {
        let delivery = format!(
            "In {} days, no message was lost or doubled.",
            self.days.len()
        );
        if self.trends.is_empty() {
            return format!("{delivery} Growth was NOT checked: that needs {MIN_DAYS} days.\n");
        }

        let head = [
            "all members",
            "third quarter",
            "fourth quarter",
            "limit",
            "",
        ];
        let mut rows = vec![head.map(str::to_owned)];
        rows.extend(self.trends.iter().map(|(quantity, trend)| {
            let verdict = if trend.grows() { "GROWS" } else { "steady" };
            [
                quantity.name().to_owned(),
                format!("{:.1}", trend.earlier),
                format!("{:.1}", trend.later),
                format!("{:.1}", trend.limit),
                verdict.to_owned(),
            ]
        }));
        format!("{delivery}\n\n{}", table(&rows))
    }

    fn complaints(&self) -> Vec<String> {
        let growing = self.trends.iter().filter(|(_, trend)| trend.grows());
        growing
            .map(|(quantity, trend)| {
                let (name, earlier, later) = (quantity.name(), trend.earlier, trend.later);
                format!("{name}: still growing, from {earlier:.1} to {later:.1}")
            })
            .chain(self.stopped.map(str::to_owned))
            .collect()
    }
}
