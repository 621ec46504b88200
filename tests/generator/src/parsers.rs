//! Targets for the parsers of BOSH and of imports. The bytes select a text of
//! `grammar/formats.txt`, and how it is damaged.

use std::sync::LazyLock;

use xmpp_core::framer::Limits;
use xmpp_core::router::Level;
use xmpp_core::stream::bosh::{self, Head};

use crate::choices::Choices;
use crate::grammar::Grammar;
use crate::world::World;
use crate::{transfer, transports};

static FORMATS: LazyLock<Grammar> = LazyLock::new(|| {
    let text = concat!(
        include_str!("../grammar/formats.txt"),
        include_str!("../grammar/values.txt")
    );
    Grammar::new(text)
});

/// The body of a BOSH request. Returns whether it was accepted, as all targets here do.
pub fn bosh(data: &[u8]) -> bool {
    let body = damaged("bosh", &mut Choices::new(data));
    let Ok(head) = Head::parse(&body) else {
        return false;
    };
    let payload = head.request(&body).payload;
    if let Err(creation) = &head.session {
        transports::check_document(&bosh::created("sid", creation, b""));
    }
    transports::check_document(&bosh::response(payload.as_bytes()));
    if transports::read(&payload, Limits::default()).is_ok() {
        transports::check(payload.trim());
    }
    true
}

/// A document of XEP-0227.
pub fn xep0227(data: &[u8]) -> bool {
    import("xep", "", &mut Choices::new(data))
}

/// A file of Lua tables in Prosody's data folder.
pub fn lua(data: &[u8]) -> bool {
    let choices = &mut Choices::new(data);
    let file = FORMATS.generate("lua_file", choices);
    let (rule, path) = file.split_once(' ').expect("a rule and a path");
    import(rule, path, choices)
}

/// A dump of Mnesia, which consists of Erlang terms.
pub fn mnesia(data: &[u8]) -> bool {
    import("mnesia", "", &mut Choices::new(data))
}

/// A dump of PostgreSQL or MySQL, with XML and Erlang terms in its columns.
pub fn sql(data: &[u8]) -> bool {
    import("sql", "", &mut Choices::new(data))
}

/// Imports a file, or a folder with the file at `path`. All that a cluster takes of it must be
/// deliverable and exportable.
fn import(rule: &str, path: &str, choices: &mut Choices<'_>) -> bool {
    let folder = tempfile::tempdir().expect("a folder");
    let write = |path: &str, content: &[u8]| {
        let file = folder.path().join(path);
        std::fs::create_dir_all(file.parent().expect("a parent"))
            .and_then(|()| std::fs::write(&file, content))
            .expect("the file is written");
        file
    };
    let source = if path.is_empty() {
        write("source", &damaged(rule, choices))
    } else {
        write("a%2etest/accounts/ann.dat", b"return {}");
        write(path, &damaged(rule, choices));
        folder.path().to_owned()
    };
    let Ok((records, _)) = transfer::read(&source) else {
        return false;
    };
    let mut world = World::new(Level::NEWEST, Limits::default());
    transfer::import(&mut world, records);
    transfer::document(transfer::exported(&world));
    transfer::read_back(&mut world);
    true
}

fn damaged(rule: &str, choices: &mut Choices<'_>) -> Vec<u8> {
    let mut bytes = FORMATS
        .generate(rule, choices)
        .replace('↵', "\n")
        .replace('⇥', "\t")
        .into_bytes();
    for _ in 0..*choices.pick(&[0, 1, 1, 2, 8]) {
        let start = choices.below(bytes.len());
        let end = bytes.len().min(start + choices.below(8));
        let new = match choices.below(4) {
            0 => Vec::new(),
            1 => (0..choices.below(16)).map(|_| choices.byte()).collect(),
            2 => bytes[start..end].repeat(*choices.pick(&[2, 500])),
            _ => FORMATS.generate("token", choices).into_bytes(),
        };
        bytes.splice(start..end, new);
    }
    bytes
}
