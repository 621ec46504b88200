//! Checks of the requests that find and stop abuse.

use super::validate_address;
use crate::admin::MessageSearch;
use crate::config::ValidationError;

pub(in crate::admin) fn search(search: &MessageSearch) -> Option<ValidationError> {
    let owner = validate_address(&search.owner).map(|rule| ValidationError::new("owner", rule));
    let owner = owner
        .or_else(|| text("before", search.before.as_ref()?))
        .or_else(|| text("after", search.after.as_ref()?));

    owner
        .or_else(|| text("id", search.id.as_ref()?))
        .or_else(|| text("with", search.with.as_ref()?))
        .or_else(|| text("text", search.text.as_ref()?.expose()))
        .or_else(|| limit(search.limit))
}

pub(in crate::admin) fn text(field: &str, text: &str) -> Option<ValidationError> {
    (!(1..=4096).contains(&text.len()))
        .then(|| ValidationError::new(field, "must have 1 to 4096 bytes"))
}

pub(in crate::admin) fn limit(limit: Option<u32>) -> Option<ValidationError> {
    (!(1..=100).contains(&limit?)).then(|| ValidationError::new("limit", "must be 1 to 100"))
}
