//! Checks the settings of the services for chat.

use super::ValidationError;
use crate::admin::Chat;

pub(in crate::admin) fn check(chat: &Chat) -> Option<ValidationError> {
    chat.archive_days
        .and_then(validate_days)
        .map(|rule| ValidationError::new("archive_days", rule))
        .or_else(|| {
            chat.archive_daily_bytes
                .filter(|it| *it < 1 << 20)
                .map(|_| ValidationError::new("archive_daily_bytes", "must be at least 1 MiB"))
        })
        .or_else(|| super::upload::check(chat.upload.as_ref()?))
}

pub(in crate::admin) fn validate_push_timeout(seconds: u32) -> Option<&'static str> {
    (seconds > 30 * 86_400).then_some("must be at most 2592000 (30 days)")
}

pub(in crate::admin) fn validate_organization(name: &str) -> Option<&'static str> {
    (name.chars().count() > 100 || name.contains(char::is_control))
        .then_some("must be one line of at most 100 characters")
}

pub(in crate::admin) fn validate_days(days: u32) -> Option<&'static str> {
    (!(1..=36_500).contains(&days)).then_some("must be 1 to 36500")
}
