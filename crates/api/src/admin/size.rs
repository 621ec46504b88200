//! The limits for the bodies of requests, which the node enforces and its clients check first.

use serde_json::Value;

use super::transfer::MAX_IMPORT_BYTES;
use super::{AdminError, ErrorCode, MAX_CA_BYTES, Request};

/// The largest body of most requests, in bytes.
pub const MAX_BODY_BYTES: usize = 64 << 10;

/// The largest body of a request whose settings can have CAs, in bytes.
const MAX_SETTINGS_BYTES: usize = 2 * (MAX_CA_BYTES + MAX_BODY_BYTES);

/// The cluster level from which a request with CAs may exceed [`MAX_BODY_BYTES`].
const LARGE_SETTINGS_LEVEL: u16 = 10;

impl Request {
    /// The largest body of the request with this name, in bytes.
    #[must_use]
    pub fn max_body_bytes(name: &str) -> usize {
        match name {
            "import" | "merge_import" => MAX_IMPORT_BYTES,
            // An application has two bundles of CAs. Each setting must still fit into one command.
            "change_federation" | "move_store" | "put_application" | "put_domain" | "set_acme"
            | "set_chat" | "set_jitsi" | "try_directory" => MAX_SETTINGS_BYTES,
            _ => MAX_BODY_BYTES,
        }
    }

    /// Whether this request has settings that need the larger limit.
    #[must_use]
    pub fn has_large_settings(&self) -> bool {
        Self::max_body_bytes(self.name()) == MAX_SETTINGS_BYTES
            && self.body().is_ok_and(|it| it.len() > MAX_BODY_BYTES)
    }

    /// The refusal of [large settings](Self::has_large_settings), if this level causes one.
    #[must_use]
    pub fn refusal_of_large_settings(level: u16) -> Option<AdminError> {
        (level < LARGE_SETTINGS_LEVEL).then(|| {
            let message = format!(
                "settings of more than {MAX_BODY_BYTES} bytes, as with a bundle of CAs, require cluster level {LARGE_SETTINGS_LEVEL}"
            );
            AdminError::new(ErrorCode::Conflict, message)
                .with_fix("keep only the CAs that are needed, or upgrade all members and raise the level")
        })
    }

    /// The body of this request.
    ///
    /// # Errors
    /// It is larger than a node takes. The message names the largest field.
    pub fn body(&self) -> Result<Vec<u8>, AdminError> {
        let name = self.name();
        let invalid = |message: String| AdminError::new(ErrorCode::Invalid, message);
        let mut tagged = self.to_tagged().map_err(|it| invalid(it.to_string()))?;
        let fields = tagged[name].take();

        let body = fields.to_string().into_bytes();
        let (length, limit) = (body.len(), Self::max_body_bytes(name));
        if length <= limit {
            return Ok(body);
        }

        let field = largest_field(&fields).join(".");
        let message = format!(
            "{field}: is too large: the request {name} has {length} bytes, and the limit is {limit}"
        );
        Err(invalid(message).with_fix("shorten this input, or split it"))
    }
}

/// The path of the value that takes the most space.
fn largest_field(mut value: &Value) -> Vec<&str> {
    let mut path = Vec::new();
    let size = |(_, field): &(_, &Value)| field.to_string().len();
    while let Some((name, field)) = value.as_object().and_then(|it| it.iter().max_by_key(size)) {
        path.push(name.as_str());
        value = field;
    }
    path
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_request_that_is_too_large_names_its_largest_field_and_the_limit() {
        let request = |bytes: usize| {
            let fields = json!({ "name": "a", "settings": { "title": "x".repeat(bytes) } });
            serde_json::from_value::<Request>(json!({ "set_room": fields })).expect("a request")
        };
        assert!(request(MAX_BODY_BYTES - 100).body().is_ok());

        let message = request(MAX_BODY_BYTES)
            .body()
            .expect_err("too large")
            .message;
        assert!(
            message.starts_with("settings.title: is too large"),
            "{message}"
        );
        assert!(message.ends_with("the limit is 65536"), "{message}");
    }
}
