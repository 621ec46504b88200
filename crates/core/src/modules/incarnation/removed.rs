//! Recognises a removed user as the author of room messages, so that they can still be exported and
//! erased.
//!
//! The occupant id in a message is a hash of its author's name and incarnation, so no row needs
//! another field. The state keeps these for each removed user, masked with the last name. Like the
//! hash of that name, this reveals nothing to somebody who cannot guess it.
//!
//! Bounds: [`MAX_FORMER_NAMES`] users. For any other, up to [`MAX_GUESSES`] incarnations are tried.

use std::ops::RangeInclusive;

use aws_lc_rs::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};

use super::{MAX_FORMER_NAMES, THIS, renames_of};
use crate::jid::BareJid;
use crate::modules::store::{self, Collection};
use crate::router::{ChecksumHasher, ChecksumInput, Effects, Router, checksum};

const MAX_GUESSES: u32 = 4096;
/// The incarnation of an imported author who has no account here.
pub const ABSENT: u32 = u32::MAX - 1;

/// The names of a user, each with its incarnation and the time of its end.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct MaskedNames(Vec<u8>);

impl ChecksumInput for MaskedNames {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.bytes(&self.0);
    }
}

/// A name that a removed user has had.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FormerName {
    /// The bare JID.
    pub jid: String,
    /// When the user had it, as in the ids of rows.
    pub times: RangeInclusive<u64>,
    /// The incarnation, if it is known.
    pub incarnation: Option<u32>,
    /// Further incarnations, which stand for this user only within those times.
    pub guesses: Vec<u32>,
}

/// The number of removed users who are known to have had this bare JID.
pub fn removed_holders(router: &Router, jid: &str) -> usize {
    let known = router.state(THIS).former.removals(jid).len();
    known.max(super::was_removed(router, jid).into())
}

/// The names of the removed user who had this bare JID last, or `skipped` holders before that.
/// Without any record, it stands for whoever had the JID before its present holder.
pub fn former_names(router: &Router, jid: &str, skipped: usize) -> Option<Vec<FormerName>> {
    let state = router.state(THIS);
    let removals = state.former.removals(jid);
    let until = match removals.iter().rev().nth(skipped) {
        Some(until) => *until,
        None if skipped == 0 => u64::MAX,
        None => return None,
    };
    let times = |jid: &str, until| state.former.since(jid, until)..=until;

    let masked = state.removed_users.get(&(checksum(jid), until));
    let names = masked.and_then(|it| postcard::from_bytes(&mask(jid, until, &it.0)).ok());
    let Some::<Vec<(String, u32, u64)>>(names) = names else {
        let later = match router.user(jid) {
            Some(_) => super::of(router, jid),
            None => router.removed_generation().saturating_add(1),
        };
        return Some(vec![FormerName {
            jid: jid.to_owned(),
            times: times(jid, until),
            incarnation: None,
            guesses: (0..later.min(MAX_GUESSES)).chain([ABSENT]).collect(),
        }]);
    };

    let known = |(jid, incarnation, until): (String, u32, u64)| FormerName {
        times: times(&jid, until),
        jid,
        incarnation: Some(incarnation),
        guesses: vec![ABSENT],
    };
    Some(names.into_iter().map(known).collect())
}

/// When a user of this bare JID was last removed, in milliseconds since 1970.
pub fn last_removal(router: &Router, jid: &str) -> Option<u64> {
    let last = router.state(THIS).former.removals(jid).pop();
    last.map(store::time_of_day)
}

/// Call it while the user still exists.
pub(super) fn remember(cx: &mut Effects<'_>, user: BareJid<'_>) {
    let now = store::row_id(cx, Collection::default()).time;
    let jid = user.as_str();
    let former = renames_of(cx, jid).into_iter();
    let mut names: Vec<_> = former
        .map(|it| (it.jid.as_str(), it.incarnation, it.until))
        .collect();
    names.push((jid, super::of(cx, jid), now));

    let encoded = postcard::to_stdvec(&names).unwrap_or_default();
    let masked = MaskedNames(mask(jid, now, &encoded));
    let level = cx.level();
    cx.change_state(THIS, |it| {
        let all = it.removed_users.get_mut(level)?;
        // At the limit, an arbitrary user is forgotten.
        let first = all.iter().next().map(|(key, _)| *key);
        if let Some(key) = first.filter(|_| all.len() >= MAX_FORMER_NAMES) {
            all.remove(&key);
        }
        all.insert((checksum(jid), now), masked)
    });
}

/// Masks bytes with a key stream from a JID and a time. The function is its own inverse.
fn mask(jid: &str, time: u64, bytes: &[u8]) -> Vec<u8> {
    let block = |at: usize| digest(&SHA256, format!("{jid} {time} {at}").as_bytes());
    let stream = (0..).flat_map(|at| block(at).as_ref().to_vec());
    bytes.iter().zip(stream).map(|(a, b)| a ^ b).collect()
}
