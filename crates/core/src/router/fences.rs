//! Keeps the late steps of a lost node from taking effect.
//!
//! A node retains its commands until they are applied, however long it is cut off or paused.
//! Meanwhile another member may finish its work, and an administrator may create new objects with
//! the names in those commands. So each step of administrative or background work carries the
//! *fence* that its node had when the work began, and the leader's verdict that the node is lost
//! raises that number.

use super::entry::command::next_command;
use super::{Command, Level, NodeRun, Router, Unreadable};

impl Router {
    /// How often a run has been found lost; `None` if the cluster's level has no fences.
    pub fn fence(&self, at: NodeRun) -> Option<u32> {
        let record = self.nodes.get(&at.node).filter(|it| it.run == at.run);
        (self.level >= Level::FENCES).then(|| record.map_or(0, |it| *it.fence))
    }

    /// Ends all work that this run has begun.
    pub(super) fn fence_off(&mut self, at: NodeRun) {
        let record = self.nodes.get_mut(&at.node).filter(|it| it.run == at.run);
        if let Some(fence) = record.and_then(|it| it.fence.get_mut(self.level)) {
            *fence = fence.wrapping_add(1);
            // This tells the leader that no further verdict is needed.
            self.set_silent(at, true);
        }
    }

    /// The step in a [`Command::Fenced`] whose fence is current, or else the command itself.
    pub(super) fn unfenced<'a>(
        &self,
        at: NodeRun,
        command: Command<'a>,
    ) -> Result<Command<'a>, Unreadable> {
        match command {
            Command::Fenced { fence, mut step } if self.fence(at) == Some(fence) => {
                Ok(next_command(&mut step)?.0)
            }
            other => Ok(other),
        }
    }
}
