//! Deletes one file, for an administrator or with its message.

use std::collections::{BTreeMap, BTreeSet};

use super::uploaders::Usage;
use super::usage::{self, day_of};
use super::{Deletion, FileId, Head, THIS, uploaders, uploads};
use crate::jid::BareJid;
use crate::modules::store;
use crate::router::{Effects, Router};

/// Whether this user has uploaded the file, and the file has not expired.
pub fn is_owner(router: &Router, user: BareJid<'_>, file: FileId) -> bool {
    has_file(router, user.as_str(), file)
}

/// The domain of the bridge that has uploaded the file, unless the file has expired.
pub fn bridge_of(router: &Router, file: FileId) -> Option<&str> {
    let mut all = uploaders::bridges(router).keys().map(String::as_str);
    all.find(|it| has_file(router, it, file))
}

/// Whether the file is one of the user with this address, or of the bridge that has it.
pub(in crate::modules) fn is_uploader(router: &Router, address: &str, file: FileId) -> bool {
    let bare = address.split('/').next().unwrap_or_default();
    let domain = bare.rsplit('@').next().unwrap_or_default();
    has_file(router, bare, file) || has_file(router, domain, file)
}

/// The user or the bridge that has uploaded each file, unless it has expired. It visits all users.
pub fn owners<'a>(router: &'a Router, files: &BTreeSet<FileId>) -> BTreeMap<FileId, &'a str> {
    let users = router.users_after("").map(|(user, _)| user.as_str());
    let all = users.chain(uploaders::bridges(router).keys().map(String::as_str));
    let owned = all.flat_map(|owner| {
        let collection = usage::of(router, owner).map_or(0, Usage::collection);
        let own = files.range(FileId::all_of(collection));
        own.map(move |file| (*file, owner))
    });
    owned
        .filter(|(file, owner)| has_file(router, owner, *file))
        .collect()
}

fn has_file(router: &Router, owner: &str, file: FileId) -> bool {
    usage::of(router, owner).is_some_and(|it| it.collection() == file.collection)
        && day_of(file.time) >= uploads(router).first_day
}

/// Erases a file that a store has, and returns its bytes to the quotas. Returns whether it still
/// existed.
pub(in crate::modules) fn delete(
    cx: &mut Effects<'_>,
    owner: &str,
    file: FileId,
    head: &Head,
) -> bool {
    if !has_file(cx, owner, file) {
        return false;
    }
    erase(cx, file, head);
    usage::give_back(cx, owner, file, head);
    true
}

/// Like [`delete`], for the file of a removed message. A new file in the bucket still counts for
/// the quotas, because its uploader could use the signed URL again.
pub(in crate::modules) fn withdraw(cx: &mut Effects<'_>, owner: &str, file: FileId, head: &Head) {
    if !head.in_bucket || !file.is_new_at(cx.now()) {
        delete(cx, owner, file, head);
    } else if has_file(cx, owner, file) {
        erase(cx, file, head);
    }
}

/// Erases a file, and leaves its bytes in the quotas.
pub(in crate::modules) fn erase(cx: &mut Effects<'_>, file: FileId, head: &Head) {
    // The head has the attempt 0.
    store::append(cx, file.erase_parts(0));
    if head.in_bucket {
        cx.change_state(THIS, |it| it.deletions.insert(Deletion::Object(file)));
    } else {
        store::append(cx, file.erase_parts(head.attempt));
    }
}
