//! The schemas of the admin API, and sample values that have every field and every variant.

use std::collections::BTreeSet;

use anyhow::{Context as _, Result};
use schemars::JsonSchema as _;
use schemars::generate::SchemaSettings;
use serde::Deserialize;
use serde_json::{Map, Value, json};
use xmpp_node_api::admin::{AdminError, Request};

use crate::released::{PREVIOUS, released};

/// The name of a field or a variant that no release knows yet.
pub(super) const LATER: &str = "of_a_later_release";

/// The schemas of one release, each by the name of its request or type.
#[derive(Clone, Deserialize)]
pub(super) struct Api {
    pub(super) requests: Map<String, Value>,
    pub(super) responses: Map<String, Value>,
    pub(super) definitions: Map<String, Value>,
}

/// What a later release has added to a sample.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Growth<'a> {
    None,
    /// A field in each struct.
    Fields,
    /// A field in each struct that does not reject unknown fields.
    IgnoredFields,
    /// A variant of this enum, in place of all known ones.
    Variant(&'a str),
}

impl Api {
    pub(super) fn previous() -> Result<Self> {
        let text = std::fs::read(released(PREVIOUS).join("admin-api.json"))?;
        Ok(serde_json::from_slice(&text)?)
    }

    pub(super) fn current() -> Result<Self> {
        let settings = SchemaSettings::draft2020_12()
            .with(|it| it.definitions_path = "/components/schemas".into());
        let mut generator = settings.into_generator();
        generator.subschema_for::<AdminError>();
        let all = Request::json_schema(&mut generator).to_value();

        let (mut requests, mut responses) = (Map::new(), Map::new());
        for request in list(&all["oneOf"]) {
            let name = tag(request).context("a name")?;
            let operation = Request::operation(name, &mut generator).context("a declaration")?;
            requests.insert(name.to_owned(), request["properties"][name].clone());
            responses.insert(name.to_owned(), operation.response.to_value());
        }

        Ok(Self {
            requests,
            responses,
            definitions: generator.take_definitions(true),
        })
    }

    /// The names of all types that occur in a schema, at any depth.
    pub(super) fn types<'a>(&'a self, schema: &'a Value) -> BTreeSet<&'a str> {
        let (mut found, mut pending) = (BTreeSet::new(), vec![schema]);
        while let Some(part) = pending.pop() {
            if let Some(name) = reference(part).filter(|it| found.insert(*it)) {
                pending.push(&self.definitions[name]);
            }
            pending.extend(list(part));
            pending.extend(part.as_object().into_iter().flat_map(Map::values));
        }
        found
    }

    /// The names of all enums that occur in a schema.
    pub(super) fn enums<'a>(&'a self, schema: &'a Value) -> impl Iterator<Item = &'a str> {
        let types = self.types(schema).into_iter();
        types.filter(|it| self.definitions[*it].get("oneOf").is_some())
    }

    /// Values without an empty option or list. Each variant occurs in at least one of them.
    pub(super) fn samples(&self, schema: &Value, growth: Growth<'_>) -> Vec<Value> {
        if let Some(name) = reference(schema) {
            return match name {
                _ if growth == Growth::Variant(name) => vec![json!(LATER), json!({ LATER: {} })],
                "NodeId" => vec![json!("0123456789abcdef")],
                "Previewed" => vec![json!({ "status": {} })],
                "Timestamp" => vec![json!("2026-01-01T00:00:00.000Z")],
                _ => self.samples(&self.definitions[name], growth),
            };
        }

        if let Some(variants) = schema.get("oneOf") {
            let samples = list(variants).iter().map(|it| self.variant(it, growth));
            return samples.flatten().collect();
        }
        if let Some(option) = schema.get("anyOf") {
            return self.samples(&option[0], growth);
        }

        // The type of an option is a list that ends with `null`.
        let kind = schema["type"].get(0).unwrap_or_else(|| &schema["type"]);
        match kind.as_str() {
            Some("object") => self.objects(schema, growth),
            Some("array") => {
                let items = list(&schema["prefixItems"]).iter();
                let rows = self.rows(items.chain(schema.get("items")), growth);
                rows.into_iter().map(Value::Array).collect()
            }
            Some("boolean") => vec![json!(true)],
            Some("integer" | "number") => vec![json!(1)],
            _ if schema["format"] == "ip" => vec![json!("127.0.0.1")],
            // The schema of a socket address is that of any string.
            _ => vec![json!("127.0.0.1:7222")],
        }
    }

    fn variant(&self, schema: &Value, growth: Growth<'_>) -> Vec<Value> {
        match (schema.get("const"), tag(schema)) {
            (None, Some(tag)) => {
                let contents = self.samples(&schema["properties"][tag], growth);
                contents.iter().map(|it| json!({ tag: it })).collect()
            }
            (name, _) => name.cloned().into_iter().collect(),
        }
    }

    fn objects(&self, schema: &Value, growth: Growth<'_>) -> Vec<Value> {
        let others = &schema["additionalProperties"];
        if others.is_object() {
            let entries = self.samples(others, growth);
            return entries.iter().map(|it| json!({ "key": it })).collect();
        }

        let grows = growth == Growth::Fields || growth == Growth::IgnoredFields && *others != false;
        let fields = || schema["properties"].as_object().into_iter().flatten();
        let object = |row: Vec<Value>| {
            let known = fields().map(|(name, _)| name.clone()).zip(row);
            let later = grows.then(|| (LATER.to_owned(), json!(1)));
            Value::Object(known.chain(later).collect())
        };
        let rows = self.rows(fields().map(|(_, it)| it), growth);
        rows.into_iter().map(object).collect()
    }

    /// Rows with one sample of each schema, as many as are needed to use all samples.
    fn rows<'a>(
        &self,
        schemas: impl Iterator<Item = &'a Value>,
        growth: Growth<'_>,
    ) -> Vec<Vec<Value>> {
        let columns: Vec<_> = schemas.map(|it| self.samples(it, growth)).collect();
        let count = columns.iter().map(Vec::len).max().unwrap_or(1);
        let row = |at: usize| columns.iter().map(|it| it[at % it.len()].clone()).collect();
        (0..count).map(row).collect()
    }
}

/// The items of an array, and none for any other value.
pub(super) fn list(value: &Value) -> &[Value] {
    value.as_array().map(Vec::as_slice).unwrap_or_default()
}

/// The name of the variant that a schema describes.
pub(super) fn tag(variant: &Value) -> Option<&str> {
    variant["const"]
        .as_str()
        .or_else(|| variant["required"][0].as_str())
}

/// The name of the type to which a schema refers.
fn reference(schema: &Value) -> Option<&str> {
    schema["$ref"].as_str()?.rsplit('/').next()
}
