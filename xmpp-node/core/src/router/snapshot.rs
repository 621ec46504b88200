//! The whole state as bytes.
//!
//! ```text
//! snapshot = version u8 (9), section of the kernel, text of all queued stanzas, section of a module*, 0 u64
//! section  = length u64, then in postcard: tag, version of the section, content
//! ```
//! Integers are little-endian. A module whose state is the default has no section. Below level 5, `legacy` writes the versions 5 to 8.
//!
//! A snapshot is written and read section by section. It is written from a clone of the state that shares the queues and rosters
//! with the original. So even a full state does not double in memory, and writing a snapshot does not block `apply`.

pub(super) mod metadata;

use std::collections::BTreeMap;
use std::io::{self, Read, Write};

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{
    AnonymousUser, Domain, Level, LimitChange, Malformed, Newer, Polling, Router, SessionId, legacy,
};
use crate::jid::Jid;
use crate::module::{Listed, Module, Stored};
use crate::modules::each_module;
use metadata::Metadata;

const VERSION: u8 = 9;
/// The tag and the version of the kernel's section.
const KERNEL: (&str, u32) = ("kernel", 1);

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
        if self.level.is_legacy() {
            return legacy::snapshot::write(self, out);
        }
        let metadata = Metadata::new(
            self,
            |it| (it.detach_seconds, &it.polling),
            |jid, it| (jid.as_str(), it.temporary.clone()),
        );
        out.write_all(&[VERSION])?;
        write_framed(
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
        each_module!(M => self.write_section::<M>(out)?);
        write_framed(out, &())
    }

    fn write_section<M: Listed>(&self, out: &mut dyn Write) -> io::Result<()> {
        fn is_set<K, S: Stored>((_, state): &(K, &S)) -> bool {
            **state != S::default()
        }
        let state = &M::entry(&self.modules).state;
        let users = self
            .users
            .iter()
            .map(|(jid, user)| (jid.as_str(), M::user(&user.slots)));
        let sessions = self.sessions().map(|(id, it)| (id, M::session(&it.slots)));
        let (users, sessions): (Vec<_>, Vec<_>) = (
            users.filter(is_set).collect(),
            sessions.filter(is_set).collect(),
        );
        if users.is_empty() && sessions.is_empty() && !is_set(&((), state)) {
            return Ok(());
        }
        write_framed(out, &(M::NAME, M::VERSION, state, users, sessions))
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
        let section = read_framed(input)?;
        let ((_, version), rest): ((String, u32), _) = take(&section)?;
        if version > KERNEL.1 {
            return Err(invalid(Newer::new("section version", version)));
        }
        let (level, rest) = take_level(rest)?;
        let (former, budgets, domains, metadata): Kernel = decode(rest)?;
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
            .map_err(|_| malformed("unreadable snapshot"))?;
        loop {
            let section = read_framed(input)?;
            if section.is_empty() {
                return Ok(router);
            }
            let ((tag, version), content): ((String, u32), _) = take(&section)?;
            let known =
                each_module!(M => tag == M::NAME && router.read_section::<M>(version, content)?);
            if !known.contains(&true) {
                return Err(invalid(Newer::new("section version", version)));
            }
        }
    }

    /// Returns whether this build knows the version.
    fn read_section<M: Listed>(&mut self, version: u32, content: &[u8]) -> io::Result<bool> {
        let (state, users, sessions): Section<M> = match M::upgrade(version, content) {
            Some(upgraded) => decode(&upgraded)?,
            None if version == M::VERSION => decode(content)?,
            None => return Ok(false),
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
        let users = self.users.values().map(|it| M::user(&it.slots).size());
        let sessions = self
            .sessions
            .values()
            .map(|it| M::session(&it.slots).size());
        M::entry(&self.modules).state.size() + users.chain(sessions).sum::<u64>()
    }
}

/// Writes a value behind its length.
pub(super) fn write_framed(out: &mut dyn Write, value: &impl Serialize) -> io::Result<()> {
    let bytes = postcard::to_stdvec(value).map_err(io::Error::other)?;
    out.write_all(&(bytes.len() as u64).to_le_bytes())?;
    out.write_all(&bytes)
}

pub(super) fn read_framed(input: &mut dyn Read) -> io::Result<Vec<u8>> {
    let mut length = [0; 8];
    input.read_exact(&mut length)?;
    // The vector grows with the bytes that arrive, not with the length that was announced.
    let (length, mut bytes) = (u64::from_le_bytes(length), Vec::new());
    if (Read::take(input, length).read_to_end(&mut bytes)? as u64) < length {
        return Err(malformed("unreadable snapshot"));
    }
    Ok(bytes)
}

/// Reads the level by itself, since what follows an unknown level may have another form.
pub(super) fn take_level(bytes: &[u8]) -> io::Result<(Level, &[u8])> {
    let (level, rest): (Level, _) = take(bytes)?;
    Ok((level.supported().map_err(invalid)?, rest))
}

pub(super) fn take<T: DeserializeOwned>(bytes: &[u8]) -> io::Result<(T, &[u8])> {
    postcard::take_from_bytes(bytes).map_err(|_| malformed("unreadable snapshot"))
}

pub(super) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> io::Result<T> {
    match take(bytes)? {
        (value, []) => Ok(value),
        _ => Err(malformed("unreadable snapshot")),
    }
}

pub(super) fn malformed(what: &'static str) -> io::Error {
    invalid(Malformed(what))
}

fn invalid(error: impl std::error::Error + Send + Sync + 'static) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}
