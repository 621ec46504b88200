//! Judges the name of a new user. The results depend on the version of Unicode, so they must not
//! decide `apply`.

use xmpp_core::jid::{BareJid, Jid};
use xmpp_core::router::Router;
use xmpp_core::stream::client::registration::Character;

/// Another user of the domain, `except` one, whose name has the same skeleton (UTS 39, 4).
///
/// Names are sorted, so it skips all that share a beginning which looks different. The work grows
/// with the alphabet and the length of the name, not with the number of users.
pub(crate) fn look_alike(router: &Router, user: BareJid<'_>, except: Option<&Jid>) -> Option<Jid> {
    let domain = user.domain();
    let wanted: String = user.local().chars().map(skeleton).collect();

    let mut after = format!("@{domain}");
    loop {
        let next = router.users_after(&after).next();
        let (other, _) = next.filter(|(it, _)| it.domain() == domain)?;

        let mut seen = String::new();
        let difference = other.local().char_indices().find(|(_, it)| {
            seen += &skeleton(*it);
            !wanted.starts_with(&seen)
        });
        let is_other = other != user && except.and_then(Jid::entity) != Some(other);
        after = match difference {
            Some((at, it)) => format!("{}{it}{}@{domain}", &other.local()[..at], char::MAX),
            None if seen == wanted && is_other => return Some(other.to_jid()),
            None => other.to_string(),
        };
    }
}

/// The first character of an invalid name that no name can have.
pub(crate) fn forbidden_character(name: &str) -> Option<Character> {
    // Some characters are valid only after a letter, and others only without a Latin one.
    let is_allowed = |it: &char| {
        let names = [it.to_string(), format!("a{it}")];
        names.iter().any(|name| Jid::localpart(name).is_ok())
    };
    name.chars().find(|it| !is_allowed(it)).map(Character)
}

/// Names have no capitals, but the skeleton of `0` is `O`.
fn skeleton(character: char) -> String {
    let text = character.to_string();
    let skeleton = unicode_security::skeleton(&text);
    skeleton.flat_map(char::to_lowercase).collect()
}
