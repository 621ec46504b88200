//! The records in which the Kubernetes operator notes what it owns. They are in the state so that
//! every backup and every volume has the records that belong to its data.
//! `apply` only stores them.
//!
//! A record can be larger than an admin request, so it arrives in parts. The last part replaces the
//! previous value, so a backup never has half a record.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::module::{Module, Stored};
use crate::router::{ConfigureError, Effects, Level, Router, checksum, levels};

#[derive(Clone, Copy)]
pub(crate) struct OperatorRecords(());

const THIS: OperatorRecords = OperatorRecords(());

/// The sealed parts of a value, in order.
pub type Parts = Vec<Vec<u8>>;

/// The state of the module.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Records {
    /// The number of changes so far.
    version: u64,
    by_name: BTreeMap<String, Parts>,
    /// The name and the parts of the one value that is incomplete.
    draft: (String, Parts),
}

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Adds a part to the next value of a record.
    Put {
        /// The name of the record.
        name: String,
        /// The number of the part. Part 0 discards any incomplete value.
        part: u16,
        /// The content.
        sealed: Vec<u8>,
        /// Whether further parts follow.
        more: bool,
    },
    /// Removes the record of this name, if it exists.
    Remove(String),
    /// Replaces a record by one of another name. It is refused if that record is gone.
    Replace {
        /// The name of the record to replace.
        old: String,
        /// The name of the new record.
        name: String,
        /// The whole content of the new record.
        sealed: Vec<u8>,
    },
}

levels!(Command {
    Put | Remove => Level::OPERATOR_RECORDS,
    Replace => Level::FENCES,
});

/// The complete records, by name.
pub fn all(router: &Router) -> &BTreeMap<String, Parts> {
    &router.state(THIS).by_name
}

impl Module for OperatorRecords {
    const SINCE: Level = Level::OPERATOR_RECORDS;

    type State = Records;
    type User = ();
    type Session = ();
    type Command = Command;

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        cx.change_state(THIS, |records| records.apply(command))
    }
}

impl Records {
    fn apply(&mut self, command: Command) -> Result<(), ConfigureError> {
        match command {
            Command::Remove(name) => drop(self.by_name.remove(&name)),
            Command::Replace { old, name, sealed } => {
                self.by_name.remove(&old).ok_or(ConfigureError::Unknown)?;
                self.by_name.insert(name, vec![sealed]);
            }
            Command::Put {
                name,
                part,
                sealed,
                more,
            } => {
                self.add_part(name, part.into(), sealed)?;
                if !more {
                    let (name, parts) = std::mem::take(&mut self.draft);
                    self.by_name.insert(name, parts);
                }
            }
        }

        self.version += 1;
        Ok(())
    }

    fn add_part(
        &mut self,
        name: String,
        part: usize,
        sealed: Vec<u8>,
    ) -> Result<(), ConfigureError> {
        let (drafted, parts) = &mut self.draft;
        let earlier = parts.get(..part).filter(|_| part == 0 || *drafted == name);
        let earlier = earlier.ok_or(ConfigureError::Changed)?;

        let others = self.by_name.iter().filter(|(it, _)| **it != name);
        let kept = others.clone().flat_map(|(_, it)| it).chain(earlier);
        let bytes = kept.map(Vec::len).sum::<usize>() + sealed.len();
        if others.count() >= MAX_RECORDS || bytes > MAX_BYTES {
            return Err(ConfigureError::Full);
        }

        *drafted = name;
        parts.truncate(part);
        parts.push(sealed);
        Ok(())
    }
}

impl Stored for Records {
    /// [`MAX_BYTES`] bounds the records, so they need no budget.
    fn size(&self) -> u64 {
        0
    }

    /// The version stands for the sealed bytes, which come unchanged from the log.
    fn checksum(&self) -> u64 {
        let names = self.by_name.keys().map(checksum);
        names.fold(self.version, u64::wrapping_add)
    }
}

/// The maximum number of records.
const MAX_RECORDS: usize = 64;
/// The maximum size of all records. A ConfigMap and a Secret hold 1 MiB each.
const MAX_BYTES: usize = 4 << 20;

#[cfg(test)]
mod tests {
    use super::*;

    fn put(name: &str, part: u16, bytes: usize, more: bool) -> Command {
        Command::Put {
            name: name.to_owned(),
            part,
            sealed: vec![0; bytes],
            more,
        }
    }

    #[test]
    fn only_a_complete_value_replaces_a_record() {
        let mut records = Records::default();
        let out_of_order = Err(ConfigureError::Changed);
        for (command, result, sizes) in [
            (put("a", 0, 1, false), Ok(()), vec![1]),
            (put("a", 0, 2, true), Ok(()), vec![1]),
            (put("a", 2, 9, false), out_of_order, vec![1]),
            (put("b", 1, 9, false), out_of_order, vec![1]),
            (put("a", 1, 3, true), Ok(()), vec![1]),
            (put("a", 1, 3, true), Ok(()), vec![1]),
            (put("a", 2, 4, false), Ok(()), vec![2, 3, 4]),
            (put("a", 2, 4, false), out_of_order, vec![2, 3, 4]),
            (Command::Remove("a".to_owned()), Ok(()), vec![]),
        ] {
            assert_eq!(records.apply(command), result);
            let parts = records.by_name.values().flatten();
            assert_eq!(parts.map(Vec::len).collect::<Vec<_>>(), sizes);
        }
    }

    #[test]
    fn only_the_first_replacement_of_a_record_succeeds() {
        let mut records = Records::default();
        let replace = |name: &str| Command::Replace {
            old: "a".to_owned(),
            name: name.to_owned(),
            sealed: vec![0],
        };
        assert_eq!(records.apply(put("a", 0, 1, false)), Ok(()));
        assert_eq!(records.apply(replace("b")), Ok(()));
        assert_eq!(records.apply(replace("c")), Err(ConfigureError::Unknown));
        assert_eq!(Vec::from_iter(records.by_name.keys()), ["b"]);
    }

    #[test]
    fn records_are_bounded_and_can_be_replaced_at_the_bound() {
        let mut records = Records::default();
        let each = MAX_BYTES / MAX_RECORDS;
        for name in (0..MAX_RECORDS).chain([0]) {
            assert_eq!(
                records.apply(put(&name.to_string(), 0, each, false)),
                Ok(())
            );
        }

        for command in [put("new", 0, 0, false), put("0", 0, each + 1, true)] {
            assert_eq!(records.apply(command), Err(ConfigureError::Full));
        }
    }
}
