//! The tables of a record, as rows of texts. The first row is the head.

use std::collections::BTreeSet;
use std::iter::once;

use super::figure::number;
use super::{Figure, Record};
use crate::beside::Part;
use crate::server::OURS;

pub(super) type Rows = Vec<Vec<String>>;

/// Our medians divided by those of each other server; `None` if there is no other.
pub(super) fn ratios(record: &Record) -> Option<Rows> {
    let mut others = record.servers();
    others.retain(|server| *server != OURS);
    let mut rows = vec![row("Ratio of this server to", &others)];
    for &figure in compared(record.part) {
        // At a fixed rate, the deliveries say nothing about the most that a server can do.
        let tells = |case: &&str| figure != Figure::PerSecond || case.starts_with("window");
        for case in record.cases().into_iter().filter(tells) {
            let ratio = |server: &&str| {
                record
                    .ratio(case, server, figure)
                    .map(number)
                    .unwrap_or_default()
            };
            rows.push(row(
                &format!("{}; {case}", figure.label()),
                others.iter().map(ratio),
            ));
        }
    }
    (!others.is_empty()).then_some(rows)
}

/// The figures of a part whose ratios are shown.
const fn compared(part: Part) -> &'static [Figure] {
    match part {
        // The other servers take next to no CPU time at rest, so that ratio would be noise.
        Part::Rest => &[Figure::MemoryMib],
        Part::Login => &[Figure::LoginMs, Figure::KibEach],
        Part::Killed | Part::Failover => &[Figure::GapMs],
        Part::Builds => &[Figure::CpuUs, Figure::P50Ms],
        Part::Archive
        | Part::Federation
        | Part::Api
        | Part::Chatter
        | Part::Busy
        | Part::Feed
        | Part::Large => &[Figure::CpuUs, Figure::PerSecond],
        Part::Morning | Part::Conference | Part::Calls | Part::Resume => {
            &[Figure::CpuS, Figure::DoneS]
        }
        Part::Day => &[Figure::CpuS, Figure::PeakMib],
        Part::Sizing => &[Figure::NodePeakMib],
        Part::Idle => &[Figure::RestPercent],
        Part::Clusters
        | Part::Uploads
        | Part::History
        | Part::Conversations
        | Part::UserSearch
        | Part::StoreCheck
        | Part::Isolation => &[],
        Part::Bridges | Part::Clients | Part::Rooms | Part::Pubsub | Part::Scale => {
            &[Figure::CpuUs]
        }
    }
}

/// Whether the page has a column for a figure. Only the JSON file has the others.
pub(super) fn is_published(part: Part, figure: Figure) -> bool {
    let particular: &[Figure] = match part {
        Part::Sizing => &[Figure::GapMs, Figure::StoreMib, Figure::StartMs],
        Part::Clusters => &[Figure::CpuUs, Figure::PerSecond],
        Part::Uploads => &[Figure::UploadedMb],
        Part::History => &[Figure::PageMs, Figure::ColdPageMs, Figure::StartMs],
        Part::StoreCheck => &[Figure::ProjectedHours, Figure::RestPercent],
        Part::Failover => &[Figure::Kills, Figure::P50Ms],
        Part::Conversations | Part::UserSearch => &[Figure::P50Ms, Figure::PageMs],
        Part::Bridges | Part::Clients | Part::Rooms => &[Figure::P50Ms],
        Part::Scale => &[Figure::MostPerSecond, Figure::NodeMib, Figure::StartMs],
        _ => &[],
    };

    compared(part).contains(&figure)
        || particular.contains(&figure)
        || matches!(figure, Figure::P99Ms | Figure::Lost)
}

/// The medians of some records, with a column for each measured figure that is `shown`.
pub(super) fn medians(records: &[&Record], shown: impl Fn(Figure) -> bool) -> Rows {
    let runs = records.iter().flat_map(|record| &record.runs);
    let measured = runs.flat_map(|run| run.figures.iter());
    // A fault that has occurred is never left out.
    let figures: BTreeSet<Figure> = measured
        .filter(|&(&figure, &value)| shown(figure) || figure.is_fault() && value > 0.0)
        .map(|(&figure, _)| figure)
        .collect();
    let mut rows = vec![row("", figures.iter().map(|figure| figure.label()))];
    for record in records {
        let servers = record.servers();
        for case in record.cases() {
            for server in &servers {
                let cell =
                    |figure: &Figure| Some(figure.text(record.value(case, server, *figure)?));
                let name = match servers[..] {
                    [OURS] => case.to_owned(),
                    _ => format!("{case}: {server}"),
                };
                rows.push(row(
                    &name,
                    figures
                        .iter()
                        .map(|figure| cell(figure).unwrap_or_default()),
                ));
            }
        }
    }
    rows
}

pub(super) fn row(first: &str, cells: impl IntoIterator<Item: ToString>) -> Vec<String> {
    once(first.to_owned())
        .chain(cells.into_iter().map(|cell| cell.to_string()))
        .collect()
}

pub(super) fn markdown(rows: &Rows) -> String {
    let mut lines: Vec<String> = rows
        .iter()
        .map(|row| format!("| {} |", row.join(" | ")))
        .collect();
    lines.insert(1, format!("|---|{}", "--:|".repeat(rows[0].len() - 1)));
    lines.join("\n")
}
