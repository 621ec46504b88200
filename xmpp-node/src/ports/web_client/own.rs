//! Our own scripts and style, which are compiled into the node.
//!
//! Each request costs a connection. So the page names the files in a folder that changes with their
//! content, and browsers keep them.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::LazyLock;

use hyper::{Response, StatusCode, header};
use maud::{Html, html};

use crate::ports::page;

macro_rules! files {
    ($($name:literal,)*) => { &[$(($name, include_str!($name))),*] };
}

const SCRIPTS: &[(&str, &str)] = files![
    "actions.js",
    "archive.js",
    "attention.js",
    "background.js",
    "bookmarks.js",
    "clock.js",
    "composer.js",
    "contacts.js",
    "delivery.js",
    "drafts.js",
    "files.js",
    "first-unread.js",
    "formatting.js",
    "history.js",
    "incoming.js",
    "internals.js",
    "keys.js",
    "link.js",
    "login.js",
    "markers.js",
    "menus.js",
    "names.js",
    "notes.js",
    "openid.js",
    "outbox.js",
    "outgoing.js",
    "page.js",
    "pending.js",
    "people.js",
    "resumption.js",
    "room-dialogs.js",
    "room-service.js",
    "rooms.js",
    "search.js",
    "session.js",
    "start.js",
    "storage.js",
    "timeline.js",
    "tokens.js",
    "ui.js",
    "unread.js",
    "versions.js",
    "welcome.js",
    "words.js",
    "xmpp.js",
];
const STYLE: &str = include_str!("style.css");

static FOLDER: LazyLock<String> = LazyLock::new(|| {
    let mut hasher = DefaultHasher::new();
    (SCRIPTS, STYLE).hash(&mut hasher);
    format!("own-{:x}", hasher.finish())
});

/// The elements that load the files.
pub(super) fn head() -> Html {
    let folder = FOLDER.as_str();
    html! {
        link rel="stylesheet" href={ (folder) "/style.css" };
        script type="module" src={ (folder) "/start.js" } {}
        @for (name, _) in SCRIPTS {
            link rel="modulepreload" href={ (folder) "/" (name) };
        }
    }
}

/// The file at a path below that of the client, if it is one of ours.
pub(super) fn file(path: &str) -> Option<Response<String>> {
    let (folder, name) = path.rsplit_once('/')?;
    if !folder.is_empty() && !folder.starts_with("/own-") {
        return None;
    }

    let (kind, text) = match name {
        "style.css" => (page::STYLE, STYLE),
        _ => (page::SCRIPT, SCRIPTS.iter().find(|it| it.0 == name)?.1),
    };
    let mut response = page::respond(StatusCode::OK, kind, text.to_owned());

    // During an upgrade, the page can come from a member with other files.
    if folder.strip_prefix('/') == Some(FOLDER.as_str()) {
        page::set(&mut response, header::CACHE_CONTROL, page::FOREVER);
    }
    Some(response)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_imported_module_is_served() {
        for (_, text) in SCRIPTS {
            for rest in text.split(" from \".").skip(1) {
                let path = rest.split('"').next().expect("a path");
                assert!(file(path).is_some(), "add {path} to SCRIPTS");
            }
        }
    }

    #[test]
    fn browsers_keep_only_the_version_that_they_asked_for() {
        for (folder, caching) in [(FOLDER.as_str(), page::FOREVER), ("own-0", "no-store")] {
            let response = file(&format!("/{folder}/start.js")).expect("served");
            assert_eq!(response.headers()[header::CACHE_CONTROL], caching);
        }
        assert!(file("/14.0.0/start.js").is_none());
    }
}
