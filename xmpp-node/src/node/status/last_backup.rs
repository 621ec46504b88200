//! The time of this node's last backup.

use xmpp_base::system;
use xmpp_node_api::time::Timestamp;

use crate::node::Node;

impl Node {
    /// A file in the node's directory: the id of a cluster, a blank, and the time of its last
    /// backup in milliseconds since 1970.
    pub(crate) const LAST_BACKUP: &str = "last-backup";

    /// Reads when this node last created a backup of its cluster.
    pub(crate) async fn read_last_backup(&self) -> Option<Timestamp> {
        let note = system::read(self.settings.dir.join(Self::LAST_BACKUP)).await;
        let note = String::from_utf8(note.ok()?).ok()?;
        noted(&note, self.streams.applied.router().cluster())
    }
}

/// The time in a whole note about this cluster.
fn noted(note: &str, cluster: &str) -> Option<Timestamp> {
    let time = note
        .strip_prefix(cluster)?
        .strip_prefix(' ')?
        .strip_suffix('\n')?;
    time.parse().ok().map(Timestamp::from_unix_ms)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_note_that_is_cut_off_or_of_another_cluster_says_nothing() {
        assert_eq!(noted("c1 17\n", "c1"), Some(Timestamp::from_unix_ms(17)));
        for note in ["", "c1 1", "c2 17\n", "c11 17\n", "c1 x\n"] {
            assert_eq!(noted(note, "c1"), None, "{note}");
        }
    }
}
