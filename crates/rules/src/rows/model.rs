//! A store in memory. It defines what records and queries mean; tests compare the real stores with
//! it.

use std::collections::BTreeMap;

use super::{Answer, Change, Collection, Failure, Query, Record, Row, RowId};

/// The rows of all collections, by their times and the numbers of their records.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Model {
    /// The number of the last record.
    pub cursor: u64,
    /// The rows.
    pub rows: BTreeMap<(Collection, u64, u64), Row>,
}

impl Model {
    /// Takes a record, unless it has it already.
    pub fn write(&mut self, record: &Record) {
        if record.number <= self.cursor {
            return;
        }
        self.cursor = record.number;
        match &record.change {
            Change::Put(collection, row) => drop(
                self.rows
                    .insert((*collection, row.id.time, record.number), row.clone()),
            ),
            Change::Replace(collection, new) => {
                let place = |number| (*collection, new.id.time, number);
                for (_, row) in self.rows.range_mut(place(0)..=place(u64::MAX)) {
                    if row.id == new.id {
                        row.clone_from(new);
                    }
                }
            }
            erasure => self
                .rows
                .retain(|(collection, ..), row| !erasure.erases(*collection, row.id)),
        }
    }

    /// Answers a query.
    ///
    /// # Errors
    /// [`Failure::NotFound`] if `after`, `before` or `ids` name a row that does not exist.
    pub fn query(&self, query: &Query) -> Answer {
        let all = self
            .rows
            .range((query.collection, 0, 0)..=(query.collection, u64::MAX, u64::MAX));
        let all: Vec<&Row> = all.map(|(_, row)| row).collect();
        let places = |ids: &[RowId]| -> Result<Vec<usize>, Failure> {
            ids.iter()
                .map(|id| {
                    all.iter()
                        .rposition(|row| id.names(row.id))
                        .ok_or(Failure::NotFound)
                })
                .collect()
        };
        places(&query.ids)?;
        let start = places(&query.after)?
            .into_iter()
            .max()
            .map_or(0, |it| it + 1);
        let end = places(&query.before)?
            .into_iter()
            .min()
            .unwrap_or(all.len());
        let rows = all
            .get(start..end)
            .unwrap_or_default()
            .iter()
            .map(|row| (*row).clone());
        Ok(if query.backwards {
            query.page(rows.rev())
        } else {
            query.page(rows)
        })
    }
}
