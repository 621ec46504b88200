//! One run of `xmpp backup`, wherever its file goes: the chain that it continues, the request to
//! the node, and what it reports.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::timeout;
use xmpp_admin::connection::{AdminClient, ClientError};
use xmpp_backup::age::Lock;
use xmpp_backup::chain::Parent;
use xmpp_backup::{Writer, Written};
use xmpp_node_api::time::Timestamp;

use super::space::Unwritten;
use super::usable::unusable;
use crate::commands::backup::chain::{self, Previous, Restart};
use crate::commands::backup::dated::{self, Dated};
use crate::commands::backup::location::Location;
use crate::commands::backup::progress::Meter;
use crate::commands::backup::{Shown, Warning, blocking, ca};
use crate::{Failure, managed};

const STATUS_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) struct Job<'a> {
    pub(super) client: &'a AdminClient,
    pub(super) meter: &'a Meter,
    lock: Arc<Lock>,
    /// `None` without `--incremental`.
    chain: Option<Result<Previous, Restart>>,
}

/// A backup that is where it belongs.
pub(super) struct Stored {
    /// The backup's name in a directory or bucket.
    name: String,
    pub(super) shown: Shown,
    /// Pruning has found that it depends on a damaged file.
    has_broken_chain: bool,
}

impl<'a> Job<'a> {
    pub(super) fn new(client: &'a AdminClient, lock: Lock, meter: &'a Meter) -> Self {
        Self {
            client,
            meter,
            lock: Arc::new(lock),
            chain: None,
        }
    }

    /// Looks for the chain to continue, if the backup is incremental.
    pub(super) async fn continuing(
        mut self,
        location: &Location,
        full_every_days: Option<u16>,
    ) -> Result<Self, Failure> {
        let Some(days) = full_every_days else {
            return Ok(self);
        };
        let cluster = self.client.status().await?.cluster_id.unwrap_or_default();
        let names = location.names().await?;
        let newest = dated::made_by(&names, &cluster, Timestamp::now())
            .first()
            .map(|it| it.name.to_owned());
        let location = location.clone();
        let lock = Arc::clone(&self.lock);
        let meter = self.meter.clone();
        let find = move || match newest {
            Some(newest) => Ok(chain::previous(&location, &newest, &lock, days, &meter)),
            None => Ok(Err(Restart::Ordinary(
                "there is no previous backup of this cluster".to_owned(),
            ))),
        };
        self.chain = Some(blocking(find).await?);
        Ok(self)
    }

    /// Asks the node for a backup, and writes it. A file of a chain is complete only by
    /// [`Self::write_file`].
    pub(super) async fn write(&self, out: impl Write) -> Result<Written, Unwritten> {
        let previous = self.previous();
        let after = self
            .chain
            .as_ref()
            .map(|_| previous.map_or("", |it| &it.position));
        let parent = previous.map(|it| (it.parent.clone(), it.known.clone()));
        let mut writer = Writer::new(out, &self.lock, parent).amending(ca::added);
        let take = |piece: &[u8]| {
            self.meter.add(piece.len());
            writer.write_all(piece).map_err(unwritten)
        };
        let _watch = self.meter.watch("writing the backup", None);
        if let Err(error) = self.client.backup(after, take).await {
            return Err(self.explained(error).await);
        }
        Ok(writer.finish().map_err(unwritten)?.0)
    }

    /// A node that finds damage during a backup can only close the connection.
    async fn explained(&self, error: Unwritten) -> Unwritten {
        if let Failure::Client(ClientError::Unreachable { .. }) = *error.failure
            && let Ok(Ok(status)) = timeout(STATUS_TIMEOUT, self.client.status()).await
            && let Some(problem) = status.store.as_ref().and_then(|it| it.problem())
        {
            let text = format!("the node has aborted the backup; its store {problem}");
            return Failure::Local(text).into();
        }
        error
    }

    /// Writes a backup into an empty file, and syncs it.
    pub(super) async fn write_file(&self, file: &mut File) -> Result<Written, Unwritten> {
        let written = self.write(BufWriter::new(&mut *file)).await?;
        let _watch = self.meter.watch("syncing the backup", None);
        written
            .add_checksums(file)
            .and_then(|()| file.sync_all())
            .map_err(unwritten)?;
        Ok(written)
    }

    /// The name for a backup beside those files, which must still include its chain.
    pub(super) fn name(&self, written: &Written, names: &[String]) -> Result<String, Failure> {
        let parent = parent(written).map(|it| &*it.name);
        let mut needed = parent
            .and_then(|_| self.previous())
            .into_iter()
            .flat_map(|it| &it.names);
        match needed.find(|it| !names.contains(it)) {
            Some(gone) => Err(Failure::refused(
                format!(
                    "the new backup needs {gone}, which was deleted while this command was running"
                ),
                "run the command again",
            )),
            None => Ok(dated::name(names, &written.contents, parent)),
        }
    }

    pub(super) fn stored(&self, written: Written, place: String, name: String) -> Stored {
        let contents = &written.contents;
        let now = Timestamp::now();
        let made = contents.label.made;
        let ahead = (made > dated::horizon(now)).then(|| Warning {
            problem: format!(
                "the node's clock gave this backup the timestamp {} UTC, which is in the future: this machine's time is {} UTC",
                made.shown(),
                now.shown()
            ),
            fix: "correct the wrong clock, and synchronize it with a time service such as chrony"
                .to_owned(),
        });
        let lacks_ca = ca::given().err().filter(|_| contents.domain_ca.is_none());
        let mut shown = Shown::of(contents.clone()).following(parent(&written));
        shown.place = Some(place);
        shown.warnings.extend(ahead.into_iter().chain(lacks_ca));
        shown.full_reason = match (&self.chain, &contents.increment) {
            (None, _) => None,
            (Some(_), None) => Some("incremental backups need cluster level 6".to_owned()),
            (Some(Ok(_)), Some(increment)) => increment.reason.clone(),
            (Some(Err(Restart::Ordinary(why))), _) => Some(why.clone()),
            (Some(Err(Restart::Broken(broken))), _) => {
                shown.warnings.push(Warning {
                    problem: format!("the previous backup cannot be used as a parent: {}", broken.problem()),
                    fix: managed::either("run `xmpp backup verify` on the directory or bucket to see which older backups are affected", "older backups may be affected: see `kubectl xmpp backup list`"),
                });
                Some("the previous chain is broken".to_owned())
            }
        };
        Stored {
            name,
            shown,
            has_broken_chain: false,
        }
    }

    fn previous(&self) -> Option<&Previous> {
        self.chain.as_ref()?.as_ref().ok()
    }
}

impl Stored {
    /// Removes the surplus backups beside this one. Fails only if this one cannot be restored.
    pub(super) async fn prune(
        &mut self,
        location: &Location,
        keep: Option<usize>,
        meter: &Meter,
    ) -> Result<(), Failure> {
        if let Err(failure) = self.remove_surplus(location, keep, meter).await {
            let error = failure.as_error();
            self.shown.warnings.push(Warning {
                problem: format!("older backups were not removed: {}", error.message),
                fix: error.fix.unwrap_or_default(),
            });
        }

        if self.has_broken_chain {
            let problem = format!(
                "{} cannot be restored, because it needs a damaged file",
                self.name
            );
            return Err(Failure::refused(problem, repair()));
        }
        Ok(())
    }

    async fn remove_surplus(
        &mut self,
        location: &Location,
        keep: Option<usize>,
        meter: &Meter,
    ) -> Result<(), Failure> {
        let (Some(new), names) = (Dated::read(&self.name), location.names().await?) else {
            return Ok(());
        };
        let mut others = dated::others(&names, new, keep);
        if let Some(keep) = keep.filter(|_| !others.surplus.is_empty()) {
            let location = location.clone();
            let listed = names.clone();
            let name = self.name.clone();
            let meter = meter.clone();
            let found =
                blocking(move || Ok(uncounted(&location, &listed, &name, keep, &meter))).await?;
            others = dated::others(&names, new, Some(keep + found.len()));
            self.has_broken_chain = new.parent.is_some() && found.contains(&self.name);
            self.shown
                .warnings
                .extend((!found.is_empty()).then(|| Warning {
                    problem: format!(
                        "--keep does not count these backups, because they cannot be restored: {}",
                        dated::listed(&dated::newest_first(&found))
                    ),
                    fix: repair(),
                }));
        }

        if !others.later.is_empty() {
            self.shown.warnings.push(Warning {
                problem: format!(
                    "--keep ignores these backups, because they have a later date than the new backup: {}",
                    dated::listed(&others.later)
                ),
                fix: "check the node's clock; if it is correct, delete the backups with the wrong dates"
                    .to_owned(),
            });
        }
        // The first failure ends it: the rest may be needed by that file, and what protects it most
        // likely protects them too.
        for name in others.surplus {
            location.remove(name).await?;
            self.shown.removed.push(name.to_owned());
        }
        Ok(())
    }
}

/// The backups up to the `new` one that must stay in addition to `keep`, because they are unusable.
fn uncounted(
    location: &Location,
    names: &[String],
    new: &str,
    keep: usize,
    meter: &Meter,
) -> Vec<String> {
    let Some(new) = Dated::read(new) else {
        return Vec::new();
    };
    let mut backups = dated::own(names, new.cluster);
    backups.retain(|it| *it < new);
    backups.insert(0, new);

    let found = unusable(location, &backups, keep, meter);
    found.iter().map(|it| it.name.to_owned()).collect()
}

fn parent(written: &Written) -> Option<&Parent> {
    written.link.as_ref()?.parent.as_ref()
}

fn unwritten(error: io::Error) -> Unwritten {
    Unwritten::of(
        &error,
        Failure::Local(format!("the backup cannot be written: {error}")),
    )
}

fn repair() -> String {
    managed::either(
        "run `xmpp backup verify` on the directory or bucket, and replace or delete the damaged files",
        "replace or delete the damaged files in the volume or bucket of spec.backup",
    )
}
