//! Words the fixes of the node for somebody who is using the pages. A command that no page
//! replaces stays a command.

use maud::Html;
use xmpp_doctor::Platform;

use super::parts::sentence;

/// Options of `xmpp room set`, and what does the same on the pages.
const ROOM_ACTIONS: [(&str, &str); 5] = [
    (
        "--private",
        "select \"Members-only\" in the room's settings",
    ),
    (
        "--members-only=false",
        "clear \"Members-only\" in the room's settings",
    ),
    (
        "--persistent=false",
        "clear \"Persistent\" in the room's settings",
    ),
    (
        "--persistent",
        "select \"Persistent\" in the room's settings",
    ),
    (
        "--unaffiliate",
        "change the affiliation to \"None\" on the room's page",
    ),
];

/// The beginnings of commands, and the page that does their work.
const PAGES: [(&str, &[&str]); 9] = [
    ("the Invitations page", &["user invitation list"]),
    ("the Users page", &["user list"]),
    (
        "the user's page",
        &[
            "user show",
            "user rename",
            "user remove",
            "user enable",
            "user password",
            "user reset-password",
            "user lock-out",
        ],
    ),
    ("the Groups page", &["group"]),
    ("the Rooms page", &["room list", "room add"]),
    ("the room's page", &["room show", "room set", "room remove"]),
    ("the Domains page", &["domain list", "domain add"]),
    ("the Federation page", &["federation blocked"]),
    ("the Abuse page", &["abuse top", "abuse find-messages"]),
];

/// A fix as a sentence.
pub(super) fn advice(original: &str) -> Html {
    let mut fix = original.to_owned();
    for command in original.split('`').skip(1).step_by(2) {
        let begins = |start: &&str| command.starts_with(&format!("xmpp {start}"));
        let Some((page, _)) = PAGES.iter().find(|(_, starts)| starts.iter().any(begins)) else {
            continue;
        };

        let has = |option: &str| begins(&"room set") && command.split(' ').any(|it| it == option);
        let action = ROOM_ACTIONS.iter().find(|(option, _)| has(option));
        let action = action.map_or_else(|| format!("use {page}"), |(_, it)| (*it).to_owned());
        fix = fix
            .replace(&format!("run `{command}`"), &action)
            .replace(&format!("with `{command}`"), &format!("on {page}"))
            .replace(&format!("by `{command}`"), &format!("on {page}"))
            .replace(&format!("? `{command}`"), &format!("? T{}", &page[1..]))
            .replace(&format!("`{command}`"), page);
    }
    sentence(&Platform::current().runnable(&fix))
}
