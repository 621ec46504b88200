//! `xmpp data export`: writes users, persistent rooms and pubsub nodes
//! as XEP-0227. The result gets its name only
//! when it is whole.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{DirBuilder, File, OpenOptions};
use std::io::{self, BufWriter, Write};
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use clap::{Args, ValueEnum};
use xmpp_admin::connection::{AdminClient, ClientError};
use xmpp_migrate::RecordKind;
use xmpp_migrate::Scratch;
use xmpp_migrate::{Notes, Restrictions, Writer};
use xmpp_node_api::admin::{ErrorCode, MAX_PAGE, Search, call};
use xmpp_rules::pubsub;

use super::report::{Found, section};
use super::{call, person, restrictions, unexported, with_progress};
use crate::{Answer, Failure, Output};

/// The longest name of a file.
const MAX_NAME_BYTES: usize = 255;

#[derive(Debug, Args)]
pub(crate) struct ExportArguments {
    /// Destination: a new directory (one file per user, readable by Prosody), a new .xml file, or
    /// `-` for standard output.
    #[arg(value_name = "TARGET")]
    target: PathBuf,
    /// Export only this user, by name or address. Can be repeated.
    #[arg(long, value_name = "NAME", conflicts_with = "domain")]
    user: Vec<String>,
    /// Export only this domain of users, rooms or pubsub nodes. Can be repeated.
    #[arg(long, value_name = "DOMAIN")]
    domain: Vec<String>,
    /// Export all that is stored about this user, with room messages, pubsub items and files, and
    /// without password hashes. TARGET must be a new directory, or `-` for a tar archive.
    #[arg(long, value_name = "NAME", conflicts_with_all = ["user", "domain", "server"])]
    person: Option<String>,
    /// Export the room messages of a removed user, although the name is in use again: 1 for the
    /// last one who had it, 2 for the one before.
    #[arg(long, value_name = "N", requires = "person", value_parser = clap::value_parser!(u32).range(1..))]
    former: Option<u32>,
    /// Directory in which --person prepares the archive for `-` [default: TMPDIR, or /tmp].
    #[arg(long, value_name = "DIR", requires = "person")]
    temp_dir: Option<PathBuf>,
    /// Write the form that this server's importer needs instead of standard XEP-0227. TARGET must
    /// be a .xml file or `-`.
    #[arg(long = "for", value_name = "SERVER")]
    server: Option<Server>,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Server {
    /// For `ejabberdctl import_piefxis`. Skips rooms, archives, PEP and pubsub nodes.
    Ejabberd,
}

type Document = Writer<Box<dyn Write + Send>>;

/// Where records go.
enum Target {
    Document(Document),
    /// A document for each user and room.
    Folder(PathBuf),
}

struct Export<'a> {
    client: &'a AdminClient,
    target: Target,
    found: Found,
    left_out: Notes,
    done: &'a AtomicU64,
    /// The domains of the exported users and rooms.
    domains: BTreeSet<String>,
}

impl ExportArguments {
    pub(super) async fn execute(
        self,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        let is_file = self.target.extension().is_some_and(|it| it == "xml");
        if self.server.is_some() && !is_file && self.target != Path::new("-") {
            return Err(Failure::Usage(
                "--for: the target must be a file whose name ends with .xml, or `-`".to_owned(),
            ));
        }
        client.status().await?;
        if let Some(name) = &self.person {
            return person::export(
                client,
                (name, self.former),
                &self.target,
                self.temp_dir.as_deref(),
                output,
            )
            .await;
        }

        let not_exported = unexported::settings(client).await?;
        let lacks = section("Settings that must be made again", &not_exported) + unexported::ALWAYS;
        if self.target == Path::new("-") {
            let document =
                Writer::new(Box::new(BufWriter::new(io::stdout())) as Box<_>).map_err(failed)?;
            return self
                .write(client, self.adapted(document), output)
                .await
                .map(|(_, left_out)| {
                    let _ = write!(io::stderr(), "{}{lacks}", section("Skipped", &left_out));
                    Answer::new(String::new())
                });
        }
        let scratch = scratch_beside(&self.target)?;
        let path = scratch.path().join("export");
        let target = match is_file {
            true => document(&path).map(|it| self.adapted(it)),
            false => folder(&path).map(|()| Target::Folder(path.clone())),
        };
        let (found, left_out) = self.write(client, target.map_err(failed)?, output).await?;
        publish(&path, &self.target)?;
        let but = if left_out.0.is_empty() {
            ""
        } else {
            " (except the skipped entries)"
        };
        let text = || {
            format!(
                "{}{}{lacks}Success: exported the data to {}{but}. The export contains password hashes, so keep it secret.\n",
                found.text(),
                section("Skipped", &left_out),
                self.target.display()
            )
        };
        Answer::of(
            output,
            &serde_json::json!({ "found": found, "left_out": left_out, "not_exported": not_exported }),
            text,
        )
    }

    fn adapted(&self, document: Document) -> Target {
        Target::Document(match self.server {
            Some(Server::Ejabberd) => document.for_ejabberd(),
            None => document,
        })
    }

    async fn write(
        &self,
        client: &AdminClient,
        target: Target,
        output: Output,
    ) -> Result<(Found, Notes), Failure> {
        let done = AtomicU64::new(0);
        let mut export = Export {
            client,
            target,
            found: Found::default(),
            left_out: Notes::default(),
            done: &done,
            domains: BTreeSet::new(),
        };
        with_progress(
            output,
            &done,
            |it| format!("Exporting: {it} entries"),
            self.chosen(&mut export),
        )
        .await?;
        export
            .restrict(&restrictions::of_cluster(client).await?)
            .map_err(failed)?;

        if let Target::Document(document) = export.target {
            document.finish().map_err(failed)?;
        }
        Ok((export.found, export.left_out))
    }

    async fn chosen(&self, export: &mut Export<'_>) -> Result<(), Failure> {
        let domains = call(export.client, &call::ListDomains {}).await?;
        for name in &self.user {
            let first = domains.first().filter(|_| !name.contains('@'));
            export
                .owner(&first.map_or_else(|| name.clone(), |it| format!("{name}@{}", it.name)))
                .await?;
        }
        for domain in &self.domain {
            export.all(Some(domain.to_lowercase())).await?;
        }
        let wants_all = self.user.is_empty() && self.domain.is_empty();
        if wants_all {
            export.all(None).await?;
        }
        for name in domains.iter().map(|it| pubsub::address(&it.name)) {
            if wants_all || self.domain.iter().any(|it| it.to_lowercase() == name) {
                export.owner_if_known(&name).await?;
            }
        }

        match export.found.0.is_empty() {
            true => Err(Failure::Usage(
                "no matching users or persistent rooms were found".to_owned(),
            )),
            false => Ok(()),
        }
    }
}

impl Export<'_> {
    /// All users, and then all rooms.
    async fn all(&mut self, domain: Option<String>) -> Result<(), Failure> {
        for users in [true, false] {
            let mut search = Search {
                domain: domain.clone(),
                limit: Some(MAX_PAGE),
                ..Search::default()
            };
            loop {
                let (owners, next): (Vec<_>, _) = if users {
                    let page = call(self.client, &call::FindUsers(search.clone())).await?;
                    (page.users.into_iter().map(|it| it.jid).collect(), page.next)
                } else {
                    let page = call(self.client, &call::FindRooms(search.clone())).await?;
                    let rooms = page.rooms.rooms.into_iter().filter(|it| it.persistent);
                    (rooms.map(|it| it.jid).collect(), page.next)
                };
                for owner in owners {
                    self.owner_if_known(&owner).await?;
                }
                search.after = next;
                if search.after.is_none() {
                    break;
                }
            }
        }
        Ok(())
    }

    /// Adds the restrictions of the exported domains, and of their pubsub services.
    fn restrict(&mut self, all: &BTreeMap<String, Restrictions>) -> io::Result<()> {
        let services = self.domains.iter().map(|it| pubsub::address(it));
        let hosts: BTreeSet<String> = self.domains.iter().cloned().chain(services).collect();

        for (host, restrictions) in all {
            if restrictions.is_empty() || !hosts.contains(host) {
                continue;
            }
            match &mut self.target {
                Target::Document(out) => {
                    out.restrict(host, restrictions)?;
                    self.left_out.extend(&out.take_left_out());
                }
                // The file of a pubsub service has the name of its host.
                Target::Folder(folder) => {
                    let name = format!(
                        "restrictions-{}.xml",
                        &host[..host.floor_char_boundary(MAX_NAME_BYTES - 20)]
                    );
                    let mut out = document(&folder.join(name))?;
                    out.restrict(host, restrictions)?;
                    out.finish()?;
                }
            }
        }
        Ok(())
    }

    /// Skips an anonymous user, an owner that was removed meanwhile, and a service without nodes.
    async fn owner_if_known(&mut self, owner: &str) -> Result<(), Failure> {
        match self.owner(owner).await {
            Err(Failure::Client(ClientError::Refused(it))) if it.code == ErrorCode::UnknownUser => {
                Ok(())
            }
            done => done,
        }
    }

    async fn owner(&mut self, owner: &str) -> Result<(), Failure> {
        let mut after = None;
        let mut own = None;
        let domain = owner.rsplit('@').next().unwrap_or(owner).to_lowercase();
        loop {
            let page = call(
                self.client,
                &call::Export {
                    owner: owner.to_owned(),
                    after,
                },
            )
            .await?;
            self.domains.insert(domain.clone());
            for record in page.records {
                self.found.count(&record.data);
                self.done
                    .fetch_add(RecordKind::of(&record.data).1, Ordering::Relaxed);
                let out = match (&mut self.target, &mut own) {
                    (Target::Document(out), _) | (_, Some(out)) => out,
                    (Target::Folder(folder), own @ None) => {
                        // Prosody could not read a user whose address is too long for a file, but
                        // an import can.
                        let name = Some(format!("{}.xml", record.owner))
                            .filter(|it| it.len() <= MAX_NAME_BYTES);
                        let name = name.unwrap_or_else(|| {
                            format!("{}.xml", self.done.load(Ordering::Relaxed))
                        });
                        own.insert(document(&folder.join(name)).map_err(failed)?)
                    }
                };
                out.add(record).map_err(failed)?;
                self.left_out.extend(&out.take_left_out());
            }
            after = page.next;
            if after.is_none() {
                return own.map_or(Ok(()), |it: Document| it.finish().map(drop).map_err(failed));
            }
        }
    }
}

/// A temporary directory from which the result can be moved to a target that does not exist yet.
pub(super) fn scratch_beside(target: &Path) -> Result<Scratch, Failure> {
    if target.symlink_metadata().is_ok() {
        return Err(Failure::Usage(format!(
            "{} already exists: specify a new name",
            target.display()
        )));
    }

    let parent = target.parent().filter(|it| !it.as_os_str().is_empty());
    scratch_in(parent.unwrap_or_else(|| Path::new(".")))
}

pub(super) fn scratch_in(parent: &Path) -> Result<Scratch, Failure> {
    Scratch::new(parent).map_err(failed)
}

/// Gives a whole result its name.
pub(super) fn publish(path: &Path, target: &Path) -> Result<(), Failure> {
    File::open(path)
        .and_then(|it| it.sync_all())
        .and_then(|()| std::fs::rename(path, target))
        .map_err(failed)
}

/// A new directory that only its owner can open.
pub(super) fn folder(path: &Path) -> io::Result<()> {
    DirBuilder::new().mode(0o700).create(path)
}

/// A new file that only its owner can read.
pub(super) fn file(path: &Path) -> io::Result<BufWriter<File>> {
    let mut options = OpenOptions::new();
    let file = options.write(true).create_new(true).mode(0o600).open(path);
    file.map(BufWriter::new)
}

fn document(path: &Path) -> io::Result<Document> {
    Writer::new(Box::new(file(path)?))
}

pub(super) fn failed(error: io::Error) -> Failure {
    Failure::refused(
        format!("the export cannot be written: {error}"),
        "specify a writable location with enough free space",
    )
}
