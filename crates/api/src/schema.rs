//! The JSON schemas of the types that are written as texts.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};

use crate::address::HostPort;
use crate::status::NodeId;
use crate::time::Timestamp;

macro_rules! texts {
    ($($type:ident: $schema:tt,)*) => {
        $(impl JsonSchema for $type {
            fn schema_name() -> Cow<'static, str> {
                stringify!($type).into()
            }

            fn json_schema(_: &mut SchemaGenerator) -> Schema {
                json_schema!($schema)
            }
        })*
    };
}

texts! {
    HostPort: { "type": "string", "description": "A host and a port, such as `node1.example.test:7222`." },
    NodeId: { "type": "string", "description": "The id of a node, in hexadecimal." },
    Timestamp: { "type": "string", "format": "date-time" },
}
