//! `pki list` lists the certificates, bundles, keys and requests in the node's directory.

use serde::Serialize;

use super::files::{Dir, Kind};
use crate::{Answer, Failure, Output};

#[derive(Debug, Serialize)]
struct Listed {
    name: String,
    kind: Kind,
}

pub(super) fn list(dir: &Dir, output: Output) -> Result<Answer, Failure> {
    let files = dir.list()?.into_iter();
    let files: Vec<Listed> = files.map(|(name, kind)| Listed { name, kind }).collect();
    Answer::of(output, &files, || {
        let names = files.iter().map(|file| format!("{}\n", file.name));
        format!("{HEADING}\n{}", names.collect::<String>())
    })
}

const HEADING: &str = "User supplied certificates and keys:";
