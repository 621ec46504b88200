//! The values that say how long uploaded files stay, in days.

/// As the days of a command, it lets files follow the archive, from
/// [`Level::FILES_FOLLOW_ARCHIVE`](crate::Level::FILES_FOLLOW_ARCHIVE) on.
pub const FOLLOW_ARCHIVE: u32 = 0;
/// The retention in force while files never expire.
pub const FOREVER: u32 = u32::MAX;
/// The default below that level. No file that follows the archive goes earlier.
pub const EARLIER_DEFAULT_DAYS: u32 = 30;

/// The retention of files that follow an archive with this one.
pub fn following(archive_days: Option<u32>) -> u32 {
    archive_days.unwrap_or(FOREVER).max(EARLIER_DEFAULT_DAYS)
}
