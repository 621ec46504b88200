//! The request for the storage in use, and the note of this node's last backup.

use std::io::Write;

use xmpp_core::modules::upload;
use xmpp_node_api::admin::{AdminError, FileUsage, Storage};
use xmpp_node_api::time::Timestamp;

use crate::admin::WriteBackup;
use crate::node::Node;

/// A file in the node's directory: the id of a cluster, a blank, and the time of its last backup in milliseconds since 1970.
const LAST_BACKUP: &str = "last-backup";

impl Node {
    pub(super) async fn storage(&self) -> Result<Storage, AdminError> {
        let budgets = self.cluster_limits()?.budgets;
        let note = tokio::fs::read_to_string(self.settings.dir.join(LAST_BACKUP)).await;
        let (status, upload) = (self.status(), self.chat().upload);
        let stores = status
            .stores()
            .map(|(name, store)| (name.to_owned(), store.clone()));
        let router = self.streams.applied.router();
        let files = FileUsage {
            store_bytes: upload::uploads(&router).bytes(false),
            bucket_bytes: upload::uploads(&router).bytes(true),
            limit: upload.as_ref().and_then(|it| it.total_limit()),
        };
        Ok(Storage {
            users: router.lasting_users() as u64,
            max_users: self.settings.clients.users.into(),
            stores: stores.collect(),
            files: (upload.is_some() || files != FileUsage::default()).then_some(files),
            budgets,
            free_bytes: status.disk.and_then(|it| it.free_bytes),
            last_backup: note.ok().and_then(|note| noted(&note, router.cluster())),
        })
    }

    /// Makes a backup, which notes its time once it is written.
    pub(super) async fn noted_backup(&self) -> Result<WriteBackup, AdminError> {
        let write = self.backup().await?;
        let cluster = self.streams.applied.router().cluster().to_owned();
        let (file, made) = (self.settings.dir.join(LAST_BACKUP), Timestamp::now());
        Ok(Box::new(move |out: &mut dyn Write| {
            write(out)?;
            // A full disk is a good reason for a backup, and must not make it fail.
            if let Err(error) = std::fs::write(&file, format!("{cluster} {}\n", made.unix_ms())) {
                tracing::warn!(%error, file = %file.display(), "the time of the backup was not noted");
            }
            Ok(())
        }))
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
