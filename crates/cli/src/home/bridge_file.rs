//! `bridges.json` keeps bridges and their secrets in plain text while the node has no cluster.
//!
//! The first node of a cluster adds them to it. Another node passes them to the cluster, which must
//! know the same ones. Then the file is removed. It holds at most [`MAX_BRIDGES`] bridges, as many
//! as a cluster may have.

use std::collections::BTreeMap;

use xmpp_admin::connection::AdminClient;
use xmpp_node_api::admin::{Bridge, BridgeLimits, BridgeSecret, KnownBridge, Request, Secret};

use super::node_file::NodeFile;
use super::{Home, damaged};
use crate::Failure;

/// The most bridges that a cluster may have.
const MAX_BRIDGES: usize = 4096;

/// The bridges of the file, by name.
#[derive(Debug, Default)]
pub(crate) struct BridgeFile {
    secrets: BTreeMap<String, Secret>,
}

impl BridgeFile {
    /// Reads the file; without one there are no bridges.
    pub(crate) fn read(home: &Home) -> Result<Self, Failure> {
        let Some(text) = home.read(NAME)? else {
            return Ok(Self::default());
        };
        let secrets = serde_json::from_str(&text);
        // Only the place is told, since a parser may quote a secret.
        let secrets = secrets.map_err(|error: serde_json::Error| {
            let at = format!(
                "is damaged at line {}, column {}",
                error.line(),
                error.column()
            );
            damaged(&home.path(NAME), &at)
        })?;
        Ok(Self { secrets })
    }

    /// Writes the file, or removes it if there are no bridges.
    pub(crate) fn save(&self, home: &Home) -> Result<(), Failure> {
        match self.secrets.is_empty() {
            true => home.remove(NAME),
            false => home.write(NAME, &crate::json(&self.secrets)?),
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.secrets.len()
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.secrets.contains_key(name)
    }

    /// Adds a bridge or replaces its secret.
    pub(crate) fn put(&mut self, name: &str, secret: Secret) -> Result<(), Failure> {
        let put = Request::PutBridge {
            name: name.to_owned(),
            secret: Some(secret.clone()),
        };
        if let Some(error) = put.validation_error() {
            return Err(Failure::Usage(error.to_string()));
        }
        if !self.has(name) && self.len() >= MAX_BRIDGES {
            return Err(Failure::Local(format!(
                "the maximum of {MAX_BRIDGES} bridges per cluster is reached"
            )));
        }
        self.secrets.insert(name.to_owned(), secret);
        Ok(())
    }

    /// Removes a bridge and returns whether it existed.
    pub(crate) fn forget(&mut self, name: &str) -> bool {
        self.secrets.remove(name).is_some()
    }

    /// The bridges as `join` takes them.
    pub(crate) fn known(&self) -> Vec<KnownBridge> {
        let known = |(name, secret): (&String, &Secret)| KnownBridge {
            name: name.clone(),
            secret: secret.clone(),
        };
        self.secrets.iter().map(known).collect()
    }

    /// The bridges as a node lists them.
    pub(crate) fn list(&self, domain: &str, reveal: bool) -> Vec<Bridge> {
        let shown = |(name, secret): (&String, &Secret)| {
            shown(name, domain, reveal.then(|| secret.clone()))
        };
        self.secrets.iter().map(shown).collect()
    }

    /// Adds the bridges to a new cluster, and removes each from the file once the cluster has it.
    /// It is safe to repeat this.
    pub(crate) async fn hand_over(
        mut self,
        home: &Home,
        client: &AdminClient,
    ) -> Result<usize, Failure> {
        let names: Vec<String> = self.secrets.keys().cloned().collect();
        for name in &names {
            let put = Request::PutBridge {
                name: name.clone(),
                secret: self.secrets.get(name).cloned(),
            };
            client.call(&put).await?;
            self.forget(name);
            self.save(home)?;
        }
        Ok(names.len())
    }
}

/// A bridge with its only secret.
pub(crate) fn shown(name: &str, domain: &str, secret: Option<Secret>) -> Bridge {
    Bridge {
        name: name.to_owned(),
        domain: domain.to_owned(),
        secrets: vec![BridgeSecret {
            generation: 1,
            secret,
        }],
        limits: BridgeLimits::default(),
        shared: false,
        gateway: false,
    }
}

/// The domain of the bridges, without which they have no address.
pub(crate) fn domain(home: &Home) -> Result<String, Failure> {
    let file = NodeFile::open(home)?;
    let domain = file.and_then(|file| file.text("xmpp", "domain").map(str::to_owned));
    domain.ok_or_else(|| {
        Failure::refused(
            "no domain is set yet",
            "run `xmpp domain <domain>`, then try again",
        )
    })
}

/// The file's name.
pub(crate) const NAME: &str = "bridges.json";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bridges_are_kept_until_they_are_forgotten() {
        let dir = tempfile::tempdir().expect("a directory");
        let home = Home::new(dir.path().to_owned());
        let mut kept = BridgeFile::read(&home).expect("none yet");
        kept.put("cb2", Secret::new("two".into())).expect("kept");
        kept.put("cb1", Secret::new("one".into())).expect("kept");
        assert!(
            kept.put("CB1", Secret::new("one".into())).is_err(),
            "no name"
        );
        assert!(
            kept.put("cb3", Secret::new(String::new())).is_err(),
            "no secret"
        );
        kept.save(&home).expect("written");
        let mut kept = BridgeFile::read(&home).expect("what we wrote");
        let names: Vec<String> = kept.known().into_iter().map(|known| known.name).collect();
        assert_eq!(names, ["cb1", "cb2"]);
        assert_eq!(kept.list("example.test", false)[0].secrets[0].secret, None);
        assert!(kept.forget("cb1") && kept.forget("cb2") && !kept.forget("cb2"));
        kept.save(&home).expect("removed");
        assert!(!home.path(NAME).exists());
    }

    #[test]
    fn a_damaged_file_is_named_and_not_quoted() {
        let dir = tempfile::tempdir().expect("a directory");
        let home = Home::new(dir.path().to_owned());
        home.write(NAME, r#"{"cb1": s3cr3t}"#).expect("written");
        let text = BridgeFile::read(&home)
            .expect_err("damaged")
            .print(crate::Output::Text);
        assert!(
            text.contains("bridges.json: is damaged at line 1"),
            "{text}"
        );
        assert!(!text.contains("s3cr3t"), "{text}");
    }
}
