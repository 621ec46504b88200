//! The whole state as bytes.
//!
//! ```text
//! snapshot = version u8 (9), section of the kernel, text of all queued stanzas, section of the routes?, section of a module*, 0 u64
//! section  = length u64, then in postcard: tag, version of the section, content
//! ```
//! Integers are little-endian. A module whose state is the default has no section. Below level 5,
//! `legacy` writes the versions 5 to 8.
//!
//! The level decides which fields a section has (see `format`), and so its version. Only the
//! kernel's section always has version 1, because it begins with the level itself.
//!
//! A snapshot is written from a clone that shares users, sessions and rooms with the state, so
//! writing does not block `apply`. Values are encoded directly into the file and decoded directly
//! from it, so the encoded state is never in memory.

pub(super) mod metadata;
pub(super) mod section;

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::io::{self, Read, Write};

use serde::Serialize;

use super::merged::{self, MergedSections};
use super::{
    AnonymousUser, Domain, Level, LimitChange, Malformed, Newer, Polling, Router, SessionId, User,
    format, legacy,
};
use crate::jid::Jid;
use crate::module::{Listed, Stored};
use crate::modules::each_module;
use metadata::Metadata;
use section::{SectionReader, UNREADABLE, write_section};

const VERSION: u8 = 9;
/// The tag and the version of the kernel's section.
const KERNEL_TAG: &str = "kernel";
const KERNEL_VERSION: u32 = 1;
/// The tag of the section for what routes have besides their sessions.
const ROUTES: &str = "routes";

/// The kernel's section after the level: former clusters, budgets, domains, and all else but texts.
type Kernel = (
    Vec<(String, u64)>,
    Vec<(String, Option<u64>)>,
    BTreeMap<String, Domain>,
    Metadata<(u32, Option<Box<Polling>>), Option<Box<AnonymousUser>>>,
);

/// The section of a module: its three kinds of state.
pub(super) type Section<S, U = (), C = ()> = (S, Vec<(Jid, U)>, Vec<(SessionId, C)>);

impl Router {
    /// Writes the state in the form that [`Self::read_snapshot`] reads.
    ///
    /// # Errors
    /// Any error of `out`.
    pub fn write_snapshot(&self, out: &mut dyn Write) -> io::Result<()> {
        if self.level < Level::SECTIONS {
            return legacy::snapshot::write(self, out);
        }
        format::writing(self.level, || self.write_sections(out))
    }

    fn write_sections(&self, out: &mut dyn Write) -> io::Result<()> {
        let metadata = metadata::of(
            self,
            |it| (it.detach_seconds, &it.polling),
            |jid, it| (jid.as_str(), it.temporary.clone()),
        );
        out.write_all(&[VERSION])?;
        write_section(
            out,
            &(
                (KERNEL_TAG, KERNEL_VERSION),
                self.level,
                &self.former,
                self.budgets_set(),
                &self.domains,
                metadata,
            ),
        )?;
        metadata::write_texts(self, out)?;
        if let Some(routes) = self.stored_routes() {
            write_section(out, &(ROUTES, self.level.section_version(), routes))?;
        }
        let users = self.users.iter().map(|(jid, user)| (jid.as_str(), user));
        let users: Vec<_> = users.collect();
        each_module!(M => self.write_module::<M>(&users, out)?);
        write_section(out, &())
    }

    fn write_module<M: Listed>(
        &self,
        users: &[(&str, &User)],
        out: &mut dyn Write,
    ) -> io::Result<()> {
        if self.level < Level::MERGED_SECTIONS {
            merged::write_before(M::NAME, self, users, out)?;
        }

        write_states(
            out,
            (M::NAME, self.level.section_version()),
            &M::entry(&self.modules).state,
            users.iter().map(|(jid, it)| (*jid, M::user(&it.slots))),
            self.sessions().map(|(id, it)| (id, M::session(&it.slots))),
        )
    }

    /// Reads the state that [`Self::write_snapshot`] wrote. `input` must end after it.
    ///
    /// # Errors
    /// Any error of `input`, and [`io::ErrorKind::InvalidData`] with a [`Malformed`] if the
    /// snapshot is incomplete, or with a [`Newer`] if only a newer build can read it.
    pub fn read_snapshot(input: &mut dyn Read) -> io::Result<Self> {
        let mut version = [0];
        input.read_exact(&mut version)?;
        let mut router = match version[0] {
            VERSION => Self::read_sections(input)?,
            older @ ..VERSION => legacy::snapshot::read(older, input)?,
            newer => return Err(invalid(Newer::new("snapshot version", newer))),
        };
        if input.read(&mut [0])? > 0 {
            return Err(malformed("snapshot has trailing bytes"));
        }
        each_module!(M => router.charge::<M>((0, router.count::<M>())));
        each_module!(M => M::entry_mut(&mut router.modules).holders = router.count_holders::<M>());
        Ok(router)
    }

    fn read_sections(input: &mut dyn Read) -> io::Result<Self> {
        let mut section = SectionReader::open(input)?;
        let (_, version): (String, u32) = section.value()?;
        if version > KERNEL_VERSION {
            return Err(invalid(Newer::new("section version", version)));
        }
        let level = read_level(&mut section)?;
        let kernel = format::reading(level, || section.last_value())?;
        format::reading(level, || Self::read_after_kernel(level, kernel, input))
    }

    fn read_after_kernel(level: Level, kernel: Kernel, input: &mut dyn Read) -> io::Result<Self> {
        let (former, budgets, domains, metadata) = kernel;
        let mut router = metadata.restore(
            input,
            |it, added| (it.detach_seconds, it.polling) = added,
            |it, anonymous| it.temporary = anonymous,
        )?;
        router.level = level;
        router.former = former;
        router.domains = domains;
        let budgets = LimitChange {
            budgets,
            ..LimitChange::default()
        };
        router
            .set_limits(&budgets)
            .map_err(|_| malformed(UNREADABLE))?;

        let mut merged = (level < Level::MERGED_SECTIONS).then(MergedSections::default);
        loop {
            let mut section = SectionReader::open(input)?;
            if section.remaining() == 0 {
                break;
            }
            router.read_section(&mut section, merged.as_mut())?;
        }
        if let Some(merged) = merged {
            merged.restore(&mut router);
        }
        Ok(router)
    }

    fn read_section(
        &mut self,
        section: &mut SectionReader<'_>,
        merged: Option<&mut MergedSections>,
    ) -> io::Result<()> {
        let (tag, version): (String, u32) = section.value()?;
        let newer = || invalid(Newer::new("section version", version));
        match version.cmp(&self.level.section_version()) {
            Ordering::Less => return Err(malformed(UNREADABLE)),
            Ordering::Equal => {}
            Ordering::Greater => return Err(newer()),
        }

        if tag == ROUTES {
            return self.restore_routes(section.last_value()?);
        }
        if let Some(merged) = merged
            && merged.read(&tag, section)?
        {
            return Ok(());
        }
        each_module!(M => if tag == M::NAME { return self.read_module::<M>(section) });
        Err(newer())
    }

    fn read_module<M: Listed>(&mut self, section: &mut SectionReader<'_>) -> io::Result<()> {
        let (state, users, sessions): Section<M::State, M::User, M::Session> =
            section.last_value()?;
        M::entry_mut(&mut self.modules).state = state;
        for (jid, state) in users {
            self.restore_user::<M>(&jid, state);
        }
        for (id, state) in sessions {
            if let Some(session) = self.sessions.get_mut(&id) {
                *M::session_mut(&mut session.slots) = state;
            }
        }
        Ok(())
    }

    pub(super) fn restore_user<M: Listed>(&mut self, jid: &Jid, state: M::User) {
        if let Some(jid) = jid.entity() {
            self.users
                .change(jid, |user| *M::user_mut(&mut user.slots) = state);
        }
    }

    /// Adds up the size of all state of a module.
    pub(super) fn count<M: Listed>(&self) -> u64 {
        let users = self.users.unordered().map(|it| M::user(&it.slots).size());
        let sessions = self
            .sessions
            .values()
            .map(|it| M::session(&it.slots).size());
        M::entry(&self.modules).state.size() + users.chain(sessions).sum::<u64>()
    }
}

/// Writes a [`Section`] with the states that differ from their defaults, if there are any.
pub(super) fn write_states<'a, S: Stored, U: Stored + 'a, C: Stored + 'a>(
    out: &mut dyn Write,
    head: (&str, u32),
    state: &S,
    users: impl Iterator<Item = (impl Serialize, &'a U)>,
    sessions: impl Iterator<Item = (impl Serialize, &'a C)>,
) -> io::Result<()> {
    let users = changed(users);
    let sessions = changed(sessions);
    if users.is_empty() && sessions.is_empty() && changed([((), state)].into_iter()).is_empty() {
        return Ok(());
    }
    write_section(out, &(head, state, users, sessions))
}

/// The states that differ from the default in a field that is written at this level.
fn changed<'a, K, S: Stored + 'a>(all: impl Iterator<Item = (K, &'a S)>) -> Vec<(K, &'a S)> {
    if size_of::<S>() == 0 {
        return Vec::new();
    }

    let default = S::default();
    let encoded = postcard::to_stdvec(&default).unwrap_or_default();
    // The encoding of a longer value stops at the end of this buffer.
    let mut buffer = encoded.clone();
    let mut is_encoded_alike =
        |state: &S| postcard::to_slice(state, &mut buffer).is_ok_and(|it| *it == *encoded);
    all.filter(|(_, state)| **state != default && !is_encoded_alike(state))
        .collect()
}

/// Reads the level by itself, since what follows an unknown level may have another form.
pub(super) fn read_level(section: &mut SectionReader<'_>) -> io::Result<Level> {
    section.value::<Level>()?.supported().map_err(invalid)
}

pub(super) fn malformed(what: &'static str) -> io::Error {
    invalid(Malformed(what))
}

fn invalid(error: impl std::error::Error + Send + Sync + 'static) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}
