//! The log macros of this crate, `xmpp-observability` and `xmpp-replication`, with the arguments of
//! those in `tracing`.
//!
//! Users filter and query logs by targets such as `xmpp_node::replication::consensus`. So a target
//! is the module's path in the library `xmpp_node`, whichever crate contains the module.

#[doc(hidden)]
pub use {const_str, tracing};

/// The log target of the calling module.
#[macro_export]
macro_rules! log_target {
    () => {
        $crate::log::const_str::replace!(
            $crate::log::const_str::replace!(
                $crate::log::const_str::replace!(module_path!(), "xmpp_base", "xmpp_node"),
                "xmpp_observability",
                "xmpp_node::observability"
            ),
            "xmpp_replication",
            "xmpp_node::replication"
        )
    };
}

/// Logs an event at the level ERROR.
#[macro_export]
macro_rules! error {
    ($($event:tt)+) => { $crate::log::tracing::error!(target: $crate::log_target!(), $($event)+) };
}

/// Logs an event at the level WARN.
#[macro_export]
macro_rules! warn {
    ($($event:tt)+) => { $crate::log::tracing::warn!(target: $crate::log_target!(), $($event)+) };
}

/// Logs an event at the level INFO.
#[macro_export]
macro_rules! info {
    ($($event:tt)+) => { $crate::log::tracing::info!(target: $crate::log_target!(), $($event)+) };
}

/// Logs an event at the level DEBUG.
#[macro_export]
macro_rules! debug {
    ($($event:tt)+) => { $crate::log::tracing::debug!(target: $crate::log_target!(), $($event)+) };
}
