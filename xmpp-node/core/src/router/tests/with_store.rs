//! A store in memory beside the router of a test.

use super::*;
use crate::modules::store::{self, Model};

impl Harness {
    /// Switches the store on.
    pub(super) fn start_store(&mut self) {
        self.propose(1, &store::Command::Start(7).into());
    }

    /// Does what nodes do: writes the journal into the model, trims it, and answers lookups until none is left.
    pub(super) fn serve_store(&mut self, model: &mut Model) {
        loop {
            let journal = store::journal(&self.router);
            // A gap would erase the rows of an owner that is not listed.
            let owners = store::Owners::of(&self.router);
            for record in journal.after(0) {
                if let store::Change::Put(of, _) = record.change {
                    assert!(!owners.is_orphan(of), "{of:?} has no owner");
                }
            }
            journal
                .after(model.cursor)
                .for_each(|record| model.write(record));
            let Some((number, lookup)) = journal.lookups().min_by_key(|(number, _)| *number) else {
                break;
            };
            let answer = store::Command::Answer(lookup.session, number, model.query(&lookup.query));
            self.propose(1, &answer.into());
        }
        self.propose(1, &store::Command::Trim(model.cursor).into());
    }
}
