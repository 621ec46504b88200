//! Reads the configuration file as TOML, and names the line and the key of a fault.

use std::path::Path;

use xmpp_node_api::config::{Config, Fault};

/// A configuration is some hundred lines; more is another kind of file.
const MAX_FILE_BYTES: u64 = 1 << 20;

pub(super) fn read_text(path: &Path) -> Result<String, Fault> {
    let fault = |reason: String| Fault::new("(file)", reason);
    let size = std::fs::metadata(path)
        .map_err(|e| fault(format!("cannot be read: {e}")))?
        .len();
    if size > MAX_FILE_BYTES {
        return Err(fault(format!("is larger than {MAX_FILE_BYTES} bytes")));
    }
    let bytes = std::fs::read(path).map_err(|e| fault(format!("cannot be read: {e}")))?;
    let text = xmpp_files::text::decode(&bytes).map_err(|e| fault(e.to_string()))?;
    Ok(text.to_string())
}

pub(super) fn parse(text: &str) -> Result<Config, Fault> {
    let is_pasted = |line: &str| xmpp_files::pem::has_key(line.split('#').next().unwrap_or(line));
    if let Some(before) = text.lines().position(is_pasted) {
        let reason = "has a private key: put it into a file, and write the name of that file here";
        return Err(Fault::new(
            "(file)",
            format!("line {}: {reason}", before + 1),
        ));
    }
    toml::from_str(text).map_err(|error| {
        let at = error.span().map_or(0, |span| span.start.min(text.len()));
        let line = text.get(..at).unwrap_or_default().matches('\n').count() + 1;
        let mut reason = error.message().replace('\n', ", ");
        if reason.starts_with("unknown field") || reason.starts_with("unknown variant") {
            reason.push_str("; if a newer release wrote it, start that one");
        }
        Fault::new(key_at(text, line), format!("line {line}: {reason}"))
    })
}

/// Whether the file has this key, which [`Config`] cannot tell from its default.
pub(super) fn sets(text: &str, section: &str, key: &str) -> bool {
    let table: toml::Table = toml::from_str(text).unwrap_or_default();
    table.get(section).and_then(|keys| keys.get(key)).is_some()
}

/// The key in a line of TOML, with its section.
fn key_at(text: &str, line: usize) -> String {
    let upto = || text.lines().take(line);
    let header = |line: &str| {
        Some(
            line.trim()
                .strip_prefix('[')?
                .split_once(']')?
                .0
                .trim()
                .to_owned(),
        )
    };
    let section = upto().filter_map(header).last();
    let last = upto().last().unwrap_or_default();
    let key = last
        .split_once('=')
        .map(|(key, _)| key.trim().to_owned())
        .filter(|key| !key.is_empty());
    match (section, key) {
        (Some(section), Some(key)) => format!("{section}.{key}"),
        (Some(one), None) | (None, Some(one)) => one,
        (None, None) => "(file)".to_owned(),
    }
}
