//! A support bundle: one file with everything that a supporter needs to know of a node, without
//! secrets.
//!
//! The types keep secrets out: only values of a closed set of types ([`Tellable`]) can be added,
//! and none of these has a field for a secret. The only files that are read are those of [`facts`],
//! the certificates that the configuration names ([`certificates`]), and the end of the log
//! ([`log`](mod@log)). Files with keys, passwords or secrets are never opened. As a second line of
//! defence, text that looks like a secret is removed from the log and the metrics.
//!
//! Bounds: [`MAX_BYTES`] in total and [`MAX_PART`] for each file, before compression. The list of
//! contents names truncated files.

pub(crate) mod certificates;
pub(crate) mod facts;
pub(crate) mod log;

use std::io::{self, Write};

use serde::Serialize;
use xmpp_doctor::Finding;
use xmpp_doctor::archive::pack;
use xmpp_node_api::admin::{Bridge, BridgeLimits, FederationLinks, FederationState};
use xmpp_node_api::config::Config;
use xmpp_node_api::status::NodeStatus;

use self::certificates::CertificateFacts;
use self::facts::SystemFacts;

/// The most bytes of all files together.
pub(crate) const MAX_BYTES: usize = 16 << 20;
/// The most bytes of one file.
pub(crate) const MAX_PART: usize = 4 << 20;

/// The collected files.
#[derive(Debug, Default)]
pub(crate) struct Bundle {
    parts: Vec<Part>,
    missing: Vec<Missing>,
    bytes: usize,
}

/// A file of the bundle.
#[derive(Debug)]
struct Part {
    entry: Entry,
    content: Vec<u8>,
}

/// An entry of the list of contents.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Entry {
    /// Name.
    pub(crate) file: String,
    /// Origin of the content.
    pub(crate) source: String,
    /// The entry's size in bytes.
    pub(crate) bytes: usize,
    /// Whether the content was truncated.
    pub(crate) truncated: bool,
}

/// Something that could not be collected.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Missing {
    /// Name of the missing part.
    pub(crate) what: String,
    /// Why it is missing.
    pub(crate) why: String,
}

/// The list of contents.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Contents {
    /// Version of the program that wrote the bundle.
    pub(crate) version: &'static str,
    /// Time, as RFC 3339 has it.
    pub(crate) made: String,
    /// The files.
    pub(crate) files: Vec<Entry>,
    /// The missing parts.
    pub(crate) missing: Vec<Missing>,
}

/// A type that a bundle may contain. No such type has a field for a secret.
pub(crate) trait Tellable: sealed::Sealed {
    /// The content of the file.
    ///
    /// # Errors
    /// The value cannot be serialised, which does not happen with these types.
    fn tell(&self) -> Result<String, String>;
}

mod sealed {
    /// Nobody else may make a type tellable.
    pub(crate) trait Sealed {}
}

/// A bridge without its secrets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct BridgeFacts {
    /// Name.
    pub(crate) name: String,
    /// The bridge's domain.
    pub(crate) domain: String,
    /// Generations of its secrets.
    pub(crate) secret_generations: Vec<u64>,
    /// Limits that apply to this bridge alone.
    pub(crate) limits: BridgeLimits,
}

impl From<&Bridge> for BridgeFacts {
    fn from(bridge: &Bridge) -> Self {
        let generations = bridge.secrets.iter().map(|secret| secret.generation);
        Self {
            name: bridge.name.clone(),
            domain: bridge.domain.clone(),
            secret_generations: generations.collect(),
            limits: bridge.limits,
        }
    }
}

macro_rules! told_as_json {
    ($($kind:ty),*) => {$(
        impl sealed::Sealed for $kind {}
        impl Tellable for $kind {
            fn tell(&self) -> Result<String, String> {
                serde_json::to_string_pretty(self).map_err(|error| error.to_string())
            }
        }
    )*};
}

told_as_json!(
    NodeStatus,
    FederationState,
    FederationLinks,
    Vec<BridgeFacts>,
    Vec<Finding<String>>,
    Vec<CertificateFacts>,
    SystemFacts
);

/// The configuration has names of files, addresses and limits, but no secrets. Comments are left
/// out.
impl sealed::Sealed for Config {}

impl Tellable for Config {
    fn tell(&self) -> Result<String, String> {
        toml::to_string_pretty(self).map_err(|error| error.to_string())
    }
}

impl Bundle {
    /// Adds a value.
    pub(crate) fn add(&mut self, file: &str, source: &str, value: &impl Tellable) {
        match value.tell() {
            Ok(text) => self.put(file, source, text.into_bytes(), false),
            Err(why) => self.lacks(file, why),
        }
    }

    /// Adds a status as `xmpp status` prints it.
    pub(crate) fn add_rendered(&mut self, file: &str, source: &str, status: &NodeStatus) {
        let text = xmpp_admin::text::cluster_status(status)
            + "\n"
            + &crate::commands::status::status_text(status);
        self.put(file, source, text.into_bytes(), false);
    }

    /// Adds the metrics of a node, without text that looks like a secret.
    pub(crate) fn add_metrics(&mut self, source: &str, text: &str) {
        self.put(
            "metrics.txt",
            source,
            log::redacted(text).into_bytes(),
            false,
        );
    }

    /// Adds the end of a log, without text that looks like a secret.
    pub(crate) fn add_log(&mut self, tail: &log::Tail) {
        let text = log::redacted(&tail.text);
        self.put("log.txt", &tail.source, text.into_bytes(), tail.truncated);
    }

    /// Records a missing part.
    pub(crate) fn lacks(&mut self, what: &str, why: impl Into<String>) {
        self.missing.push(Missing {
            what: what.to_owned(),
            why: log::redacted(&why.into()).trim_end().to_owned(),
        });
    }

    /// The list of contents.
    pub(crate) fn contents(&self, made: String) -> Contents {
        Contents {
            version: xmpp_node_api::version::VERSION,
            made,
            files: self.parts.iter().map(|part| part.entry.clone()).collect(),
            missing: self.missing.clone(),
        }
    }

    /// Writes the archive, which begins with the list of contents. All files are in the directory
    /// `top`.
    ///
    /// # Errors
    /// `out` cannot be written.
    pub(crate) fn write<W: Write>(&self, contents: &Contents, top: &str, out: W) -> io::Result<W> {
        let listed = serde_json::to_vec_pretty(contents)?;
        let parts = self.parts.iter();
        let parts = parts.map(|part| (part.entry.file.as_str(), part.content.as_slice()));
        let files = [("contents.json", listed.as_slice())]
            .into_iter()
            .chain(parts);
        pack(
            out,
            files.map(|(name, content)| (format!("{top}/{name}"), content)),
        )
    }

    fn put(&mut self, file: &str, source: &str, mut content: Vec<u8>, mut truncated: bool) {
        let space = MAX_PART.min(MAX_BYTES - self.bytes);
        if content.len() > space {
            content.truncate(space);
            truncated = true;
        }
        self.bytes += content.len();
        let entry = Entry {
            file: file.to_owned(),
            source: source.to_owned(),
            bytes: content.len(),
            truncated,
        };
        self.parts.push(Part { entry, content });
    }
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::admin::{BridgeSecret, Secret};

    use super::*;

    #[test]
    fn a_bridge_loses_its_secrets_on_the_way() {
        let bridge = Bridge {
            name: "cb1".to_owned(),
            domain: "example.test".to_owned(),
            secrets: vec![BridgeSecret {
                generation: 3,
                secret: Some(Secret::new("hunter2-hunter2".to_owned())),
            }],
            limits: BridgeLimits::default(),
            shared: false,
            gateway: false,
        };
        let mut bundle = Bundle::default();
        bundle.add(
            "bridges.json",
            "list_bridges",
            &vec![BridgeFacts::from(&bridge)],
        );
        let text = String::from_utf8_lossy(&bundle.parts[0].content).into_owned();
        assert!(text.contains("\"cb1\"") && text.contains('3'), "{text}");
        assert!(!text.contains("hunter2"), "{text}");
    }

    #[test]
    fn a_bundle_has_bounds_and_says_what_was_cut_off() {
        let mut bundle = Bundle::default();
        let line = "words ".repeat(16) + "\n";
        let text = line.repeat(MAX_PART / line.len() + 1);
        for _ in 0..6 {
            bundle.add_metrics("GET /metrics", &text);
        }
        bundle.lacks("log", "secret=hunter2");
        assert_eq!(bundle.bytes, MAX_BYTES);
        let contents = bundle.contents(String::new());
        assert!(contents.files.iter().all(|entry| entry.truncated));
        assert_eq!(contents.files[5].bytes, 0);
        assert!(!format!("{contents:?}").contains("hunter2"));
    }
}
