//! Changes the end of a queue, at a cost that does not depend on the items before it.

use std::sync::Arc;

use super::{Item, Load, Queue, link};

impl Queue {
    /// Removes and returns the items from this index on, oldest first.
    pub(crate) fn split_off(&mut self, index: usize) -> Vec<Item> {
        let items = Arc::make_mut(&mut self.items);
        let mut tail = Vec::new();
        while items.len() > index
            && let Some(item) = items.pop_back()
        {
            if let Some(before) = items.back() {
                self.links = self.links.wrapping_sub(link(Some(before), &item));
            }
            self.originals = self.originals.without(Load::of(&item, item.original));
            self.broadcasts = self.broadcasts.without(Load::of(&item, item.shared));
            self.relayed = self.relayed.without(Load::of(&item, item.relayed));
            self.cost -= item.cost();
            tail.push(item);
        }

        tail.reverse();
        tail
    }
}
