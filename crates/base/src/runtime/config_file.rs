//! Reads the configuration file as TOML, and names the line and the key of a fault.

use std::collections::BTreeSet;
use std::fmt;
use std::path::{Path, PathBuf};

use xmpp_files::bounded;
use xmpp_node_api::admin::Reloaded;
use xmpp_node_api::config::{Config, File, ValidationError};

const NEWER: &str = "; if the file is from a newer release, run that release";

/// Reads only the configuration file, without checking its values.
///
/// # Errors
/// [`SettingsError`] with the first fault.
pub fn read(path: &Path) -> Result<Config, SettingsError> {
    read_text(path)
        .and_then(|text| parse(&text))
        .map_err(|fault| SettingsError {
            file: path.to_owned(),
            faults: vec![fault],
        })
}

/// The configuration file has faults.
#[derive(Debug)]
pub struct SettingsError {
    /// The configuration file.
    pub file: PathBuf,
    /// Everything wrong with it, at least one.
    pub faults: Vec<ValidationError>,
}

impl SettingsError {
    /// Whether every fault passes by itself, or as soon as the host's clock is right.
    pub fn is_transient(&self) -> bool {
        self.faults.iter().all(|fault| fault.is_transient)
    }
}

impl fmt::Display for SettingsError {
    /// One line a fault: file, key, reason.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut separator = "";
        for fault in &self.faults {
            write!(f, "{separator}{}: {fault}", self.file.display())?;
            separator = "\n";
        }
        Ok(())
    }
}

impl std::error::Error for SettingsError {}

/// Reads and decodes the file.
pub fn read_text(path: &Path) -> Result<String, ValidationError> {
    let invalid = |reason: String| ValidationError::new("(file)", reason);
    let bytes = bounded::read(path, bounded::MAX_BYTES).map_err(|it| invalid(it.to_string()))?;
    let text = xmpp_files::text::decode(&bytes).map_err(|e| invalid(e.to_string()))?;
    Ok(text.to_string())
}

/// Parses the text of the file into a [`Config`].
pub fn parse(text: &str) -> Result<Config, ValidationError> {
    parse_file(text).map(|file| file.config)
}

/// Parses the text of the file. An error names the key and its line.
pub fn parse_file(text: &str) -> Result<File, ValidationError> {
    deserialize(text).map_err(|(ParseError::Unknown(error) | ParseError::Invalid(error))| error)
}

enum ParseError {
    /// A key or value that a newer release may know.
    Unknown(ValidationError),
    Invalid(ValidationError),
}

fn deserialize(text: &str) -> Result<File, ParseError> {
    let is_pasted = |line: &str| xmpp_files::pem::has_key(line.split('#').next().unwrap_or(line));
    if let Some(before) = text.lines().position(is_pasted) {
        let reason =
            "contains a private key: save the key in a file, and specify the file name instead";
        return Err(ParseError::Invalid(ValidationError::new(
            "(file)",
            format!("line {}: {reason}", before + 1),
        )));
    }

    toml::from_str(text).map_err(|error| {
        let at = error.span().map_or(0, |span| span.start.min(text.len()));
        let line = text.get(..at).unwrap_or_default().matches('\n').count() + 1;
        let reason = error.message().replace('\n', ", ");
        let invalid = |advice| {
            ValidationError::new(key_at(text, line), format!("line {line}: {reason}{advice}"))
        };

        // Serde reports the kind of an error only as text.
        if reason.starts_with("unknown field") || reason.starts_with("unknown variant") {
            ParseError::Unknown(invalid(NEWER))
        } else {
            ParseError::Invalid(invalid(""))
        }
    })
}

/// Whether the file has this key, which [`Config`] cannot tell from its default.
pub fn sets(text: &str, section: &str, key: &str) -> bool {
    let table: toml::Table = toml::from_str(text).unwrap_or_default();
    table.get(section).and_then(|keys| keys.get(key)).is_some()
}

/// The keys whose values differ between two files, or the faults of the new one. An unknown key is
/// only a warning: an upgrade writes the file for the newer release while the older one runs.
pub fn changed_keys(old: &str, new: &str) -> Result<Reloaded, Vec<ValidationError>> {
    let table = |text: &str| {
        toml::from_str::<toml::Table>(text)
            .map(toml::Value::Table)
            .ok()
    };
    let unknown = match deserialize(new).map(|file| file.validation_errors()) {
        Ok(errors) if errors.is_empty() => None,
        Ok(errors) => return Err(errors),
        Err(ParseError::Unknown(error)) => Some(error.to_string()),
        Err(ParseError::Invalid(error)) => return Err(vec![error]),
    };
    Ok(Reloaded {
        need_restart: differences("", table(old).as_ref(), table(new).as_ref()),
        unknown,
        overridden: Vec::new(),
    })
}

fn differences(key: &str, old: Option<&toml::Value>, new: Option<&toml::Value>) -> Vec<String> {
    if old == new {
        return Vec::new();
    }
    let tables = [old, new].into_iter().filter_map(|it| it?.as_table());
    let names: BTreeSet<&String> = tables.flat_map(toml::Table::keys).collect();
    if names.is_empty() {
        return vec![key.to_owned()];
    }
    let inner = |name: &String| {
        let path = format!("{key}.{name}");
        let [old, new] = [old, new].map(|it| it.and_then(|it| it.get(name)));
        differences(path.trim_start_matches('.'), old, new)
    };
    names.into_iter().flat_map(inner).collect()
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn added_removed_and_changed_keys_are_named_and_nothing_else() {
        let old = "[clients]\nplain = true\nusers = 5\n[limits]\nmax_depth = 9\n";
        let new = "# ours\n[clients]\nusers = 6\n[clients.token]\nkey = 'k'\n[limits]\nmax_depth=9\n[[relay]]\nhost = 'h'\n";
        let keys = [
            "clients.plain",
            "clients.token.key",
            "clients.users",
            "relay",
        ];
        let table = |text: &str| text.parse::<toml::Table>().map(toml::Value::Table).ok();
        assert_eq!(
            differences("", table(old).as_ref(), table(new).as_ref()),
            keys
        );
        assert!(changed_keys(old, "[clients").is_err());
    }
}
