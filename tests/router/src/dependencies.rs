//! The dependencies between modules, read from their source.
//!
//! A module depends on another if it has a path into it, or calls a method that the other adds to
//! `Router` or `Effects`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use xmpp_core::modules::descriptions;

/// The modules that each module uses. A module may only use those in earlier rows, so there is no
/// cycle. To reach a module in a later row, use a hook.
const ALLOWED: &[(&str, &str)] = &[
    ("federation", ""),
    ("clock", ""),
    ("ping", ""),
    ("time", ""),
    ("extdisco", ""),
    ("contact_addresses", ""),
    ("web_accounts", ""),
    ("web_client", ""),
    ("acme", ""),
    ("shared_certificate", ""),
    ("operator_records", ""),
    ("sizing", ""),
    ("private_xml", ""),
    ("spam_reports", "clock"),
    ("reach", ""),
    ("blocking", ""),
    ("carbons", ""),
    ("shares", "federation"),
    ("store", "clock shares"),
    ("erasure", "clock store"),
    ("accounts", "erasure"),
    ("disco", "erasure federation"),
    ("version", "disco"),
    ("shared_roster", "accounts"),
    ("roster", "accounts blocking federation reach shared_roster"),
    ("presence", "blocking reach roster"),
    ("last_activity", "erasure presence roster"),
    ("caps", "presence roster"),
    ("remote_requests", "federation roster"),
    ("strangers", "blocking clock federation presence roster"),
    ("incarnation", "roster store"),
    ("offload", "store"),
    (
        "offline",
        "carbons incarnation offload presence store strangers",
    ),
    ("delivery", "carbons offline presence remote_requests"),
    (
        "muc",
        "blocking carbons clock disco erasure federation incarnation offload presence reach store",
    ),
    ("jitsi", "disco federation muc"),
    ("push", "accounts blocking federation muc presence reach"),
    ("sleep", "presence push roster"),
    (
        "remote_presence",
        "caps federation presence push reach remote_requests roster",
    ),
    (
        "archive",
        "clock erasure incarnation muc offload roster store",
    ),
    (
        "pep",
        "blocking caps clock disco erasure federation muc offload presence private_xml reach roster shared_roster store",
    ),
    (
        "pubsub",
        "blocking clock disco erasure federation muc offline pep presence reach shares store",
    ),
    (
        "events",
        "accounts archive blocking clock erasure jitsi muc push store",
    ),
    ("applications", "accounts events muc pep shared_roster"),
    ("groups", "accounts blocking muc pep reach shared_roster"),
    ("upload", "archive clock disco erasure shares store"),
    (
        "references",
        "archive clock erasure incarnation muc pep private_xml store upload",
    ),
    (
        "retraction",
        "archive incarnation muc offline references store upload",
    ),
    (
        "retention",
        "archive clock erasure incarnation muc offline references retraction store upload",
    ),
    (
        "abuse",
        "accounts archive carbons incarnation muc offline push references retraction store upload",
    ),
    (
        "self_service",
        "abuse accounts applications blocking disco erasure federation jitsi reach shared_roster store",
    ),
    ("password", "abuse accounts"),
    (
        "invitations",
        "abuse accounts blocking disco erasure groups incarnation muc pubsub roster self_service shared_roster upload",
    ),
    ("devices", "accounts carbons invitations push"),
    (
        "transfer",
        "accounts archive blocking groups muc offline pep pubsub roster shared_roster store",
    ),
    (
        "origins",
        "accounts archive blocking erasure incarnation muc pep pubsub roster shared_roster transfer",
    ),
    (
        "sending",
        "accounts applications archive erasure muc pubsub store",
    ),
    ("conversations", "archive incarnation muc pep store"),
    ("gateways", "pep roster sending"),
];

/// The files outside of `modules` that name modules. Any other could pass calls from one module to
/// another.
const KERNEL: &[(&str, &str)] = &[
    ("local_query", "store"),
    ("module", "store"),
    ("module/events", "archive blocking erasure muc store"),
    ("router/apply", "muc retraction"),
    ("router/dispatch", "clock store"),
    (
        "router/legacy",
        "blocking carbons muc presence private_xml roster",
    ),
    ("router/legacy/snapshot", "muc"),
    (
        "router/legacy/unchecked",
        "abuse erasure federation offline origins retraction store transfer",
    ),
    ("router/merged", "accounts jitsi muc store upload"),
    ("router/quota", "sizing"),
    ("router/recovery", "erasure references store"),
    ("router/routes", "federation"),
    ("router/routes/bounces", "offline"),
    ("router/routes/receiving", "federation push"),
    ("router/routes/senders", "push store"),
    ("router/routes/sending", "federation push"),
    ("router/routes/table", "federation"),
    ("router/routes/trimming", "federation"),
    ("router/routing", "push sleep"),
    ("router/sessions/binding", "abuse push sleep"),
    ("router/sessions/clients", "sleep"),
    ("router/shares", "federation shares"),
    ("router/shares/queues", "sleep"),
    (
        "router/shares/report",
        "groups invitations shares store upload",
    ),
    ("router/shares/tally", "federation"),
    ("router/users", "incarnation"),
    ("router/users/offline", "offline"),
];

type Graph = BTreeMap<String, BTreeSet<String>>;

#[test]
fn the_allowed_dependencies_have_no_cycle() {
    let mut earlier = BTreeSet::new();
    for (module, used) in ALLOWED {
        for used in used.split_whitespace() {
            assert!(earlier.contains(used), "{module} comes before {used}");
        }
        assert!(earlier.insert(*module), "{module} has two rows");
    }
    assert_eq!(earlier, descriptions().map(|it| it.name).collect());
}

#[test]
fn modules_have_exactly_the_allowed_dependencies() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../crates/core/src");
    let mut found = dependencies(&read_sources(&root, ""));
    for (owner, allowed) in ALLOWED.iter().chain(KERNEL) {
        let used = Vec::from_iter(found.remove(*owner).unwrap_or_default());
        assert_eq!(used.join(" "), *allowed, "the dependencies of {owner}");
    }
    assert_eq!(found, Graph::new(), "these files must name no module");
}

#[test]
fn each_way_to_name_a_module_is_found() {
    let finds_push = |text: &str| {
        let found = dependencies(&[
            Source::new("modules/muc/join", text),
            Source::new("modules/push", "impl Router { pub fn wake(&self) {} }"),
            Source::new("modules/ping", "pub(super) use super::push::notify;"),
            Source::new("modules/time", "use super::push::A; pub type B = A;"),
            Source::new("xml", "use crate::modules::push as p; pub use p::notify;"),
        ]);
        found.get("muc").is_some_and(|it| it.contains("push"))
    };
    for text in [
        "use crate::{ns, modules::{pep::{self, a}, push::{b as c}}};",
        "fn f() { super::super::push::notify::<u8>() }",
        "use super::{super::push};",
        "use crate::modules::{self as all};",
        "use super::super::*;",
        "use crate as root;",
        "mod inner { use super::super::super::push; }",
        "mod inner {} use self::super::super::push;",
        "fn f<'a>() { ('\"', \"\\\"//\", r#\"\"\"#, crate::modules::push::X) }",
        "fn f() { cx.wake() }",
        "use crate::modules::ping::notify;",
        "use crate::modules::time::B;",
        "use crate::xml::notify;",
    ] {
        assert!(finds_push(text), "{text}");
    }
    for text in [
        "use super::push;",
        "pub(in crate::modules) fn f() { list.push(1) }",
        "// crate::modules::push",
        "const A: &str = \"crate::modules::push\";",
    ] {
        assert!(!finds_push(text), "{text}");
    }
}

/// What a file names and defines.
#[derive(Default)]
struct Source {
    /// The module that it belongs to, or else its path.
    owner: String,
    /// The modules that it names.
    uses: BTreeSet<String>,
    /// The methods that the file adds to the kernel's types.
    methods: Vec<String>,
    /// Each name that it exports, with the module from which the item comes.
    exports: Vec<(String, String)>,
    tokens: Vec<String>,
}

impl Source {
    fn new(file: &str, text: &str) -> Self {
        let tokens = tokenize(text);
        let mut scope: Vec<&str> = file.split('/').filter(|it| *it != "lib").collect();
        let module = module_of(&scope);
        let mut source = Self {
            owner: module.unwrap_or(file).to_owned(),
            tokens: tokens.iter().map(|it| (*it).to_owned()).collect(),
            ..Self::default()
        };
        let mut imports: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        // The tokens before each open brace, and those of the current statement.
        let (mut blocks, mut head) = (Vec::<Vec<&str>>::new(), Vec::new());
        let mut rest = &tokens[..];
        while let [token, tail @ ..] = rest {
            let is_export =
                head.contains(&"pub") && matches!(head[..], [.., "use"] | [.., "type", _, "="]);
            let is_path = matches!(rest, ["crate" | "super" | "self", "::" | "as", ..])
                && !head.ends_with(&["(", "in"]);
            if is_path || is_export {
                let start = imports.get(token).unwrap_or(&scope).clone();
                for (path, name) in expand(&mut rest, start) {
                    // A glob or an alias of a parent gives access to all modules.
                    let is_parent = matches!(path[..], [] | ["*" | "modules"] | ["modules", "*"]);
                    let all = descriptions().map(|it| it.name);
                    for used in all.filter(|it| {
                        Some(*it) != module && (is_parent || module_of(&path) == Some(it))
                    }) {
                        source.uses.insert(used.to_owned());
                        if is_export {
                            let name = if let [.., alias, "="] = head[..] {
                                alias
                            } else {
                                name
                            };
                            assert_ne!(name, "*", "{file} re-exports all of {used}");
                            source.exports.push((name.to_owned(), used.to_owned()));
                        }
                    }
                    imports.insert(name, path);
                }
                head.push("path");
                continue;
            }
            match *token {
                "{" => {
                    if let [.., "mod", name] = head[..] {
                        scope.push(name);
                    }
                    blocks.push(std::mem::take(&mut head));
                }
                "}" => {
                    if let Some([.., "mod", _]) = blocks.pop().as_deref() {
                        scope.pop();
                    }
                    head.clear();
                }
                ";" => head.clear(),
                "fn" if module.is_some() && blocks.last().is_some_and(|it| extends_kernel(it)) => {
                    source.methods.push(tail[0].to_owned());
                }
                other => head.push(other),
            }
            rest = tail;
        }
        source
    }

    fn calls(&self, method: &str) -> bool {
        let mut triples = self.tokens.windows(3);
        triples.any(|it| {
            it[1] == method && it[0] == "." && it[2] == "(" || it == ["Router", "::", method]
        })
    }
}

fn extends_kernel(head: &[&str]) -> bool {
    head.contains(&"impl") && (head.contains(&"Router") || head.contains(&"Effects"))
}

fn module_of<'a>(path: &[&'a str]) -> Option<&'a str> {
    match path {
        ["modules", name, ..] => Some(name),
        _ => None,
    }
}

fn dependencies(sources: &[Source]) -> Graph {
    let mut graph = Graph::new();
    for source in sources {
        let mut uses = source.uses.clone();
        for other in sources {
            if other.methods.iter().any(|it| source.calls(it)) {
                uses.insert(other.owner.clone());
            }
            // A re-exported item counts for the module that defines it.
            for (name, origin) in &other.exports {
                let is_kernel = descriptions().all(|it| it.name != other.owner);
                if (is_kernel || source.uses.contains(&other.owner)) && source.tokens.contains(name)
                {
                    uses.insert(origin.clone());
                }
            }
        }
        for used in uses.into_iter().filter(|it| *it != source.owner) {
            graph.entry(source.owner.clone()).or_default().insert(used);
        }
    }
    graph
}

/// Consumes a path or a `use` tree. Returns each absolute path, with the name that it binds.
fn expand<'a>(rest: &mut &[&'a str], mut path: Vec<&'a str>) -> Vec<(Vec<&'a str>, &'a str)> {
    match *rest.split_off_first().expect("a path has an end") {
        "{" => {
            let mut all = Vec::new();
            while rest[0] != "}" {
                all.extend(expand(rest, path.clone()));
                *rest = rest.strip_prefix(&[","]).unwrap_or(rest);
            }
            *rest = &rest[1..];
            return all;
        }
        "crate" => path.clear(),
        "super" => path.truncate(path.len().saturating_sub(1)),
        "self" => {}
        name => path.push(name),
    }
    let name = match *rest {
        ["::", tail @ ..] => {
            *rest = tail;
            return expand(rest, path);
        }
        ["as", alias, tail @ ..] => {
            *rest = tail;
            *alias
        }
        _ => path.last().copied().unwrap_or_default(),
    };
    vec![(path, name)]
}

/// Splits Rust code into words, literals and punctuation, without line comments.
fn tokenize(mut text: &str) -> Vec<&str> {
    let mut tokens = Vec::new();
    while let Some(first) = text.chars().next() {
        let through = |from: usize, end: &str| {
            text[from..]
                .find(end)
                .map_or(text.len(), |at| from + at + end.len())
        };
        let length = match text.as_bytes() {
            [b'/', b'/', ..] => through(2, "\n"),
            [b'r', b'#', b'"', ..] => through(3, "\"#"),
            [b'\'', b'\\', ..] => through(3, "'"),
            [b'\'', _, b'\'', ..] => 3,
            [b':', b':', ..] => 2,
            [b'"', content @ ..] => {
                let mut at = 0;
                while content[at] != b'"' {
                    at += 1 + usize::from(content[at] == b'\\');
                }
                at + 2
            }
            _ => {
                let word = text.find(|it: char| !it.is_alphanumeric() && it != '_');
                word.unwrap_or(text.len()).max(first.len_utf8())
            }
        };
        if !first.is_whitespace() && !text.starts_with("//") {
            tokens.push(&text[..length]);
        }
        text = text[length..].trim_start();
    }
    tokens
}

/// All source files below a directory, except those of tests.
fn read_sources(directory: &Path, prefix: &str) -> Vec<Source> {
    let mut sources = Vec::new();
    for entry in directory.read_dir().expect("a directory") {
        let path = entry.expect("readable").path();
        let name = format!("{prefix}{}", path.file_stem().expect("a name").display());
        if name.ends_with("tests") || name == "router/testing" {
            continue;
        }
        if path.is_dir() {
            sources.extend(read_sources(&path, &format!("{name}/")));
        } else if path.extension().is_some_and(|it| it == "rs") {
            let text = std::fs::read_to_string(&path).expect("readable");
            sources.push(Source::new(&name, &text));
        }
    }
    sources
}
