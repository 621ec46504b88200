//! Kubernetes' own ways to write a value: quantities as numbers or text, and names such as `UDP`.
//!
//! A value is read into one form, so the hash of a spec does not depend
//! on quotation marks or on the spelling of a name.

use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use schemars::{Schema, SchemaGenerator, json_schema};
use serde::{Deserialize as _, Deserializer};

/// Reads a quantity as text.
pub(super) fn text<'de, D: Deserializer<'de>>(from: D) -> Result<String, D::Error> {
    Ok(Quantity::deserialize(from)?.0)
}

/// Reads an optional quantity as text.
pub(super) fn optional_text<'de, D: Deserializer<'de>>(
    from: D,
) -> Result<Option<String>, D::Error> {
    Ok(Option::<Quantity>::deserialize(from)?.map(|it| it.0))
}

/// A quantity of bytes. The suffix `m` is refused, because `512m` is always a mistake.
pub(super) fn bytes(_: &mut SchemaGenerator) -> Schema {
    json_schema!({
        "x-kubernetes-int-or-string": true,
        "minimum": 0,
        "maxLength": 32,
        "pattern": format!(r"^{NUMBER}([KMGTPE]i|[kMGTPE]|[eE]\+?[01]?[0-9])?$"),
    })
}

pub(super) fn optional_bytes(generator: &mut SchemaGenerator) -> Schema {
    let mut schema = bytes(generator);
    schema.insert("nullable".to_owned(), true.into());
    schema
}

/// A quantity of CPU. Only a field without a type takes both `0.5` and `500m`, and CEL rules cannot
/// see such a field.
pub(super) fn cores(_: &mut SchemaGenerator) -> Schema {
    json_schema!({
        "x-kubernetes-preserve-unknown-fields": true,
        "nullable": true,
        "minimum": 0,
        "maxLength": 32,
        "pattern": format!(r"^{NUMBER}(m|[eE][-+]?0?[0-9])?$"),
        // No number or string is within these bounds, and all other types ignore them.
        "not": { "minimum": 2, "maximum": 1, "minLength": 2, "maxLength": 1 },
    })
}

pub(super) fn service_type(_: &mut SchemaGenerator) -> Schema {
    json_schema!({
        "type": "string",
        "enum": ["None", "ClusterIP", "NodePort", "LoadBalancer", "none", "nodePort", "loadBalancer"],
    })
}

pub(super) fn protocol(_: &mut SchemaGenerator) -> Schema {
    json_schema!({ "type": "string", "nullable": true, "enum": ["UDP", "TCP", "udp", "tcp"] })
}

const NUMBER: &str = r"\+?([0-9]+(\.[0-9]*)?|\.[0-9]+)";
