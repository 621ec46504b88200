//! Checks of the requests about invitations of users.

use super::{address, count, field, upload};
use crate::admin::UserInvitation;
use crate::config::ValidationError;

/// Maximum number of users and domains that may invite new users.
const MAX_INVITERS: usize = 100;

pub(in crate::admin) fn invitee(
    name: Option<&str>,
    domain: Option<&str>,
) -> Option<ValidationError> {
    let both = name
        .and(domain)
        .map(|_| "must be omitted if a name is given; use the full address as the name");
    field("domain", both).or_else(|| address(name?))
}

pub(in crate::admin) fn uses(uses: Option<u32>, is_personal: bool) -> Option<ValidationError> {
    let reason = match uses? {
        0 | 10_001.. => Some("must be 1 to 10000"),
        2.. if is_personal => {
            Some("a link for several people cannot have a name or a display name")
        }
        _ => None,
    };
    field("uses", reason)
}

pub(in crate::admin) fn lifetime(seconds: Option<u32>) -> Option<ValidationError> {
    let invalid = seconds.filter(|it| !UserInvitation::SECONDS.contains(it));
    field(
        "valid_seconds",
        invalid.map(|_| "must be 1 to 7776000 seconds (90 days)"),
    )
}

pub(in crate::admin) fn settings(
    inviters: Option<&[String]>,
    url: Option<&str>,
) -> Option<ValidationError> {
    let url = url
        .filter(|it| !it.is_empty())
        .and_then(upload::validate_url);
    field("url", url).or_else(|| count("inviters", inviters?.len(), 0..=MAX_INVITERS))
}
