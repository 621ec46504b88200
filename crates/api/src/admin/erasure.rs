//! Erasures with a grace period: the target goes out of service at once, and its data is kept until
//! a deadline.

use std::fmt;
use std::str::FromStr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::time::Timestamp;

/// The maximum grace period, ten years, in seconds.
pub const MAX_GRACE_SECONDS: u64 = 3650 * 86_400;
/// The maximum number of targets in one request.
pub const MAX_ERASURE_TARGETS: usize = 1000;

/// The target of an erasure. The text form is `user/ann`, `room-service/DOMAIN`, `domain/DOMAIN`,
/// `archive/DAYS`, `files/DAYS`, `room-archive/ROOM/DAYS`, `offline-messages`, `room-files` or
/// `left-files`.
#[derive(
    Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum ErasureTarget {
    /// A user with its contacts, archive, keys, files and room memberships.
    User {
        /// The user's address. The domain can be omitted for the first domain.
        name: String,
    },
    /// A room service with its rooms and their archives.
    RoomService {
        /// The domain of the rooms.
        domain: String,
    },
    /// A domain other than the first domain. Schedule the erasure of its users first.
    Domain {
        /// The domain.
        name: String,
    },
    /// Archived messages older than a new, shorter retention period.
    Archive {
        /// The new retention, 1 to 36500 days.
        days: u32,
    },
    /// Uploaded files older than a new, shorter retention period.
    Files {
        /// The new retention, 1 to 36500 days.
        days: u32,
    },
    /// The messages of one room that are older than its new retention. Requires level 9.
    RoomArchive {
        /// Name or address of the room.
        name: String,
        /// The new retention, 1 to 36500 days.
        days: u32,
    },
    /// Offline messages beyond the archive's retention: see `expire_offline`. Requires level 9.
    OfflineMessages {},
    /// The files of messages that the retention of a room ends from now on. Requires level 10.
    RoomFiles {},
    /// The files that earlier releases kept without a message. `list_left_files` names them.
    LeftFiles {},
}

impl ErasureTarget {
    /// Describes the target for use in a sentence: `the user ann`.
    #[must_use]
    pub fn described(&self) -> String {
        match self {
            Self::User { name } => format!("the user {name}"),
            Self::RoomService { domain } => format!("the rooms at {domain}"),
            Self::Domain { name } => format!("the domain {name}"),
            Self::Archive { days: 1 } => "archived messages older than 1 day".to_owned(),
            Self::Archive { days } => format!("archived messages older than {days} days"),
            Self::Files { days: 1 } => "files older than 1 day".to_owned(),
            Self::Files { days } => format!("files older than {days} days"),
            Self::RoomArchive { name, days } => {
                let messages = Self::Archive { days: *days }.described();
                format!("{messages} in the room {name}")
            }
            Self::OfflineMessages {} => "offline messages beyond the retention period".to_owned(),
            Self::RoomFiles {} => "the files of messages that expire in rooms".to_owned(),
            Self::LeftFiles {} => "the files that no stored message names".to_owned(),
        }
    }

    /// Whether the data stays in service during the grace period.
    #[must_use]
    pub const fn stays_in_service(&self) -> bool {
        matches!(
            self,
            Self::OfflineMessages {} | Self::RoomFiles {} | Self::LeftFiles {}
        )
    }
}

impl fmt::Display for ErasureTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::User { name } => write!(f, "user/{name}"),
            Self::RoomService { domain } => write!(f, "room-service/{domain}"),
            Self::Domain { name } => write!(f, "domain/{name}"),
            Self::Archive { days } => write!(f, "archive/{days}"),
            Self::Files { days } => write!(f, "files/{days}"),
            Self::RoomArchive { name, days } => write!(f, "room-archive/{name}/{days}"),
            Self::OfflineMessages {} => f.write_str("offline-messages"),
            Self::RoomFiles {} => f.write_str("room-files"),
            Self::LeftFiles {} => f.write_str("left-files"),
        }
    }
}

impl FromStr for ErasureTarget {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        const FORMS: &str = "must be user/NAME, room-service/DOMAIN, domain/DOMAIN, archive/DAYS, files/DAYS, \
             room-archive/ROOM/DAYS, offline-messages, room-files or left-files";
        match text {
            "offline-messages" => return Ok(Self::OfflineMessages {}),
            "room-files" => return Ok(Self::RoomFiles {}),
            "left-files" => return Ok(Self::LeftFiles {}),
            _ => {}
        }

        let parts = text.split_once('/').filter(|(_, name)| !name.is_empty());
        let (kind, name) = parts.ok_or(FORMS)?;
        let days = name.parse().map_err(|_| FORMS);
        let name = name.to_owned();
        match kind {
            "user" => Ok(Self::User { name }),
            "room-service" => Ok(Self::RoomService { domain: name }),
            "domain" => Ok(Self::Domain { name }),
            "archive" => Ok(Self::Archive { days: days? }),
            "files" => Ok(Self::Files { days: days? }),
            "room-archive" => {
                let (room, days) = name.split_once('/').ok_or(FORMS)?;
                Ok(Self::RoomArchive {
                    name: room.to_owned(),
                    days: days.parse().map_err(|_| FORMS)?,
                })
            }
            _ => Err(FORMS),
        }
    }
}

/// An erasure scheduled for the end of a grace period.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PendingErasure {
    /// The target to erase.
    pub target: ErasureTarget,
    /// When the grace period began.
    pub since: Timestamp,
    /// When the target's data will be erased.
    pub due: Timestamp,
}

/// The pending erasures of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ErasureStatus {
    /// The number of pending erasures.
    pub count: u64,
    /// The next 20 erasures, sorted by deadline.
    pub next: Vec<PendingErasure>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_target_is_read_as_it_is_written() {
        for text in [
            "user/ann",
            "user/ann@other.example.test",
            "room-service/conference.example.test",
            "domain/other.example.test",
            "archive/3",
            "files/30",
            "room-archive/hall@conference.example.test/7",
            "offline-messages",
            "room-files",
            "left-files",
        ] {
            let target: ErasureTarget = text.parse().expect("a target");
            assert_eq!(target.to_string(), text);
        }
        for text in ["", "ann", "user/", "room/a", "archive/x", "files/-1"] {
            assert!(text.parse::<ErasureTarget>().is_err(), "{text}");
        }
    }
}
