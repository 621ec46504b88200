//! Checks the database of the store. No text of a fault repeats the URL, which has a password.

use super::ValidationError;
use crate::admin::Secret;

/// Maximum length of a connection URL.
const MAX_URL_BYTES: usize = 4096;

pub(in crate::admin) fn check(url: Option<&Secret>, ca: Option<&str>) -> Option<ValidationError> {
    let Some(url) = url.map(Secret::expose) else {
        return ca.map(|_| ValidationError::new("ca", "applies only to PostgreSQL"));
    };
    if !url.starts_with("postgresql://") && !url.starts_with("postgres://") {
        let rule = "must be a URL such as postgresql://user:password@host:5432/database";
        return Some(ValidationError::new("postgresql", rule));
    }
    if url.len() > MAX_URL_BYTES {
        return Some(ValidationError::new(
            "postgresql",
            "must have at most 4096 bytes",
        ));
    }
    super::ca("ca", ca)
}
