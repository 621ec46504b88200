//! A capacity in words.

use bytesize::ByteSize;
use xmpp_node_api::status::{Capacity, Resource};

/// The use of a resource in one line, such as `1.0 GiB of 4.0 GiB used; full in about 12 days at
/// the current growth rate`.
pub fn capacity_text(capacity: &Capacity) -> String {
    let used = ByteSize(capacity.used);
    let limit = ByteSize(capacity.limit);
    let usage = match capacity.resource {
        Resource::Users => format!("{} of {} users", capacity.used, capacity.limit),
        Resource::Disk | Resource::StoreDisk => format!(
            "{} free above the reserve; the node's data uses {used}",
            ByteSize(capacity.free())
        ),
        Resource::Backups => {
            format!("the retained backups and the next backup need {used} of {limit}")
        }
        _ => format!("{used} of {limit} used"),
    };
    match capacity.days_left {
        Some(days @ 2..) => {
            format!("{usage}; full in about {days} days at the current growth rate")
        }
        Some(_) if capacity.free() > 0 => {
            format!("{usage}; full in less than 2 days at the current growth rate")
        }
        _ => usage,
    }
}
