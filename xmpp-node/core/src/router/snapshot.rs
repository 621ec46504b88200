//! The whole state as bytes.
//!
//! ```text
//! snapshot = version u8 (9), section of the kernel, text of all queued stanzas, section of the routes?, section of a module*, 0 u64
//! section  = length u64, then in postcard: tag, version of the section, content
//! ```
//! Integers are little-endian. A module whose state is the default has no section. Below level 5, `legacy` writes the versions 5 to 8.
//!
//! A snapshot is written from a clone that shares users, sessions and rooms with the state, so writing does not block `apply`. Values
//! are encoded directly into the file and decoded directly from it, so the encoded state is never in memory.

pub(super) mod metadata;
pub(super) mod section;

use std::collections::BTreeMap;
use std::io::{self, Read, Write};

use super::{
    AnonymousUser, Domain, Level, LimitChange, Malformed, Newer, Polling, Router, SessionId, User,
    legacy,
};
use crate::jid::Jid;
use crate::module::{Listed, Module, Stored};
use crate::modules::each_module;
use metadata::Metadata;
use section::{SectionReader, UNREADABLE, write_section};

const VERSION: u8 = 9;
/// The tag and the version of the kernel's section.
const KERNEL: (&str, u32) = ("kernel", 1);
/// The same for what routes have besides their sessions.
const ROUTES: (&str, u32) = ("routes", 1);

/// The kernel's section after the level: former clusters, budgets, domains, and all else but texts.
type Kernel = (
    Vec<(String, u64)>,
    Vec<(String, Option<u64>)>,
    BTreeMap<String, Domain>,
    Metadata<(u32, Option<Box<Polling>>), Option<Box<AnonymousUser>>>,
);

/// The section of a module: its three kinds of state.
type Section<M> = (
    <M as Module>::State,
    Vec<(Jid, <M as Module>::User)>,
    Vec<(SessionId, <M as Module>::Session)>,
);

impl Router {
    /// Writes the state in the form that [`Self::read_snapshot`] reads.
    ///
    /// # Errors
    /// Any error of `out`.
    pub fn write_snapshot(&self, out: &mut dyn Write) -> io::Result<()> {
        if self.level < Level::SECTIONS {
            return legacy::snapshot::write(self, out);
        }
        let metadata = metadata::of(
            self,
            |it| (it.detach_seconds, &it.polling),
            |jid, it| (jid.as_str(), it.temporary.clone()),
        );
        out.write_all(&[VERSION])?;
        write_section(
            out,
            &(
                KERNEL,
                self.level,
                &self.former,
                self.budgets_set(),
                &self.domains,
                metadata,
            ),
        )?;
        metadata::write_texts(self, out)?;
        if let Some(routes) = self.stored_routes() {
            write_section(out, &(ROUTES, routes))?;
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
        fn changed<'a, K, S: Stored + 'a>(
            all: impl Iterator<Item = (K, &'a S)>,
        ) -> Vec<(K, &'a S)> {
            let default = S::default();
            match size_of::<S>() {
                0 => Vec::new(),
                _ => all.filter(|(_, state)| **state != default).collect(),
            }
        }
        let state = &M::entry(&self.modules).state;
        let users = changed(users.iter().map(|(jid, it)| (*jid, M::user(&it.slots))));
        let sessions = changed(self.sessions().map(|(id, it)| (id, M::session(&it.slots))));
        if users.is_empty() && sessions.is_empty() && *state == M::State::default() {
            return Ok(());
        }
        write_section(out, &(M::NAME, M::VERSION, state, users, sessions))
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
        if version > KERNEL.1 {
            return Err(invalid(Newer::new("section version", version)));
        }
        let level = read_level(&mut section)?;
        let (former, budgets, domains, metadata): Kernel = section.last_value()?;
        let mut router = metadata.restore(
            input,
            |it, added| (it.detach_seconds, it.polling) = added,
            |it, anonymous| it.temporary = anonymous,
        )?;
        (router.level, router.former, router.domains) = (level, former, domains);
        let budgets = LimitChange {
            budgets,
            ..LimitChange::default()
        };
        router
            .set_limits(&budgets)
            .map_err(|_| malformed(UNREADABLE))?;
        loop {
            let mut section = SectionReader::open(input)?;
            if section.remaining() == 0 {
                return Ok(router);
            }
            let (tag, version): (String, u32) = section.value()?;
            if (tag.as_str(), version) == ROUTES {
                router.restore_routes(section.last_value()?)?;
                continue;
            }
            let known = each_module!(M => tag == M::NAME && router.read_module::<M>(version, &mut section)?);
            if !known.contains(&true) {
                return Err(invalid(Newer::new("section version", version)));
            }
        }
    }

    /// Returns whether this build knows the version.
    fn read_module<M: Listed>(
        &mut self,
        version: u32,
        section: &mut SectionReader<'_>,
    ) -> io::Result<bool> {
        let (state, users, sessions): Section<M> = if version == M::VERSION {
            section.last_value()?
        } else {
            let Some(upgraded) = M::upgrade(version, &section.unread_bytes()?) else {
                return Ok(false);
            };
            match postcard::take_from_bytes(&upgraded) {
                Ok((section, [])) => section,
                _ => return Err(malformed(UNREADABLE)),
            }
        };
        M::entry_mut(&mut self.modules).state = state;
        for (jid, state) in users {
            self.restore_user::<M>(&jid, state);
        }
        for (id, state) in sessions {
            if let Some(session) = self.sessions.get_mut(&id) {
                *M::session_mut(&mut session.slots) = state;
            }
        }
        Ok(true)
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
