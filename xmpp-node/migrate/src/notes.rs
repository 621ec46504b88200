//! Counts what is not imported, by its reason.

use std::collections::BTreeMap;

use serde::Serialize;

/// The most reasons that are told apart, and the examples of each.
const REASONS: usize = 500;
const EXAMPLES: usize = 3;

/// All that a report says beside what is imported.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Remarks {
    /// What people had, and will not have here.
    pub left_out: Notes,
    /// What else is worth knowing, such as tables that only the other server needs.
    pub notes: Notes,
}

/// Notes by their texts. The texts are JSON keys of the import and export reports, so they must not be reworded.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Notes(pub BTreeMap<String, Note>);

/// How often something has happened.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Note {
    /// The number of times.
    pub count: u64,
    /// The first few users, rooms or files that it concerns.
    pub examples: Vec<String>,
}

impl Notes {
    /// Counts one more. The example may be empty.
    pub fn add(&mut self, text: &str, example: &str) {
        self.add_many(text, 1, &[example]);
    }

    /// Adds all of another list.
    pub fn extend(&mut self, other: &Self) {
        other
            .0
            .iter()
            .for_each(|(text, it)| self.add_many(text, it.count, &it.examples));
    }

    fn add_many(&mut self, text: &str, count: u64, examples: &[impl AsRef<str>]) {
        let has_space = self.0.len() < REASONS || self.0.contains_key(text);
        let note = self
            .0
            .entry(
                if has_space {
                    text
                } else {
                    "things of further kinds"
                }
                .to_owned(),
            )
            .or_default();
        note.count += count;
        for example in examples.iter().map(AsRef::as_ref) {
            if note.examples.len() < EXAMPLES
                && !example.is_empty()
                && !note.examples.iter().any(|it| it == example)
            {
                note.examples.push(example.to_owned());
            }
        }
    }
}
