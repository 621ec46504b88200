//! HTTP File Upload (XEP-0363): slots, quotas and expiry. The service of a domain is at `upload.`
//! before it.
//!
//! The state has no entry for a file. A file is a [`Head`] in its user's collection, which the
//! [`FileId`] in its URL finds. Its content is in further rows, which a node proposes one by one,
//! or in a bucket. Only nodes have the key of the bucket, so the leader signs the URL of a slot,
//! and does each [`Deletion`].
//!
//! Quotas and expiry count by days in UTC, so the state has one number for each day, and one for
//! each user or bridge and day.

mod deletion;
mod file;
mod links;
mod retention;
mod service;
mod slots;
pub(crate) mod uploaders;
mod usage;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use xmpp_rules::file_retention::FOREVER;

pub use self::deletion::{bridge_of, is_owner, owners};
pub(super) use self::deletion::{delete, erase, is_uploader, withdraw};
pub use self::file::{FileId, Head, Keys, PART_BYTES};
pub use self::service::{address, is_served};
pub(super) use self::slots::MAX_DURATION;
pub use self::slots::{MAX_ATTEMPTS, SLOT_SECONDS, Slot};
use self::uploaders::{Bridges, DAY_BYTES, Usage};
use self::usage::{DAY, Day};
pub use self::usage::{Deletion, erased_bytes};
pub(crate) use self::usage::{bytes_of, bytes_of_bridges};
use super::erasure::{self, Target};
use super::store::{self, Collection, Content, Data, Owners, Row};
use super::{archive, shares};
use crate::jid::BareJid;
use crate::module::{Entity, Envelope, Event, Fact, Info, Module, Outcome, Stored};
use crate::router::{
    Added, ConfigureError, Digest, Effects, Level, Merged, Router, checksum_numbers, levels,
};

#[derive(Clone, Copy)]
pub(crate) struct Upload(());

const THIS: Upload = Upload(());

/// What administrators have set.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    /// The URL below which `/upload` is, without a slash at its end.
    pub url: String,
    /// The largest file.
    pub file_bytes: u64,
    /// What one user may upload in a day.
    pub daily_bytes: u64,
    /// What the files in the store, or those in the bucket, may take together, or
    /// [`DEFAULT_QUOTA`]. See [`total_bytes`].
    pub total_bytes: u64,
    /// The whole days for which a file stays. See [`retention`] for the special values.
    pub days: u32,
    /// Whether new files go to a bucket.
    pub has_bucket: bool,
    /// The settings as they were given, with the key of the bucket. Only nodes can read them.
    pub sealed: Vec<u8>,
}

/// The limits among the [`Settings`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "see `Settings`")]
pub struct Limits {
    pub file_bytes: u64,
    pub daily_bytes: u64,
    pub total_bytes: u64,
}

impl Settings {
    /// The limits of uploads, as they are stored.
    pub const fn limits(&self) -> Limits {
        Limits {
            file_bytes: self.file_bytes,
            daily_bytes: self.daily_bytes,
            total_bytes: self.total_bytes,
        }
    }
}

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Grants slots with these settings, if the cluster has a store. The first such command also
    /// sets the [`Keys`].
    Set(Settings, Keys),
    /// Grants no more slots. The files stay until they expire. Below level 6, it drops
    /// [`Settings::sealed`].
    Stop,
    /// Begins the attempt with this number to fill a slot, if it is the next one. It ends the
    /// attempt before.
    Begin(FileId, u8),
    /// Adds the part with this index, if it is the next one of this attempt. The last part finishes
    /// the file.
    Part(FileId, u8, u16, Data),
    /// Answers the request for a slot in the bucket with this URL for the PUT.
    Sign(FileId, String),
    /// The bucket no longer has these objects.
    Deleted(Deletion),
    /// Replaces the limits, if [`Settings::sealed`] still has this value. Only nodes can tell from
    /// it which limits are defaults.
    UpdateLimits(Vec<u8>, Limits),
}

levels!(Command {
    Set | Stop | Begin | Part | Sign | Deleted => Level::UPLOAD,
    UpdateLimits => Level::UPLOAD_DEFAULTS,
});

/// The state of the whole cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Uploads {
    is_on: bool,
    /// The settings. They stay when upload is switched off, since files still expire.
    settings: Option<Settings>,
    keys: Keys,
    /// [`Settings::sealed`] of the last settings with a bucket, for as long as that has files.
    bucket: Option<Vec<u8>>,
    slots: BTreeMap<FileId, Slot>,
    slot_bytes: u64,
    /// No slot ends before this time.
    slots_due: u64,
    days: BTreeMap<u32, Day>,
    /// The files of all earlier days are erased.
    first_day: u32,
    deletions: BTreeSet<Deletion>,
    parts: u64,
    pub(crate) bridges: Merged<Bridges>,
    follows_archive: Added<{ Level::FILES_FOLLOW_ARCHIVE.0 }, bool>,
}

/// The state.
pub fn uploads(router: &Router) -> &Uploads {
    router.state(THIS)
}

/// As [`Settings::total_bytes`], it lets the quota follow the disks of the stores, or else the size
/// of the cluster. It needs level 6.
pub const DEFAULT_QUOTA: u64 = 0;

/// The quota for all files that is in effect with these settings.
pub fn total_bytes(router: &Router, settings: &Settings) -> u64 {
    match settings.total_bytes {
        DEFAULT_QUOTA if let Some(space) = shares::space_for_files(router) => {
            uploads(router).bytes(false) + space
        }
        DEFAULT_QUOTA if router.level() >= Level::UPLOAD_SIZED_QUOTA => {
            router.size().file_bytes(router.lasting_users() as u64)
        }
        bytes => bytes,
    }
}

/// Whether the quota needs the nodes' reports of their disks.
pub fn follows_disks(router: &Router) -> bool {
    let settings = uploads(router).settings();
    router.level() >= Level::UPLOAD_DISK_QUOTA
        && settings.is_some_and(|it| it.total_bytes == DEFAULT_QUOTA)
}

/// Whether a file is out of service at the time `now`: it is beyond a pending retention, or the
/// erasure of its uploader is pending.
pub fn is_hidden(router: &Router, file: FileId, now: u64) -> bool {
    let is_uploader = |target: &Target| matches!(target, Target::User(user) if user.entity().is_some_and(|it| is_owner(router, it, file)));

    erasure::schedule(router)
        .iter()
        .any(|(it, _)| is_uploader(it))
        || erasure::pending_retention(router, Content::Files)
            .is_some_and(|days| is_beyond(file, days, now))
}

/// The collection with the files of a user, if the user has ever uploaded one.
pub fn collection_of(router: &Router, user: BareJid<'_>) -> Option<Collection> {
    let number = router.user_state(THIS, user)?.collection();
    (number != 0).then_some(Collection {
        content: Content::Files,
        number,
    })
}

/// Whether a file is in this collection.
pub const fn is_in(file: FileId, collection: Collection) -> bool {
    file.collection == collection.number
}

/// Whether a retention of so many days would erase a file at the time `now`.
pub fn is_beyond(file: FileId, days: u32, now: u64) -> bool {
    usage::day_of(file.time) < usage::day_of(now).saturating_sub(days)
}

/// The URL and the head of the file that a row of such a collection describes.
pub fn file_in(router: &Router, collection: Collection, row: &Row) -> Option<(String, Head)> {
    let (file, head) = FileId::of_row(collection, row)?;
    let state = uploads(router);
    let url = state.keys.url(&state.last_settings()?.url, file, &head);
    Some((url, head))
}

/// Whether the journal has space for a part now.
pub fn takes_part(router: &Router) -> bool {
    store::has_space_for_file(router, PART_BYTES)
}

impl Uploads {
    /// The settings, while slots are granted.
    pub fn settings(&self) -> Option<&Settings> {
        self.settings.as_ref().filter(|_| self.is_on)
    }

    /// The last settings, also while no slots are granted.
    pub const fn last_settings(&self) -> Option<&Settings> {
        self.settings.as_ref()
    }

    /// The keys, if upload was ever switched on.
    pub fn keys(&self) -> Option<Keys> {
        self.settings.as_ref().map(|_| self.keys)
    }

    /// The sealed settings that name the bucket, while it takes or has files.
    pub fn bucket(&self) -> Option<&[u8]> {
        self.bucket.as_deref()
    }

    /// The slots that wait for their files or for their signatures.
    pub fn slots(&self) -> &BTreeMap<FileId, Slot> {
        &self.slots
    }

    /// What is still to be deleted in the bucket.
    pub fn deletions(&self) -> &BTreeSet<Deletion> {
        &self.deletions
    }

    /// The number of deletions that wait for the end of [`Deletion::HOLD`], if that is in force.
    pub fn held_deletions(&self) -> Option<usize> {
        let is_held = self.deletions.contains(&Deletion::HOLD);
        is_held.then(|| self.deletions.len() - 1)
    }

    /// Whether files have no retention of their own.
    pub fn follows_archive(&self) -> bool {
        *self.follows_archive
    }

    /// The number of all parts that were ever taken. Nodes pace themselves by it.
    pub fn parts(&self) -> u64 {
        self.parts
    }

    /// The bytes of all files and slots in the bucket, or in the store.
    pub fn bytes(&self, in_bucket: bool) -> u64 {
        let days = self.days.values();
        days.map(|it| it.bytes[usize::from(in_bucket)]).sum()
    }

    /// The days for which files are kept; 0 if upload was never switched on. A shorter retention
    /// may be [pending](erasure::pending_retention).
    pub fn kept_days(&self) -> u32 {
        self.settings.as_ref().map_or(0, |it| it.days)
    }

    fn forget_unused_bucket(&mut self) {
        let is_used = self.settings().is_some_and(|it| it.has_bucket)
            || !self.deletions.is_empty()
            || self.days.values().any(|it| it.has_objects);
        self.bucket.take_if(|_| !is_used);
    }
}

impl Stored for Uploads {
    fn size(&self) -> u64 {
        self.slot_bytes + DAY_BYTES * (self.days.len() + self.deletions.len()) as u64
    }

    fn checksum(&self) -> u64 {
        self.settings.as_ref().map_or(0, |_| {
            let last = self.days.values().next_back().map_or([0; 2], |it| it.bytes);
            let first_day = u64::from(self.first_day) | (u64::from(self.follows_archive()) << 32);
            checksum_numbers([
                self.size(),
                self.slots_due,
                first_day,
                self.parts,
                last[0],
                last[1],
            ])
        })
    }
}

impl Module for Upload {
    const SINCE: Level = Level::UPLOAD;
    const XEPS: &[(u16, &str)] = &[(363, "HTTP File Upload")];
    const HAS_BUDGET: bool = true;

    type State = Uploads;
    type User = Usage;
    type Session = ();
    type Command = Command;

    fn outbound(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
        service::answer(cx, envelope)
    }

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        match event {
            Event::Revoked(user) if cx.level() >= Level::REVOKED_SLOTS => {
                slots::revoke(cx, user.as_str());
            }
            Event::Tick => {
                slots::expire(cx);
                usage::reopen_days(cx);
                usage::expire(cx);
            }
            Event::Erasure(target @ &Target::Retention(Content::Files, days), step) => {
                retention::take_step(cx, target, days, step);
            }
            Event::ArchiveRetentionChanged(days) => retention::follow(cx, days),
            // The keys name the folders, so a bucket that is added later may be shared too.
            Event::Restored if uploads(cx).keys().is_some() => {
                cx.change_state(THIS, |it| it.deletions.insert(Deletion::HOLD));
            }
            _ => {}
        }
    }

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        match command {
            Command::Set(..) if !store::is_on(cx) => return Err(ConfigureError::Unknown),
            Command::Set(mut settings, keys) => {
                settings.days = retention::set(cx, settings.days);
                cx.change_state(THIS, |it| {
                    it.keys = it.keys().unwrap_or(keys);
                    if settings.has_bucket {
                        it.bucket = Some(settings.sealed.clone());
                    }
                    (it.is_on, it.settings) = (true, Some(settings));
                    it.forget_unused_bucket();
                });
            }
            Command::Stop => {
                let keeps_settings = cx.level() >= Level::UPLOAD_KEEPS_SETTINGS;
                cx.change_state(THIS, |it| {
                    it.is_on = false;
                    if let Some(settings) = it.settings.as_mut().filter(|_| !keeps_settings) {
                        settings.sealed.clear();
                    }
                    it.forget_unused_bucket();
                });
            }
            Command::Begin(file, attempt) => slots::begin(cx, file, attempt)?,
            Command::Part(file, attempt, index, data) => {
                slots::take_part(cx, file, (attempt, index), data)?;
            }
            Command::Sign(file, url) => slots::sign(cx, file, &url)?,
            Command::Deleted(deletion) => cx.change_state(THIS, |it| {
                it.deletions.remove(&deletion);
                it.forget_unused_bucket();
            }),
            Command::UpdateLimits(sealed, limits) => update_limits(cx, &sealed, limits)?,
        }
        Ok(())
    }

    fn user_removed(cx: &mut Effects<'_>, user: BareJid<'_>, usage: Usage) {
        usage::erase(cx, user, &usage);
    }

    fn user_renamed(cx: &mut Effects<'_>, _: BareJid<'_>, new: BareJid<'_>) {
        slots::rename_owner(cx, new.as_str());
    }

    fn level_raised(cx: &mut Effects<'_>) {
        if cx.level() == Level::UPLOAD_DOMAIN_USAGE {
            usage::count_domains(cx);
        }
        if cx.level() == Level::FILES_FOLLOW_ARCHIVE {
            retention::replace_earlier_default(cx);
        }
        if cx.level() == Level::REFERENCES {
            retention::follow(cx, archive::settings(cx).days);
        }
    }

    fn deadline(state: &Uploads) -> Option<u64> {
        (!state.slots.is_empty()).then_some(state.slots_due)
    }

    fn expiry(state: &Uploads) -> Option<u64> {
        let days = state.settings.as_ref()?.days;
        let oldest = state.days.keys().next().filter(|_| days != FOREVER);
        oldest.map(|day| (u64::from(*day) + u64::from(days) + 1) * DAY)
    }

    fn digest_configuration(state: &Uploads, digest: &mut Digest) {
        state.settings().into_iter().for_each(|it| digest.add(it));
        if state.follows_archive() {
            digest.add(&"files follow the archive");
        }
    }

    fn collections(router: &Router, owners: &mut Owners) {
        owners.add_users(router, |it| Some(router.user_state(THIS, it)?.collection()));
        let bridges = uploaders::bridges(router).values();
        owners.numbers.extend(bridges.map(Usage::collection));
        owners.files_since = u64::from(uploads(router).first_day) * DAY;
    }

    #[inline]
    fn holds(router: &Router, fact: Fact<'_>) -> bool {
        matches!(fact, Fact::Uploads(domain) if is_served(router, domain))
            && uploads(router).settings().is_some()
    }

    fn describe(router: &Router, entity: Entity<'_>, info: &mut Info) {
        if let Entity::Server(domain) = entity {
            info.items.extend(service::listed(router, domain));
        }
    }
}

fn update_limits(cx: &mut Effects<'_>, sealed: &[u8], new: Limits) -> Result<(), ConfigureError> {
    cx.change_state(THIS, |it| {
        let settings = it.settings.as_mut().filter(|it| it.sealed == sealed);
        let settings = settings.ok_or(ConfigureError::Changed)?;
        settings.file_bytes = new.file_bytes;
        settings.daily_bytes = new.daily_bytes;
        settings.total_bytes = new.total_bytes;
        Ok(())
    })
}
