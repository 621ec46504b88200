//! The request for the storage in use, and the note of this node's last backup.

use std::collections::BTreeMap;
use std::io::Write;

use xmpp_base::system;
use xmpp_core::modules::upload;
use xmpp_node_api::admin::{AdminError, FileUsage, Storage};

use crate::admin::WriteBackup;
use crate::node::Node;

impl Node {
    pub(super) async fn storage(&self) -> Result<Storage, AdminError> {
        let budgets = self.cluster_limits()?.budgets;
        let last_backup = self.read_last_backup().await;
        let status = self.status_without_digest();
        let upload = self.chat().upload;
        let stores = status
            .stores()
            .map(|(name, store)| (name.to_owned(), store.clone()));
        let stores: BTreeMap<_, _> = stores.collect();
        let members = status.peers.iter().map(|peer| peer.name.clone());
        let unknown = members.filter(|name| !stores.is_empty() && !stores.contains_key(name));
        let router = self.streams.applied.router();
        let files = FileUsage {
            store_bytes: upload::uploads(&router).bytes(false),
            bucket_bytes: upload::uploads(&router).bytes(true),
            limit: upload::uploads(&router)
                .settings()
                .map(|it| upload::total_bytes(&router, it))
                .filter(|it| *it < u64::MAX),
        };
        Ok(Storage {
            users: router.lasting_users() as u64,
            max_users: self.streams.domains.max_users(&router).into(),
            unknown_stores: unknown.collect(),
            stores,
            files: (upload.is_some() || files != FileUsage::default()).then_some(files),
            budgets,
            free_bytes: status.disk.and_then(|it| it.free_bytes),
            last_backup,
        })
    }

    /// Makes a backup, which notes its time once it is written.
    pub(super) async fn noted_backup(
        &self,
        after: Option<String>,
    ) -> Result<WriteBackup, AdminError> {
        let write = self.backup(after).await?;
        let cluster = self.streams.applied.router().cluster().to_owned();
        let file = self.settings.dir.join(Self::LAST_BACKUP);
        let made = system::now();
        Ok(Box::new(move |out: &mut dyn Write| {
            write(out)?;
            // A full disk is a good reason for a backup, and must not make it fail.
            if let Err(error) = std::fs::write(&file, format!("{cluster} {}\n", made.unix_ms())) {
                tracing::warn!(%error, file = %file.display(), "cannot record the time of the backup");
            }
            Ok(())
        }))
    }
}
