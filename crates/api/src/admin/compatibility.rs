//! Makes the answer of a newer node readable for an older program, by comparing it with the schema
//! that the program knows.
//!
//! | Unknown to the reader | Becomes |
//! |---|---|
//! | a field | omitted, if its type rejects unknown fields |
//! | an error code | `internal`, with the original message |
//! | a variant of an enum that has `other` | `other` |
//! | any other variant | omitted, with the nearest optional field or item that contains it |
//!
//! Nodes always answer completely, and clients do this themselves ([`read`]). The types stay
//! strict, so that a misspelled field in a request or a file is an error.

use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde_json::Value;

/// Deserializes a response or an [`AdminError`](super::AdminError), which may come from a node of
/// a later release.
///
/// # Errors
/// The answer is not a `T`, even without its unknown parts.
pub fn read<T: DeserializeOwned + JsonSchema>(mut answer: Value) -> Result<T, serde_json::Error> {
    let error = match T::deserialize(&answer) {
        Ok(known) => return Ok(known),
        Err(error) => error,
    };

    let schema = schemars::schema_for!(T).to_value();
    match trim(&mut answer, &schema, &schema["$defs"]) {
        true => T::deserialize(&answer),
        false => Err(error),
    }
}

/// Removes what the schema does not know. Returns whether the rest is still readable.
///
/// It does not validate: a missing field or a wrong type remains, and is the reader's error.
fn trim(value: &mut Value, schema: &Value, definitions: &Value) -> bool {
    if value.is_null() {
        return true;
    }

    if let Some((_, name)) = schema["$ref"].as_str().and_then(|it| it.rsplit_once('/')) {
        let is_known = trim(value, &definitions[name], definitions);
        if !is_known && name == "ErrorCode" {
            *value = "internal".into();
            return true;
        }
        return is_known;
    }

    if let Some(variants) = schema.get("oneOf").or_else(|| schema.get("anyOf")) {
        let variants = || variants.as_array().into_iter().flatten();
        return match variants().find(|it| is_variant(value, it)) {
            Some(variant) => trim(value, variant, definitions),
            // The reader takes any unknown name for `other`.
            None => value.is_string() && variants().any(|it| it["const"] == "other"),
        };
    }

    let mut is_readable = true;
    match value {
        Value::Array(items) => match schema["prefixItems"].as_array() {
            Some(tuple) => {
                let mut items = items.iter_mut().zip(tuple);
                is_readable = items.all(|(item, schema)| trim(item, schema, definitions));
            }
            None => items.retain_mut(|item| trim(item, &schema["items"], definitions)),
        },
        Value::Object(fields) => fields.retain(|name, field| {
            let Some(declared) = schema["properties"].get(name) else {
                // The entry of a map, or an unknown field.
                let others = &schema["additionalProperties"];
                return *others != false && trim(field, others, definitions);
            };

            // An omitted field with a default would be read as a value that the node never sent.
            let is_kept = trim(field, declared, definitions);
            let is_optional = declared["default"].is_null() && !is_required(schema, name);
            is_readable &= is_kept || is_optional;
            is_kept
        }),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
    is_readable
}

/// Whether a value that is not `null` belongs to this variant of an enum or an `Option`.
fn is_variant(value: &Value, variant: &Value) -> bool {
    match (variant.get("const"), variant["required"][0].as_str()) {
        (Some(name), _) => name == value,
        (None, Some(tag)) => value.get(tag).is_some(),
        (None, None) => variant["type"] != "null",
    }
}

fn is_required(schema: &Value, field: &str) -> bool {
    let required = schema["required"].as_array();
    required.is_some_and(|names| names.iter().any(|it| it == field))
}
