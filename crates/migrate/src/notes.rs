//! Counts what is not imported, by its reason.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::{Label, Remark};

/// The most reasons that are told apart, and the examples of each.
const MAX_REASONS: usize = 500;
const MAX_EXAMPLES: usize = 3;
/// The most names that are listed for one text.
const MAX_NAMES: usize = 10_000;

/// All that a report says beside what is imported.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Remarks {
    /// What people had, and will not have here.
    pub left_out: Notes,
    /// What else is worth knowing, such as tables that only the other server needs.
    pub notes: Notes,
    /// The rights and the visibility that are not as in the source.
    pub differences: Names,
}

/// Like [`Notes`], but each occurrence is listed by name.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Names(pub BTreeMap<String, Named>);

/// The users or rooms to which a text applies.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Named {
    /// The number of users or rooms.
    pub count: u64,
    /// The names of the first 10 000.
    pub names: Vec<String>,
}

impl Names {
    /// Adds a name.
    pub fn add(&mut self, text: &str, name: &str) {
        let named = self.0.entry(text.to_owned()).or_default();
        named.count += 1;
        if named.names.len() < MAX_NAMES {
            named.names.push(name.to_owned());
        }
    }

    /// Adds all of another list.
    pub fn extend(&mut self, other: &Self) {
        for (text, more) in &other.0 {
            let named = self.0.entry(text.clone()).or_default();
            named.count += more.count;
            named.names.extend_from_slice(&more.names);
            named.names.truncate(MAX_NAMES);
        }
    }
}

/// Notes by their [`Label::key`].
#[derive(Clone, Debug, Default, Serialize)]
pub struct Notes(pub BTreeMap<String, Note>);

/// How often something has happened.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Note {
    /// The note's [`Label::text`].
    #[serde(skip)]
    pub text: String,
    /// The number of times.
    pub count: u64,
    /// The first few users, rooms or files that it concerns.
    pub examples: Vec<String>,
}

impl Notes {
    /// Counts one more. The example may be empty.
    pub fn add(&mut self, label: impl Into<Label>, example: &str) {
        self.add_many(label.into(), 1, &[example]);
    }

    pub(crate) fn contains(&self, label: impl Into<Label>) -> bool {
        self.0.contains_key(&label.into().key)
    }

    /// Adds all of another list.
    pub fn extend(&mut self, other: &Self) {
        for (key, note) in &other.0 {
            let label = Label::new(key, &note.text);
            self.add_many(label, note.count, &note.examples);
        }
    }

    fn add_many(&mut self, label: Label, count: u64, examples: &[impl AsRef<str>]) {
        let has_space = self.0.len() < MAX_REASONS || self.0.contains_key(&label.key);
        let label = if has_space {
            label
        } else {
            Remark::Other.into()
        };

        let note = self.0.entry(label.key).or_default();
        note.text = label.text;
        note.count += count;
        for example in examples.iter().map(AsRef::as_ref) {
            if note.examples.len() < MAX_EXAMPLES
                && !example.is_empty()
                && !note.examples.iter().any(|it| it == example)
            {
                note.examples.push(example.to_owned());
            }
        }
    }
}
