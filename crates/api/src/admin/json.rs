//! Requests and responses as JSON.
//!
//! Serde compiles the code of all these types again for each reader or writer, in each crate that
//! uses one. So the server calls only these functions, none of which is generic.

use serde::de::IgnoredAny;
use serde_json::Value;
use serde_json::value::{RawValue, to_raw_value};

use super::{AdminError, Request, Response};

impl Request {
    /// The request of a known name with this body.
    ///
    /// # Errors
    /// [`ErrorCode::Invalid`](super::ErrorCode::Invalid), with the name of the wrong field.
    pub fn parse(name: &str, body: &[u8]) -> Result<Self, AdminError> {
        let invalid = |message: String| AdminError::invalid(message);
        let fields = match body.trim_ascii() {
            b"" => b"{}",
            text => text,
        };
        let not_json = |error: String| invalid(format!("the body is not JSON: {error}"));
        let fields = str::from_utf8(fields).map_err(|error| not_json(error.to_string()))?;
        let _: IgnoredAny =
            serde_json::from_str(fields).map_err(|error| not_json(error.to_string()))?;
        if !fields.starts_with('{') {
            return Err(invalid(format!(
                "the body must be an object with the fields of {name}"
            )));
        }
        // Parsed directly: a map in between would silently take the last of two equal keys.
        Self::from_tagged(&format!("{{\"{name}\":{fields}}}"))
    }

    /// Reads an object whose only field has the name of a request, and its body.
    ///
    /// # Errors
    /// As [`Self::parse`].
    pub fn from_tagged(json: &str) -> Result<Self, AdminError> {
        let mut reader = serde_json::Deserializer::from_str(json);
        serde_path_to_error::deserialize(&mut reader).map_err(|error| {
            let path = error.path().to_string();
            let field = path.split_once('.').map_or("", |(_name, field)| field);
            AdminError::invalid(field_error_text(field, &error.inner().to_string()))
        })
    }

    /// The object that [`Self::from_tagged`] reads.
    ///
    /// # Errors
    /// A value has no form in JSON.
    pub fn to_tagged(&self) -> serde_json::Result<Value> {
        serde_json::to_value(self)
    }
}

impl Response {
    /// The response as a node sends it.
    ///
    /// # Errors
    /// A value has no form in JSON.
    pub fn to_json(&self) -> Result<Box<RawValue>, AdminError> {
        to_raw_value(self).map_err(AdminError::internal)
    }
}

/// The text for a wrong field, which begins with its name. `path` leads to the field, or to the
/// object that should have it.
fn field_error_text(path: &str, error: &str) -> String {
    let error = error.split(" at line ").next().unwrap_or(error);
    let in_object = |field: &str, what: &str| match path {
        "" => format!("{field}: {what}"),
        path if path.rsplit('.').next() == Some(field) => format!("{path}: {what}"),
        path => format!("{path}.{field}: {what}"),
    };
    let named = |rest: &'_ str| rest.split('`').next().unwrap_or_default().to_owned();
    if let Some(rest) = error.strip_prefix("missing field `") {
        return in_object(&named(rest), "is missing");
    }
    if let Some(rest) = error.strip_prefix("duplicate field `") {
        return in_object(&named(rest), "is listed twice");
    }
    if let Some(rest) = error.strip_prefix("unknown field `") {
        let expected = rest.split_once("`, ").map_or("", |(_, expected)| expected);
        return in_object(&named(rest), &format!("unknown field, {expected}"));
    }
    match path {
        "" => error.to_owned(),
        path => format!("{path}: {error}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_names_the_whole_way_to_its_field_first() {
        for (path, error, fault) in [
            ("", "missing field `on`", "on: is missing"),
            ("on", "duplicate field `on`", "on: is listed twice"),
            ("member", "missing field `ber`", "member.ber: is missing"),
            ("member.id", "missing field `id`", "member.id: is missing"),
            (
                "ids[1]",
                "invalid type: integer `1` at line 1 column 9",
                "ids[1]: invalid type: integer `1`",
            ),
        ] {
            assert_eq!(field_error_text(path, error), fault);
        }
    }
}
