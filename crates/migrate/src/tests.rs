//! Each reader, on small samples of its format.

mod damaged;
mod details;
mod ejabberd;
mod formats;
mod pubsub;
mod rooms;

use std::fs;
use std::path::Path;

use serde_json::{Value, json};
use tempfile::TempDir;

use super::*;

const ANN: &str = "ann@x.test";
/// `StoredKey` and `ServerKey` of SHA-1, with each byte 0 or 255.
const STORED: &str = "AAAAAAAAAAAAAAAAAAAAAAAAAAA=";
const SERVER: &str = "//////////////////////////8=";

/// What a source has.
#[derive(Debug)]
struct Read {
    records: Vec<Record>,
    remarks: Remarks,
}

fn folder(files: &[(&str, impl AsRef<[u8]>)]) -> TempDir {
    let folder = tempfile::tempdir().expect("a folder");
    for (name, content) in files {
        let path = folder.path().join(name);
        fs::create_dir_all(path.parent().expect("a parent"))
            .and_then(|()| fs::write(path, content))
            .expect("written");
    }
    folder
}

fn read_with(paths: &[&Path], options: Options) -> Result<Read, String> {
    let paths: Vec<_> = paths.iter().map(|it| it.to_path_buf()).collect();
    let (source, mut records) = (
        Source::read(&paths, options).map_err(|it| it.to_string())?,
        Vec::new(),
    );
    let remarks = source.records(&mut |record| {
        records.push(record);
        true
    });
    Ok(Read {
        remarks: remarks.expect("read again"),
        records,
    })
}

fn read(path: &Path) -> Result<Read, String> {
    read_with(&[path], Options::default())
}

fn read_text(text: impl AsRef<[u8]>) -> Result<Read, String> {
    read(&folder(&[("sample", text)]).path().join("sample"))
}

fn document(users: &str) -> String {
    format!("<server-data xmlns='urn:xmpp:pie:0'><host jid='x.test'>{users}</host></server-data>")
}

impl Read {
    /// The data of an owner's records, in their order.
    fn of(&self, owner: &str) -> Value {
        json!(
            self.records
                .iter()
                .filter(|it| it.owner == owner)
                .map(|it| &it.data)
                .collect::<Vec<_>>()
        )
    }

    /// Checks that just so much is left out, by a part of each reason.
    fn leaves_out(&self, expected: &[(&str, u64)]) {
        let all = &self.remarks.left_out.0;
        let count = |part: &str| {
            all.iter()
                .find(|it| it.0.contains(part))
                .map(|it| it.1.count)
        };
        assert!(
            all.len() == expected.len() && expected.iter().all(|it| count(it.0) == Some(it.1)),
            "{all:#?}"
        );
    }
}

fn keys() -> Value {
    json!({"iterations": 4096, "salt": "c2FsdA==", "stored_key": STORED, "server_key": SERVER})
}
