//! The results of a comparison: every single measurement, and the machine that made it.
//!
//! Tables, plots and the page are computed from records alone, so parts that ran at different times
//! make one page. A ratio never mixes two records.

mod figure;

mod page;
mod plot;
mod tables;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use serde::{Deserialize, Serialize};

pub use self::figure::Figure;
use crate::beside::{Part, Plan};
use crate::measure::Machine;
use crate::report::{Findings, table};
use crate::server::OURS;

/// The results of one part.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Record {
    /// The part.
    pub part: Part,
    /// The name of its files.
    pub name: String,
    /// The machine when the part began.
    pub machine: Machine,
    /// The servers' programs, with their versions.
    pub programs: BTreeSet<String>,
    /// Measurements of each case on each server.
    pub rounds: u8,
    /// Duration of each.
    pub seconds: f64,
    /// Pairs of bridges or clients.
    pub pairs: u8,
    /// Bytes of a message between them.
    pub bytes: usize,
    /// The measurements, in the order in which they were made.
    pub runs: Vec<Run>,
    /// The measurements that could not be made, with their reasons.
    pub failures: Vec<String>,
}

/// One measurement.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Run {
    /// The load.
    pub case: String,
    /// The server.
    pub server: String,
    /// What was measured.
    #[serde(flatten)]
    pub figures: Figures,
    /// The figures of each member, by its name, in the parts that measure them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub members: BTreeMap<String, Figures>,
}

/// The values of one measurement.
pub type Figures = BTreeMap<Figure, f64>;

impl Record {
    pub(crate) fn new(part: Part, plan: &Plan) -> Result<Self> {
        Ok(Self {
            part,
            name: format!("{part:?}").to_lowercase(),
            machine: Machine::now()?,
            programs: BTreeSet::new(),
            rounds: plan.rounds,
            seconds: plan.measure.as_secs_f64(),
            pairs: plan.pairs,
            bytes: plan.bytes,
            runs: Vec::new(),
            failures: Vec::new(),
        })
    }

    pub(crate) fn note(&mut self, case: &str, server: &str, measured: Result<Figures>) {
        match measured {
            Ok(figures) => self.note_with_members(case, server, figures, BTreeMap::new()),
            Err(error) => self.failures.push(format!("{case}, {server}: {error:#}")),
        }
    }

    pub(crate) fn note_with_members(
        &mut self,
        case: &str,
        server: &str,
        mut figures: Figures,
        mut members: BTreeMap<String, Figures>,
    ) {
        let of_members = members.values_mut().flat_map(BTreeMap::values_mut);
        for value in figures.values_mut().chain(of_members) {
            *value = (*value * 1e4).round() / 1e4;
        }
        self.runs.push(Run {
            case: case.to_owned(),
            server: server.to_owned(),
            figures,
            members,
        });
    }

    fn cases(&self) -> Vec<&str> {
        distinct(self.runs.iter().map(|run| run.case.as_str()))
    }

    fn servers(&self) -> Vec<&str> {
        distinct(self.runs.iter().map(|run| run.server.as_str()))
    }

    /// The values of all rounds, in rising order.
    fn values(&self, case: &str, server: &str, figure: Figure) -> Vec<f64> {
        let runs = self
            .runs
            .iter()
            .filter(|run| run.case == case && run.server == server);
        let mut values: Vec<f64> = runs
            .filter_map(|run| run.figures.get(&figure).copied())
            .collect();
        values.sort_by(f64::total_cmp);
        values
    }

    /// The median of the rounds. Faults are added up instead, since a median would hide rare ones.
    fn value(&self, case: &str, server: &str, figure: Figure) -> Option<f64> {
        let values = self.values(case, server, figure);
        let last = values.len().checked_sub(1)?;
        Some(match figure.is_fault() {
            true => values.iter().sum(),
            false => values[last / 2].midpoint(values[last.div_ceil(2)]),
        })
    }

    /// Our value, divided by that of another server.
    fn ratio(&self, case: &str, server: &str, figure: Figure) -> Option<f64> {
        let ratio = self.value(case, OURS, figure)? / self.value(case, server, figure)?;
        ratio.is_finite().then_some(ratio)
    }
}

/// The results of several parts.
#[derive(Debug, Serialize)]
pub struct Records {
    parts: Vec<Record>,
    #[serde(skip)]
    keep: Option<PathBuf>,
}

impl Records {
    pub(crate) fn new(keep: Option<PathBuf>) -> Result<Self> {
        if let Some(folder) = &keep {
            fs::create_dir_all(folder).with_context(|| folder.display().to_string())?;
        }
        Ok(Self {
            parts: Vec::new(),
            keep,
        })
    }

    /// Adds a record, unless it is empty. It replaces the kept one of its name.
    pub(crate) fn add(&mut self, record: Record) -> Result<()> {
        if record.runs.is_empty() && record.failures.is_empty() {
            return Ok(());
        }
        if let Some(folder) = &self.keep {
            fs::write(
                folder.join(format!("{}.json", record.name)),
                serde_json::to_string_pretty(&record)? + "\n",
            )?;
            Self::render(folder)?;
        }
        self.parts.push(record);
        Ok(())
    }

    /// Reads the records that are kept in a folder, and writes their plots into it and their tables
    /// into `FOLDER.md`.
    ///
    /// # Errors
    /// If a file cannot be read or written, or is no record.
    pub fn render(folder: &Path) -> Result<Self> {
        let folder = folder
            .canonicalize()
            .with_context(|| folder.display().to_string())?;
        let mut parts: Vec<Record> = Vec::new();
        for entry in fs::read_dir(&folder)? {
            let path = entry?.path();
            if path.extension().is_some_and(|ending| ending == "json") {
                parts.push(
                    serde_json::from_slice(&fs::read(&path)?)
                        .with_context(|| path.display().to_string())?,
                );
            }
        }
        parts.sort_by_key(|record| (record.part, record.name.clone()));
        page::write(&folder, &parts)?;
        Ok(Self { parts, keep: None })
    }
}

impl Findings for Records {
    fn text(&self) -> String {
        let mut blocks = Vec::new();
        for record in &self.parts {
            blocks.push(format!(
                "{}: {}\n",
                record.name,
                page::circumstances(record)
            ));
            blocks.extend(tables::ratios(record).map(|rows| table(&rows)));
            blocks.push(table(&tables::medians(&[record], |_| true)));
        }

        blocks.join("\n")
    }

    fn complaints(&self) -> Vec<String> {
        let mut complaints = Vec::new();
        for Record {
            name,
            runs,
            failures,
            ..
        } in &self.parts
        {
            complaints.extend(failures.iter().map(|failure| format!("{name}, {failure}")));
            for run in runs.iter().filter(|run| run.server == OURS) {
                let faults = run
                    .figures
                    .iter()
                    .filter(|(figure, count)| figure.is_fault() && **count > 0.0);
                complaints.extend(faults.map(|(figure, count)| {
                    format!("{name}, {}: {count} {}", run.case, figure.label())
                }));
            }
        }
        complaints
    }
}

/// Each item once, in the order of their first appearance.
fn distinct<T: Ord + Clone>(items: impl Iterator<Item = T>) -> Vec<T> {
    let mut seen = BTreeSet::new();
    items.filter(|item| seen.insert(item.clone())).collect()
}

#[cfg(test)]
mod tests;
