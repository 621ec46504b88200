//! Checks the manifests of `xmpp import` with the operator's types, and with the patterns and
//! lengths in the CRD, as the API server does.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result, ensure};
use regex::Regex;
use serde_json::Value;
use xmpp_cli::bridge_list::{Input, Options, read, write};
use xmpp_operator::crd::XmppCluster;
use zeroize::Zeroizing;

/// Names that YAML could read as another type, and secrets that need quoting.
const BRIDGES: [(&str, &str); 8] = [
    ("cb1", "DummySecretNumber01"),
    ("123", "123"),
    ("true", "no"),
    ("null", "~"),
    ("1e3", "\"quoted\" \\ and: # more"),
    ("0x1f", "'{[&*!|>%@`"),
    (
        "a-40-characters-long-name-of-a-bridge-1234",
        "\u{e4}\u{1f600}",
    ),
    ("x", "- a\u{2028}b"),
];

const STATUS: &str = "State: LEADER\nList of peers\n10.0.0.1:5222\n10.0.0.2:5222\n10.0.0.3:5222 (Leader)\n\
    Key file           : a.key\nCertificate file   : a.cer\nTrust bundle       : a.cer\n";

#[test]
fn an_imported_manifest_is_one_that_the_resource_takes() -> Result<()> {
    let list = BRIDGES.map(|(name, secret)| {
        format!("***\nCallbridge : {name}\nDomain     : 12.example.test\nSecret     : {secret}\n")
    });
    let inputs = [list.concat(), STATUS.to_owned()].map(|text| Input {
        name: "pasted".to_owned(),
        text: Zeroizing::new(text),
    });
    let renamed = BTreeMap::from([(BRIDGES[6].0.to_owned(), BRIDGES[6].0[..40].to_owned())]);
    let options = Options {
        domain: None,
        renamed,
    };
    let found = read(&inputs, &options).map_err(|faults| anyhow::anyhow!("{faults:?}"))?;
    let yaml = write::manifest(&found, "conf");
    let mut documents: Vec<&str> = yaml.split("---\n").collect();
    let cluster: XmppCluster = serde_saphyr::from_str(documents.pop().context("a cluster")?)?;
    ensure!(cluster.metadata.name.as_deref() == Some("conf"));
    ensure!((cluster.spec.domain.as_str(), cluster.spec.replicas) == ("12.example.test", 3));

    let mut secrets = BTreeMap::new();
    for document in documents {
        let secret: Value = serde_saphyr::from_str(document)?;
        let text = |path: &str| {
            secret
                .pointer(path)
                .and_then(Value::as_str)
                .map(str::to_owned)
        };
        ensure!(text("/kind").as_deref() == Some("Secret"), "{document}");
        secrets.insert(
            text("/metadata/name").context("a name")?,
            text("/stringData/secret"),
        );
    }
    let crd: Value = serde_saphyr::from_str(&xmpp_operator::crd_yaml()?)?;
    let spec = crd
        .pointer("/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties")
        .context("the schema")?;
    fits(
        spec.pointer("/domain").context("domain")?,
        &cluster.spec.domain,
    )?;
    let bridge = spec
        .pointer("/bridges/items/properties")
        .context("bridges")?;
    for (bridge_found, (name, secret)) in cluster.spec.bridges.iter().zip(BRIDGES) {
        ensure!(
            name.starts_with(&bridge_found.name),
            "{name}: {bridge_found:?}"
        );
        fits(&bridge["name"], &bridge_found.name)?;
        let reference = bridge_found.secret_ref.as_ref().context("its Secret")?;
        fits(&bridge["secretRef"]["properties"]["name"], &reference.name)?;
        ensure!(
            secrets[&reference.name].as_deref() == Some(secret),
            "{name}"
        );
    }
    ensure!(cluster.spec.bridges.len() == BRIDGES.len());
    Ok(())
}

/// Checks a text against the schema of a string.
fn fits(schema: &Value, text: &str) -> Result<()> {
    let pattern = schema["pattern"].as_str().context("a pattern")?;
    ensure!(
        Regex::new(pattern)?.is_match(text),
        "{text} is not {pattern}"
    );
    let max = schema["maxLength"].as_u64().context("a length")?;
    ensure!(text.len() as u64 <= max, "{text} is too long");
    Ok(())
}
