//! The domain CA in a backup, where no node has it: the operator gives it to `xmpp backup`, and
//! `xmpp backup ca` writes it out again.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use serde_json::{Map, Value, json};
use xmpp_base::security::tls::authorities::{DOMAIN_CA, backup};
use xmpp_node_api::backup::DomainCa;

use super::address::Source;
use super::progress::{Meter, ProgressOption};
use super::secrets::OpenWith;
use super::{Warning, blocking, local, open};
use crate::{Answer, Failure, Output};

/// The variables that name the files of a CA. They are no options, since the operator sets them for
/// images of all releases.
const VARIABLES: [&str; 2] = ["XMPP_BACKUP_CA_CERTIFICATE", "XMPP_BACKUP_CA_KEY"];

/// The CA that the environment names, if it names one.
pub(super) fn given() -> Result<Option<DomainCa>, Warning> {
    let file = |name| {
        std::env::var_os(name)
            .filter(|it| !it.is_empty())
            .map(PathBuf::from)
    };
    let read = match VARIABLES.map(file) {
        [None, None] => return Ok(None),
        [Some(certificate), Some(key)] => backup::export_files(&certificate, &key),
        _ => Err(anyhow::anyhow!(
            "only one of the certificate and key files is specified"
        )),
    };
    read.map(Some).map_err(|error| Warning {
        problem: format!("the backup lacks the domain CA: {error:#}"),
        fix: format!(
            "set {} to the PEM files of the CA's certificate and key",
            VARIABLES.join(" and ")
        ),
    })
}

/// The first line of a backup, with the CA of the environment if it has none. Fields of later
/// releases stay.
pub(super) fn added(line: Vec<u8>) -> io::Result<Vec<u8>> {
    let (Ok(Some(ca)), Ok(mut fields)) =
        (given(), serde_json::from_slice::<Map<String, Value>>(&line))
    else {
        return Ok(line);
    };
    fields
        .entry("domain_ca")
        .or_insert(serde_json::to_value(ca)?);
    Ok([serde_json::to_vec(&fields)?, vec![b'\n']].concat())
}

/// Runs `xmpp backup ca`.
pub(super) async fn extract(
    source: &Source,
    with: OpenWith,
    folder: &Path,
    output: Output,
) -> Result<Answer, Failure> {
    let chosen = source.choose().await?;
    if let Some(doubt) = chosen.doubts.first() {
        return Err(Failure::refused(
            format!("{}: {}", source.place, doubt.problem),
            &doubt.fix,
        ));
    }
    let place = chosen.place.clone();
    let meter = Meter::new(ProgressOption::default(), output);
    let Some(ca) = blocking(move || Ok(open(&chosen, &with, &meter)?.0.contents.domain_ca)).await?
    else {
        return Err(Failure::refused(
            format!("{place}: this backup has no domain CA"),
            "use a backup that was created by release 0.4.0 or later, from a cluster that generated its own CA",
        ));
    };
    let [certificate, key] = [DOMAIN_CA.certificate, DOMAIN_CA.key].map(|name| folder.join(name));
    if let Some(taken) = [&certificate, &key].into_iter().find(|it| it.exists()) {
        return Err(Failure::refused(
            format!(
                "{}: this file exists, and is never overwritten",
                taken.display()
            ),
            "specify another directory",
        ));
    }
    fs::create_dir_all(folder).map_err(|error| local(folder, &error))?;
    for (path, text) in [(&key, ca.key.expose()), (&certificate, &*ca.certificate)] {
        let file = File::options()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(path);
        file.and_then(|mut file| file.write_all(text.as_bytes()))
            .map_err(|error| local(path, &error))?;
    }
    let files = json!({ "certificate_file": certificate.to_string_lossy(), "key_file": key.to_string_lossy() });
    Answer::of(output, &files, || {
        format!(
            "Success: wrote {} and {}\n",
            certificate.display(),
            key.display()
        )
    })
}
