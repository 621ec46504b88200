//! Reads XEP-0227 as Prosody, ejabberd and [`Writer`] write it. An include must stay in the folder
//! of the document.

mod account;
mod extension;
mod for_ejabberd;
mod photo;
mod user;
mod write;

use std::collections::BTreeSet;
use std::fs::File;
use std::io::BufReader;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use percent_encoding::percent_decode_str;

pub use self::write::Writer;
use crate::Error;
use crate::input::{Input, TRUNCATED, resolve_within};
use crate::piece::Collector;
use crate::xml::{self, Element};

const PIE: &str = "urn:xmpp:pie:0";
/// The namespace of drafts of the standard, which old releases of ejabberd write.
const DRAFT: &str = "http://www.xmpp.org/extensions/xep-0227.html#ns";
const SCRAM: &str = "urn:xmpp:pie:0#scram";
const ARCHIVE: &str = "urn:xmpp:pie:0#mam";
/// For what the standard lacks: rooms, publish-subscribe services, shared groups, the
/// restrictions of domains, and that a user is disabled.
const EXTENSION: &str = "urn:xmpp-cluster:pie:0";
const INCLUDE: &str = "http://www.w3.org/2001/XInclude";
const FORWARD: &str = "urn:xmpp:forward:0";
const ROSTER: &str = "jabber:iq:roster";
const PRIVATE: &str = "jabber:iq:private";
const PRIVACY: &str = "jabber:iq:privacy";
const PUBSUB: &str = "http://jabber.org/protocol/pubsub";
const PUBSUB_OWNER: &str = "http://jabber.org/protocol/pubsub#owner";
/// How many files may include one another.
const MAX_INCLUDE_DEPTH: usize = 8;

type Reader<'a> = xml::Reader<'a, BufReader<File>>;

/// What the element that is read stands in.
#[derive(Clone, Copy)]
enum Parent<'a> {
    None,
    ServerData,
    Host(&'a str),
    Owner(&'a str),
}

/// The documents of one folder.
pub(crate) struct Documents<'a> {
    folder: &'a Path,
    out: &'a mut Collector,
    /// The files that are open, of which each includes the next.
    open: Vec<PathBuf>,
    /// The files that were included. Each may be so once, or a few files could make the work
    /// endless.
    included: BTreeSet<PathBuf>,
}

impl<'a> Documents<'a> {
    pub(crate) const fn new(folder: &'a Path, out: &'a mut Collector) -> Self {
        Self {
            folder,
            out,
            open: Vec::new(),
            included: BTreeSet::new(),
        }
    }

    /// Reads a document, which may also be the file of one host.
    pub(crate) fn read(&mut self, path: &Path) -> Result<(), Error> {
        self.file(path, Parent::None)
    }

    /// Reads these files of the folder, each once, whether or not another includes it.
    pub(crate) fn read_all(&mut self, paths: Vec<PathBuf>) -> Result<(), Error> {
        let mut parts = Vec::new();
        for path in paths {
            let read = resolve_within(self.folder, &path).and_then(|real| {
                match Input::with(&path, |it| Reader::new(it).child())? {
                    Some(root) if root.name == "server-data" => self.read(&path)?,
                    _ => parts.push((path.clone(), real)),
                }
                Ok(())
            });
            self.checked(&path, read)?;
        }
        parts.retain(|it| !self.included.contains(&it.1));
        parts.iter().try_for_each(|(path, _)| {
            let read = self.read(path);
            self.checked(path, read)
        })
    }

    /// Skips the rest of a damaged file `USER@DOMAIN.xml`. Any other file may have all users, so
    /// its error ends the read.
    fn checked(&mut self, path: &Path, read: Result<(), Error>) -> Result<(), Error> {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        match name.strip_suffix(".xml").filter(|it| it.contains('@')) {
            Some(owner) if read.is_err() => {
                self.open.clear();
                self.out.restrict_nodes(owner);
                self.out.skip_state("files", (owner, &name), read)
            }
            _ => read,
        }
    }

    fn file(&mut self, path: &Path, parent: Parent<'_>) -> Result<(), Error> {
        self.open.push(path.to_owned());
        Input::with(path, |input| {
            let mut reader = Reader::new(input);
            let root = reader.child()?.ok_or(TRUNCATED)?;
            self.element(&mut reader, root, parent)?;
            reader.end()
        })?;
        self.open.pop();
        Ok(())
    }

    fn include(&mut self, include: &Element, parent: Parent<'_>) -> Result<(), Error> {
        let href = percent_decode_str(include.required("href")?).decode_utf8_lossy();
        if href.contains("://")
            || include.attribute("xpointer").is_some()
            || include.attribute("parse").is_some_and(|it| it != "xml")
        {
            return Err(
                "an include must refer to a whole XML file inside the export directory".into(),
            );
        }
        let beside = self
            .open
            .last()
            .and_then(|it| it.parent())
            .unwrap_or(self.folder);
        let path = beside.join(&*href);
        if !self.included.insert(resolve_within(self.folder, &path)?)
            || self.open.len() >= MAX_INCLUDE_DEPTH
        {
            return Err(
                format!("{href} is included twice, or the includes are nested more than {MAX_INCLUDE_DEPTH} files deep").into(),
            );
        }
        self.file(&path, parent)
    }

    /// Reads the rest of the element that has this start tag.
    fn element(
        &mut self,
        reader: &mut Reader<'_>,
        start: Element,
        parent: Parent<'_>,
    ) -> Result<(), Error> {
        let namespace = if start.namespace == DRAFT {
            PIE
        } else {
            &start.namespace
        };
        // A user reports all its unknown attributes, and so do the parts of an owner.
        if namespace == PIE && start.name != "user" {
            extension::report_misplaced(
                start.attribute("jid").unwrap_or_default(),
                &start,
                self.out,
            );
        }

        match (parent, start.name.as_str(), namespace) {
            (Parent::ServerData | Parent::Host(_) | Parent::Owner(_), "include", INCLUDE) => {
                let include = reader.fill(start)?;
                self.include(&include, parent)
            }
            (Parent::None, "server-data", PIE) => self.children(reader, Parent::ServerData),
            (Parent::None | Parent::ServerData, "host", PIE) => self.children(reader, Parent::Host(&start.required("jid")?.to_lowercase())),
            (Parent::None, name, _) => Err(format!("not a XEP-0227 export: expected the root element <server-data xmlns='{PIE}'>, found <{name} \
             xmlns='{namespace}'>").into()),
            (Parent::Host(host), "user", PIE) if start.attribute("name").is_none() => {
                reader.skip()?;
                self.out.skip("users", (host, host), start.required("name").map(drop))
            }
            (Parent::Host(host), "user", PIE) => {
                let owner = format!("{}@{host}", start.required("name")?);
                account::read(&owner, &start, self.out)?;
                self.children(reader, Parent::Owner(&owner))
            }
            (Parent::Host(host), "room", EXTENSION) => {
                self.out.has_rooms(host);
                let owner = format!("{}@{host}", start.required("name")?);
                extension::report_unknown(&owner, &start, self.out);
                self.children(reader, Parent::Owner(&owner))
            }
            (Parent::Host(host), "restrictions", EXTENSION) => {
                let element = reader.fill(start)?;
                extension::report_unknown(host, &element, self.out);
                let restrictions: crate::Restrictions = user::json(&element)?;
                if self.out.wants(host) {
                    // A second element must not lift what the first one restricts.
                    self.out.restrictions.entry(host.to_owned()).or_default().extend(restrictions);
                }
                Ok(())
            }
            (Parent::Host(host), "pubsub-service", EXTENSION) => {
                extension::report_unknown(host, &start, self.out);
                self.children(reader, Parent::Owner(host))
            }
            (Parent::Owner(owner), "archive", ARCHIVE) => {
                while let Some(result) = reader.child()? {
                    user::archived(owner, reader, &result, self.out)?;
                }
                Ok(())
            }
            (Parent::Owner(owner), "offline-messages", PIE) => {
                let time = self.written();
                while let Some(message) = reader.child()? {
                    user::waiting(owner, reader, &message, time, self.out)?;
                }
                Ok(())
            }
            (Parent::Owner(owner), "pubsub", PUBSUB) => {
                while let Some(items) = reader.child()? {
                    extension::report_misplaced(owner, &items, self.out);
                    while let Some(item) = reader.child()? {
                        user::item(owner, reader, &items, &item, self.out)?;
                    }
                }
                Ok(())
            }
            (Parent::Owner(owner), ..) => user::part(owner, reader, start, self.out),
            (Parent::Host(host), ..) => reader.skip().map(|()| user::unknown(host, &start, self.out)),
            (Parent::ServerData, ..) => reader.skip().map(|()| user::unknown("", &start, self.out)),
        }
    }

    fn children(&mut self, reader: &mut Reader<'_>, parent: Parent<'_>) -> Result<(), Error> {
        while let Some(start) = reader.child()? {
            self.element(reader, start, parent)?;
        }
        Ok(())
    }

    /// When the open file was written, in microseconds. Unlike the present time, that is the same
    /// in each run.
    fn written(&self) -> u64 {
        let since = || {
            self.open
                .last()?
                .metadata()
                .ok()?
                .modified()
                .ok()?
                .duration_since(UNIX_EPOCH)
                .ok()
        };
        since().map_or(0, |it| it.as_secs().saturating_mul(1_000_000))
    }
}
