//! The commands that the operator runs before a backup replaces the data of a cluster. Neither
//! needs a node.

use std::path::PathBuf;
use std::sync::Arc;

use clap::Args;
use xmpp_node_api::backup::Label;
use xmpp_store::{Epoch, Shared};

use super::address::Source;
use super::blocking;
use super::progress::{Meter, ProgressOption};
use super::secrets::OpenWith;
use super::sending::Ready;
use super::shown::printable;
use crate::{Answer, Failure, Output, prompt};

#[derive(Debug, Args)]
pub(super) struct Check {
    #[command(flatten)]
    source: Source,
    /// The domain of the cluster.
    #[arg(long)]
    domain: String,
    /// The highest level that the members support.
    #[arg(long)]
    max_level: u16,
    #[command(flatten)]
    replaced: Replaced,
    #[command(flatten)]
    open: OpenWith,
}

#[derive(Debug, Args)]
pub(super) struct Replaced {
    /// ID of the cluster whose data is replaced.
    #[arg(long, value_name = "ID")]
    replaces: String,
    /// File with the connection URL of its database.
    #[arg(long, value_name = "FILE")]
    postgresql_url_file: Option<PathBuf>,
    /// PEM file with the CA of the database server.
    #[arg(long, value_name = "FILE")]
    postgresql_ca_file: Option<PathBuf>,
}

impl Check {
    pub(super) async fn execute(self, output: Output) -> Result<Answer, Failure> {
        let chosen = self.source.choose().await?;
        let meter = Meter::new(ProgressOption::default(), output);

        blocking(move || {
            let ready = Ready::open(chosen, &self.open, &meter)?;
            fits(&ready.newest.contents.label, &self.domain, self.max_level)?;
            self.replaced.own_store()?;
            ready.rehearse(&meter)
        })
        .await?;
        Ok(Answer::new(String::new()))
    }
}

fn fits(label: &Label, domain: &str, max_level: u16) -> Result<(), Failure> {
    if label.domain != domain {
        let found = printable(&label.domain);
        return Err(Failure::refused(
            format!("the backup is for the domain {found}, but the cluster serves {domain}"),
            "choose a backup of this cluster",
        ));
    }
    if label.level > max_level {
        let level = label.level;
        return Err(Failure::refused(
            format!("the backup has level {level}, but the members support only {max_level}"),
            format!("upgrade them to release {}", printable(&label.release)),
        ));
    }
    Ok(())
}

impl Replaced {
    pub(super) async fn clear_database(self) -> Result<Answer, Failure> {
        blocking(move || match self.own_store()? {
            Some(store) => store.release().map_err(|it| unusable(&it)),
            None => Ok(()),
        })
        .await?;
        Ok(Answer::new(String::new()))
    }

    /// The database, if it has the store of this cluster. That of another one is refused. Blocks.
    fn own_store(&self) -> Result<Option<Arc<dyn Shared>>, Failure> {
        let Some(url) = &self.postgresql_url_file else {
            return Ok(None);
        };
        let url = prompt::read_secret(url)?;
        let ca = self.postgresql_ca_file.as_deref().map(prompt::read_text);
        let ca = ca.transpose()?.map(|it| it.to_string());
        let connect = |id| {
            let keeps = u64::MAX;
            let epochs = [Epoch { id, keeps }];
            xmpp_store::postgresql(url.expose().trim(), ca.as_deref(), &self.replaces, &epochs)
                .map_err(|it| unusable(&it))
        };

        // Any epoch may ask for the owner, but only the owner's may delete rows.
        let database = connect(1)?;
        let owner = database.owner().map_err(|it| unusable(&it))?;
        if owner.epoch == 0 {
            return Ok(None);
        }
        if owner.cluster != self.replaces {
            return Err(Failure::refused(
                format!(
                    "postgresql: the database {} contains the store of cluster {}",
                    database.location(),
                    printable(&owner.cluster)
                ),
                "point spec.chat.postgresql to this cluster's database, or to an empty one",
            ));
        }
        connect(owner.epoch).map(Some)
    }
}

fn unusable(error: &xmpp_store::Error) -> Failure {
    Failure::refused(
        format!("postgresql: {error}"),
        "check spec.chat.postgresql, and let the pods of the cluster's Jobs connect to the database",
    )
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::time::Timestamp;

    use super::*;

    #[test]
    fn a_backup_needs_the_same_domain_and_a_supported_level() {
        let label = Label {
            made: Timestamp::from_unix_ms(0),
            domain: "a.test".to_owned(),
            level: 7,
            release: "0.5.0".to_owned(),
        };
        for (domain, level, is_ok) in [
            ("a.test", 7, true),
            ("a.test", 8, true),
            ("a.test", 6, false),
            ("b.test", 7, false),
        ] {
            assert_eq!(
                fits(&label, domain, level).is_ok(),
                is_ok,
                "{domain} {level}"
            );
        }
    }
}
