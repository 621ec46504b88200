//! `docs/reference/configuration.md` is generated from the doc comments of the types in
//! `xmpp-node-api`. The tests compare the defaults and ranges in these comments with the code.
//! `XMPP_WRITE_DOCUMENTS=1` writes the page.

use std::fmt::Write as _;

use anyhow::{Context as _, Result, ensure};
use xmpp_node_api::config::{Bounds, Config, Federation, bounds};

use super::{blocks, read, root};

const FILE: &str = "docs/reference/configuration.md";

/// Section, type and source file, in the order of `Config`.
const SECTIONS: [(&str, &str, &str); 15] = [
    ("node", "Node", "config.rs"),
    ("xmpp", "Xmpp", "config.rs"),
    ("component", "Component", "config.rs"),
    ("clients", "Clients", "config.rs"),
    ("clients.token", "Token", "config/browsers.rs"),
    ("federation", "Federation", "config/federation.rs"),
    ("peer", "Peer", "config.rs"),
    ("admin", "Admin", "config.rs"),
    ("metrics", "Metrics", "config.rs"),
    ("web", "Web", "config.rs"),
    ("cluster", "Cluster", "config.rs"),
    ("store", "Store", "config/store.rs"),
    ("limits", "Limits", "config/limits.rs"),
    ("timing", "Timing", "config/timing.rs"),
    ("relay", "Relay", "config/browsers.rs"),
];

#[test]
fn the_generated_page_of_the_configuration_is_up_to_date() -> Result<()> {
    let page = page()?;
    if std::env::var_os("XMPP_WRITE_DOCUMENTS").is_some() {
        std::fs::write(root().join(FILE), &page)?;
    }
    let found = read(FILE).unwrap_or_default();
    ensure!(found == page, "{FILE} is out of date: `make fix` writes it");
    Ok(())
}

#[test]
fn the_words_about_limits_and_timing_name_the_defaults_and_bounds_that_the_code_has() -> Result<()>
{
    for bound in bounds() {
        let field = find(&bound.key)?;
        check(&bound, &field)
            .with_context(|| format!("documentation of {}: {}", bound.key, field.words))?;
    }
    Ok(())
}

fn check(bound: &Bounds, field: &Field) -> Result<()> {
    ensure!(
        plain(&field.default) == bound.default,
        "default is {}",
        bound.default
    );
    let (min, max) = field
        .bounds
        .split_once(" to ")
        .context("bounds: least to most")?;
    let min = min.split(" (").next().unwrap_or_default();
    ensure!(plain(min) == bound.min, "least is {}", bound.min);
    // The comment may name a rule between two keys in place of the largest number.
    let max = max.split([',', '(']).next().unwrap_or_default().trim();
    ensure!(
        max.starts_with('`') || plain(max) == bound.max,
        "most is {}",
        bound.max
    );
    Ok(())
}

#[test]
fn the_configuration_of_one_node_is_complete() -> Result<()> {
    let config: Config =
        toml::from_str(&blocks(&read("docs/getting-started/one-node.md")?, "toml").concat())?;
    ensure!(
        config.validation_errors().is_empty(),
        "{:?}",
        config.validation_errors()
    );
    Ok(())
}

#[test]
fn the_page_has_every_key_and_no_other() -> Result<()> {
    let text = blocks(&read(FILE)?, "toml").concat();
    let config: Config = toml::from_str(&text).context("the example")?;
    ensure!(
        config.validation_errors().is_empty(),
        "the example: {:?}",
        config.validation_errors()
    );
    let mut full = config;
    full.xmpp.also_at = vec!["192.0.2.2".parse()?];
    full.xmpp.floating_addresses = vec!["192.0.2.100".parse()?];
    full.component.plain_listen = Some("127.0.0.1:5275".parse()?);
    full.component.trusted_proxies = vec!["::1".parse().map_err(anyhow::Error::msg)?];
    full.component.chain = Some("chain.pem".into());
    full.component.client_ca = Some("ca.pem".into());
    full.clients = Some(xmpp_node_api::config::Clients {
        client_ca: Some("ca.pem".into()),
        websocket_listen: Some("[::]:5443".parse()?),
        http_listen: Some("[::]:5280".parse()?),
        trusted_proxies: full.component.trusted_proxies.clone(),
        proxy_protocol: vec![xmpp_node_api::config::Listener::Http],
        anonymous: true,
        anonymous_users: 10,
        anonymous_per_address: Some(5),
        websocket_origins: vec!["https://a.test".to_owned()],
        token: Some(toml::from_str(
            "key = 'k'\njwks = 'j'\naudience = 'a'\nissuer = 'i'\njwks_url = 'u'\nkey_server = 's'\n\
             algorithm = 'HS256'\nissuers = ['i']\naudiences = ['a']\nroom_optional = true\n\
             show_claims = true",
        )?),
        stanzas_per_second: Some(100),
        bytes_per_second: Some(65_536),
        idle_timeout: Some(std::time::Duration::from_secs(60)),
        keepalive: Some(std::time::Duration::from_secs(60)),
        detach_timeout: Some(std::time::Duration::from_secs(60)),
        detach_timeout_max: Some(std::time::Duration::from_secs(60)),
        ..Default::default()
    });
    full.peer.trust = Some("trust.pem".into());
    full.peer.trust_names = vec!["xmpp2.example.test".to_owned()];
    full.admin.socket = Some("admin.sock".into());
    full.web.certificate = Some("web.crt".into());
    full.web.key = Some("web.key".into());
    full.web.passwords = Some("passwords".into());
    full.store.dir = Some("store".into());
    full.cluster.id = Some("c".to_owned());
    full.limits.connections_per_address = 1000;
    full.limits.unauthenticated_per_address = 256;
    full.timing.raise_level_after = std::time::Duration::from_secs(60);
    full.cluster.seeds = vec!["xmpp2:7222".parse()?];
    full.cluster.sealing_key = Some("key".into());
    full.cluster.ca_dir = Some(".".into());
    full.relays = vec![toml::from_str(
        "type = 'turn'\nhost = 'a.test'\nport = 1\ntransport = 'tcp'\nsecret = 's'",
    )?];
    let value = toml::Table::try_from(&full)?;
    let mut keys = Vec::new();
    for (section, entries) in &value {
        // There can be several sections of a name.
        let first = entries.as_array().and_then(|all| all.first());
        let entries = first.unwrap_or(entries).as_table();
        for (key, value) in entries.context("only sections")? {
            match value.as_table() {
                Some(inner) => {
                    keys.extend(inner.keys().map(|inner| format!("{section}.{key}.{inner}")));
                }
                None => keys.push(format!("{section}.{key}")),
            }
        }
    }
    // This section is no part of `Config`, and is only read. The error for an unknown key lists the
    // others.
    let error = toml::from_str::<Federation>("x = 1")
        .err()
        .context("x is no key")?;
    let known = error.message().split('`').skip(3).step_by(2);
    keys.extend(known.map(|key| format!("federation.{key}")));
    let mut documented = Vec::new();
    for (section, _, _) in SECTIONS {
        let fields = fields(section)?;
        documented.extend(
            fields
                .into_iter()
                .map(|field| format!("{section}.{}", field.key)),
        );
    }
    documented.retain(|key| !SECTIONS.iter().any(|(section, _, _)| section == key));
    keys.sort_unstable();
    documented.sort_unstable();
    ensure!(keys == documented, "{keys:?}\n{documented:?}");
    Ok(())
}

/// The whole page.
fn page() -> Result<String> {
    let source = read("crates/api/src/config.rs")?;
    let header = source.lines().map_while(|line| line.strip_prefix("//!"));
    let header: String = header.map(|line| format!("{}\n", line.trim())).collect();
    let example = blocks(&header, "toml").concat();
    let mut page = format!(
        "<!-- Generated from crates/api/src/config by `make fix`. -->\n# Configuration of a node\n\n\
         `xmpp-node --config FILE` reads one TOML file; `--check` validates it and the files it refers to, then exits. Unknown keys, values\n\
         out of range and invalid certificates are rejected at startup; each error gives the file, key and reason. A minimal file:\n\n\
         ```toml\n{example}```\n\n\
         Relative paths are relative to the directory of the file. Durations are strings such as `\"150ms\"`, `\"30s\"`, `\"10m\"`; sizes\n\
         are bytes. The file contains no secrets: private keys are in separate files, and the secrets of bridges are in the replicated state.\n\
         Use the same limits and timing on all nodes. Each node applies its own values, except for `timing.detach_timeout`, which comes from the leader.\n\
         Three limits are cluster-wide: `session_queue_stanzas`, `session_queue_bytes` and `state_bytes` are part of the replicated state\n\
         after `initialize`. Later changes in the file have no effect; a node reports differing values at startup.\n"
    );
    for (section, _, _) in SECTIONS {
        let header = match section {
            // There can be several.
            "relay" => "[[relay]]".to_owned(),
            _ => format!("[{section}]"),
        };
        write!(
            page,
            "\n## `{header}`\n\n| Key | Default | Allowed values | Description |\n|---|---|---|---|\n"
        )?;
        for field in fields(section)? {
            let default = match field.default.as_str() {
                "" => "required",
                default => default,
            };
            let (key, bounds, words) = (&field.key, &field.bounds, &field.words);
            writeln!(page, "| `{key}` | {default} | {bounds} | {words} |")?;
        }
    }
    Ok(page)
}

/// The documentation of one key.
struct Field {
    key: String,
    default: String,
    bounds: String,
    words: String,
}

impl Field {
    /// Extracts a sentence `Default A; B.` or `Default A: B.` or `No default.` from the
    /// documentation.
    fn new(key: &str, text: &str) -> Self {
        let (mut default, mut bounds, mut words) = (String::new(), String::new(), Vec::new());
        for sentence in sentences(text) {
            let Some(rest) = sentence.strip_prefix("Default ") else {
                if sentence != "No default." {
                    words.push(sentence);
                }
                continue;
            };
            let rest = rest.trim_end_matches('.');
            let end = rest.find("; ").or_else(|| rest.find(": "));
            let (value, after) = end.map_or((rest, ""), |end| (&rest[..end], &rest[end + 2..]));
            default = value.to_owned();
            match rest[value.len()..].starts_with(':') {
                true => words.push(
                    format!("If unset, {after}.").replace("If unset, it ", "If unset, the node "),
                ),
                false => bounds = after.to_owned(),
            }
        }
        let words = words.join(" ");
        Self {
            key: key.to_owned(),
            default,
            bounds,
            words,
        }
    }
}

fn find(key: &str) -> Result<Field> {
    let (section, name) = key.rsplit_once('.').context("a section and a key")?;
    let mut all = fields(section)?.into_iter();
    all.find(|field| field.key == name)
        .with_context(|| format!("{key} is not documented"))
}

/// The public fields of a section's type, with their documentation.
fn fields(section: &str) -> Result<Vec<Field>> {
    let known = SECTIONS.iter().find(|(name, _, _)| *name == section);
    let (_, kind, file) = known.context("an unknown section")?;
    let source = read(&format!("crates/api/src/{file}"))?;
    let lines = source.lines().map(str::trim);
    let body = lines.skip_while(|line| *line != format!("pub struct {kind} {{"));
    let (mut fields, mut text, mut renamed) = (Vec::new(), Vec::new(), None);
    for line in body.take_while(|line| *line != "}") {
        if let Some(words) = line.strip_prefix("///") {
            text.push(words.trim());
        } else if let Some((_, name)) = line.split_once("rename = \"") {
            renamed = name.split('"').next();
        } else if let Some((key, _)) = line
            .strip_prefix("pub ")
            .and_then(|line| line.split_once(": "))
        {
            let key = renamed.take().unwrap_or(key);
            fields.push(Field::new(key, &text.join(" ")));
            text.clear();
        }
    }
    ensure!(!fields.is_empty(), "{kind} is not in {file}");
    Ok(fields)
}

/// Splits text after full stops that are followed by a blank and a capital letter or a symbol.
fn sentences(text: &str) -> Vec<String> {
    let mut sentences = vec![String::new()];
    for piece in text.split_inclusive(". ") {
        let starts = piece.starts_with(|c: char| !c.is_lowercase());
        if starts && sentences.last().is_some_and(|last| last.ends_with(". ")) {
            sentences.push(String::new());
        }
        if let Some(last) = sentences.last_mut() {
            last.push_str(piece);
        }
    }
    sentences
        .into_iter()
        .map(|sentence| sentence.trim().to_owned())
        .collect()
}

/// `262 144` as the code writes it.
fn plain(text: &str) -> String {
    text.chars().filter(|c| *c != ' ').collect()
}
