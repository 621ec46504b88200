//! The settings of the web page's form, in one file that is replaced atomically.
//!
//! Bounds: 64 KiB.

use std::io::{self, ErrorKind};
use std::path::Path;

use anyhow::Context as _;
use serde::{Deserialize, Serialize};
use xmpp_files::bounded;
use xmpp_files::private::write_private;

/// The settings. Unset ones are empty. The type has no `Debug`, since it contains the secret.
#[derive(Clone, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct SavedSettings {
    pub(crate) name: String,
    pub(crate) domain: String,
    pub(crate) server: String,
    pub(crate) secret: String,
}

impl SavedSettings {
    /// Reads the settings in a directory; all are empty without a file.
    pub(crate) fn read(dir: &Path) -> anyhow::Result<Self> {
        let path = dir.join(FILE);
        let shown = path.display();
        let text = match bounded::read(&path, MAX_BYTES).map_err(io::Error::from) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Self::default()),
            read => read.with_context(|| shown.to_string())?,
        };
        // Only the place is told, since the parser's message may quote a secret.
        serde_json::from_slice(&text).map_err(|error| {
            let line = error.line();
            let column = error.column();
            if error.to_string().starts_with("unknown field") {
                return anyhow::anyhow!(
                    "{shown} was written by a newer release: use that release to read it"
                );
            }
            anyhow::anyhow!("{shown} is damaged at line {line}, column {column}")
        })
    }

    pub(crate) fn write(&self, dir: &Path) -> io::Result<()> {
        std::fs::create_dir_all(dir)?;
        let text = serde_json::to_string_pretty(self)? + "\n";
        write_private(&dir.join(FILE), text.as_bytes())
    }
}

const FILE: &str = "settings.json";
const MAX_BYTES: u64 = 64 << 10;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_damaged_is_named_and_not_quoted() {
        let dir = tempfile::tempdir().expect("a directory");
        assert!(SavedSettings::read(dir.path()).expect("nothing yet") == SavedSettings::default());
        let damaged = "is damaged at line 1";
        let newer = "was written by a newer release";
        for (text, fault) in [
            (r#"{"secret": s3cr3t}"#, damaged),
            (r#"{"s3cr3t": ""}"#, newer),
            (r#"{"secret": ["s3cr3t"]}"#, damaged),
        ] {
            std::fs::write(dir.path().join(FILE), text).expect("written");
            let Err(error) = SavedSettings::read(dir.path()) else {
                panic!("{text} was read");
            };
            let said = format!("{error:#}");
            assert!(said.contains(&format!("settings.json {fault}")), "{said}");
            assert!(!said.contains("s3cr3t"), "{said}");
        }
    }
}
