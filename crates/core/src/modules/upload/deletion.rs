//! Deletes one file, for an administrator or with its message.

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

fn erase(cx: &mut Effects<'_>, file: FileId, head: &Head) {
    // The head has the attempt 0.
    store::append(cx, file.erase_parts(0));
    if head.in_bucket {
        cx.change_state(THIS, |it| it.deletions.insert(Deletion::Object(file)));
    } else {
        store::append(cx, file.erase_parts(head.attempt));
    }
}
