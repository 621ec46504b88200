//! The part of the spec that says when members take over what a new operator would change.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

/// Controls when the pods are updated after an operator upgrade.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
pub enum UpdatePolicy {
    /// Update when you set the annotation `xmppcluster.dev/update` to the ID shown in the
    /// `UpdateAvailable` condition.
    OnRequest,
    /// Update automatically during `updateWindow`, one cluster at a time. Each update starts after
    /// all members of the previous cluster are healthy.
    Automatic,
}

/// The maintenance window in which updates may start. A running update continues after the window
/// ends.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct UpdateWindow {
    /// Days of the week in cron format, such as `Sat,Sun` or `1-5`. Default: every day.
    #[schemars(
        length(min = 1, max = 64),
        regex(
            pattern = r"^(\*|([0-7]|[A-Za-z]{3})(-([0-7]|[A-Za-z]{3}))?(,([0-7]|[A-Za-z]{3})(-([0-7]|[A-Za-z]{3}))?)*)$"
        )
    )]
    pub days: Option<String>,
    /// Hours of the day in cron format. For example, `2-4` means 02:00 to 04:59. Default: all
    /// hours.
    #[schemars(
        length(min = 1, max = 100),
        regex(pattern = r"^(\*|[0-9]{1,2}(-[0-9]{1,2})?(,[0-9]{1,2}(-[0-9]{1,2})?)*)$")
    )]
    pub hours: Option<String>,
    /// Time zone for `days` and `hours`, such as `Europe/Oslo`. Default `Etc/UTC`.
    #[schemars(length(min = 1, max = 100), regex(pattern = r"^[A-Za-z0-9_+/-]+$"))]
    pub time_zone: Option<String>,
}
