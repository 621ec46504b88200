//! Names as most apps and servers prepare them: by nodeprep and resourceprep (RFC 6122), which RFC
//! 7622 has replaced.
//!
//! The two profiles disagree on a few characters. For example, nodeprep maps `weiß` to `weiss`, so
//! such an app can neither log in as `weiß` nor write to that user. Nodeprep is fixed to
//! Unicode 3.2, so `apply` may depend on it.

use std::borrow::Cow;

use stringprep::tables::unassigned_code_point;

use super::{BareJid, MAX_PART_BYTES};

/// The localpart that an app with nodeprep sends in place of a normalised one. `None` if such an
/// app may reject the name, for example because its script is newer than Unicode 3.2.
#[must_use]
pub fn nodeprep(local: &str) -> Option<Cow<'_, str>> {
    if local.is_ascii() {
        return Some(Cow::Borrowed(local));
    }
    stringprep::nodeprep(local).ok()
}

/// The other localpart that nodeprep makes of a normalised one, if it changes it.
#[must_use]
pub fn changed_by_nodeprep(local: &str) -> Option<String> {
    let changed = nodeprep(local).filter(|it| it != local);
    changed.map(Cow::into_owned)
}

/// A test for the other bare JIDs that are the same user to a server with nodeprep. `None` if there
/// are none, as for most names.
pub fn other_spellings(user: BareJid<'_>) -> Option<impl Fn(&str) -> bool> {
    let name = nodeprep(user.local())?;
    // Of the characters that RFC 7622 keeps, only `ß` becomes ASCII.
    let has_others = !name.is_ascii() || name.contains("ss");

    has_others.then_some(move |other: &str| {
        let Some((local, domain)) = other.split_once('@') else {
            return false;
        };
        domain == user.domain() && local != user.local() && nodeprep(local).as_ref() == Some(&name)
    })
}

/// The nick that all servers with resourceprep read unchanged, and that is closest to a normalised
/// one: characters newer than Unicode 3.2 are left out. `None` if there is none, for example
/// because the nick mixes directions of writing.
pub fn resourceprep(nick: &str) -> Option<Cow<'_, str>> {
    if nick.is_ascii() {
        return Some(Cow::Borrowed(nick));
    }

    let older = nick.replace(unassigned_code_point, "");
    let older = if older == nick {
        nick
    } else {
        older.trim_matches(' ')
    };
    let prepared = stringprep::resourceprep(older).ok()?;
    let fits = (1..=MAX_PART_BYTES).contains(&prepared.len());
    fits.then(|| Cow::Owned(prepared.into_owned()))
}
