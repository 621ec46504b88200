//! The request for the storage in use, and the note of this node's last backup.

use std::collections::BTreeMap;
use std::io::Write;

use xmpp_base::system;
use xmpp_core::modules::{references, upload};
use xmpp_node_api::admin::{AdminError, FileUsage, Storage};

use super::chat::chat;
use super::cluster::cluster_limits;
use super::state::Reader;
use crate::admin::WriteBackup;
use crate::node::Node;

pub(super) async fn storage(node: &Node, state: &Reader) -> Result<Storage, AdminError> {
    let budgets = cluster_limits(&state.router())?.budgets;
    let last_backup = node.read_last_backup().await;
    let status = node.status_without_digest();
    let upload = chat(state).upload;
    let stores = status
        .stores()
        .map(|(name, store)| (name.to_owned(), store.clone()));
    let stores: BTreeMap<_, _> = stores.collect();
    let members = status.peers.iter().map(|peer| peer.name.clone());
    let unknown = members.filter(|name| !stores.is_empty() && !stores.contains_key(name));
    let router = state.router();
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
        max_users: state.domains().max_users(&router).into(),
        unknown_stores: unknown.collect(),
        stores,
        files: (upload.is_some() || files != FileUsage::default()).then_some(files),
        indexed_percent: references::progress(&router),
        budgets,
        free_bytes: status.disk.and_then(|it| it.free_bytes),
        last_backup,
    })
}

/// Makes a backup, which notes its time once it is written.
pub(super) async fn noted_backup(
    node: &Node,
    after: Option<String>,
) -> Result<WriteBackup, AdminError> {
    let write = node.backup(after).await?;
    let cluster = node.streams.applied.router().cluster().to_owned();
    let file = node.settings.dir.join(Node::LAST_BACKUP);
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
