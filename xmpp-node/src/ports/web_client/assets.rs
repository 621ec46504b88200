//! The installed files of the web client, as `scripts/web-client` arranges them: the file `VERSION`
//! names a folder beside it, in which large files also have a compressed copy.
//!
//! Files are read for each request, so installing or upgrading them needs no restart.
//!
//! Bounds: [`CONCURRENCY`] downloads, which read [`CHUNK_BYTES`] at a time. They need no login, so
//! they do not share the transfer limit of uploaded files.

use std::path::{Path, PathBuf};
use std::{env, fs, io};

use axum::body::Body;
use futures::stream;
use hyper::header::{self, HeaderMap};
use hyper::{Response, StatusCode};
use tokio::fs::File;
use tokio::io::AsyncReadExt as _;
use xmpp_node_api::version::{self, Release};

use crate::ports::page::{self, header_text};
use crate::ports::upload::Client;
use crate::ports::upload::concurrency::TransferLimit;

/// Names the directory of the files, in place of the default ones.
const VARIABLE: &str = "XMPP_WEB_CLIENT_DIR";
/// The directory of the files, relative to the prefix of an installation.
const BELOW_PREFIX: &str = "share/xmpp-node/web-client";
const CONCURRENCY: usize = 256;
const CHUNK_BYTES: usize = 32 << 10;

/// Files that this node can serve.
pub(super) struct Installed {
    /// The name of their folder: the release, a hyphen and a hash.
    pub(super) version: String,
    pub(super) has_omemo: bool,
}

/// Why this node cannot serve the client.
pub(super) enum Unavailable {
    NotInstalled,
    /// The files, which have this version, would not understand the page of this program.
    OtherRelease(String),
}

impl Installed {
    pub(super) fn find() -> Result<Self, Unavailable> {
        let directory = directory().ok_or(Unavailable::NotInstalled)?;
        let version = fs::read_to_string(directory.join("VERSION")).unwrap_or_default();
        let version = version.trim();
        if !is_plain_name(version) {
            return Err(Unavailable::NotInstalled);
        }
        if !fits(version, version::NUMBER) {
            return Err(Unavailable::OtherRelease(version.to_owned()));
        }

        let has = |file| directory.join(version).join(file).is_file();
        if !has("main.js") {
            return Err(Unavailable::NotInstalled);
        }
        Ok(Self {
            version: version.to_owned(),
            has_omemo: has("libomemo.esm.min.js"),
        })
    }
}

/// Whether files work with a program. A patch release never changes what the page gives them.
fn fits(files: &str, program: &str) -> bool {
    let series = |version| Release::of_version(version).map(|it| (it.major, it.minor));
    series(files) == series(program)
}

/// The downloads of these files.
#[derive(Debug)]
pub(crate) struct Assets(TransferLimit);

impl Default for Assets {
    fn default() -> Self {
        Self(TransferLimit::new(CONCURRENCY))
    }
}

impl Assets {
    pub(super) async fn send(
        &self,
        path: &str,
        headers: &HeaderMap,
        client: Client,
    ) -> Response<Body> {
        let path = path.strip_prefix('/').unwrap_or(path);
        let Some((kind, directory)) = media_type(path).zip(directory()) else {
            return page::not_found().map(Body::from);
        };
        let Ok(permit) = self.0.acquire(client.source).await else {
            let text = Body::from("too many concurrent downloads: retry the request\n");
            return page::respond(StatusCode::SERVICE_UNAVAILABLE, page::TEXT, text);
        };

        let compressed = directory.join(format!("{path}.gz"));
        let is_compressed = accepts_gzip(headers) && compressed.is_file();
        let chosen = if is_compressed {
            compressed
        } else {
            directory.join(path)
        };
        let Some((file, length)) = open(&chosen).await else {
            return page::not_found().map(Body::from);
        };

        // On a slow link, the script takes longer than a handshake may.
        client.admitted.notify_one();
        let chunks = stream::try_unfold((file, permit), |(mut file, permit)| async move {
            let mut chunk = Vec::with_capacity(CHUNK_BYTES);
            let read = file.read_buf(&mut chunk).await?;
            io::Result::Ok((read > 0).then_some((chunk, (file, permit))))
        });

        let mut response = page::respond(StatusCode::OK, kind, Body::from_stream(chunks));
        let mut set = |name, value: &str| page::set(&mut response, name, value);
        set(header::CONTENT_LENGTH, &length.to_string());
        set(header::CACHE_CONTROL, page::FOREVER);
        set(header::VARY, "Accept-Encoding");
        if is_compressed {
            set(header::CONTENT_ENCODING, "gzip");
        }
        response
    }
}

fn directory() -> Option<PathBuf> {
    if let Some(named) = env::var_os(VARIABLE).filter(|it| !it.is_empty()) {
        return Some(named.into());
    }

    let program = env::current_exe().unwrap_or_default();
    let prefixes = program
        .ancestors()
        .nth(2)
        .into_iter()
        .chain([Path::new("/usr")]);
    prefixes
        .map(|it| it.join(BELOW_PREFIX))
        .find(|it| it.is_dir())
}

async fn open(path: &Path) -> Option<(File, u64)> {
    let file = File::open(path).await.ok()?;
    let metadata = file.metadata().await.ok()?;
    metadata.is_file().then_some((file, metadata.len()))
}

fn accepts_gzip(headers: &HeaderMap) -> bool {
    let mut codings = header_text(headers, header::ACCEPT_ENCODING).split(',');
    codings.any(|it| it.trim() == "gzip")
}

/// `None` if the path could leave the directory, or names another kind of file.
fn media_type(path: &str) -> Option<&'static str> {
    if !path.split('/').all(is_plain_name) {
        return None;
    }

    Some(match path.rsplit_once('.')?.1 {
        "css" => page::STYLE,
        "js" => page::SCRIPT,
        "png" => "image/png",
        "svg" => "image/svg+xml",
        "txt" => page::TEXT,
        "wasm" => "application/wasm",
        _ => return None,
    })
}

fn is_plain_name(name: &str) -> bool {
    name.starts_with(|it: char| it.is_ascii_alphanumeric())
        && name
            .chars()
            .all(|it| it.is_ascii_alphanumeric() || "._-".contains(it))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_fit_the_programs_of_their_minor_release() {
        for (files, expected) in [
            ("0.8.0-1a2b3c4d", true),
            ("0.8.3-1a2b3c4d", true),
            ("0.9.0-1a2b3c4d", false),
            ("14.0.0", false),
            ("next", false),
        ] {
            assert_eq!(fits(files, "0.8.1"), expected, "{files}");
        }
    }

    #[test]
    fn only_known_kinds_of_files_inside_the_directory_are_served() {
        assert_eq!(media_type("0.8.0-1a2b3c4d/main.js"), Some(page::SCRIPT));
        for path in [
            "../a.js",
            "1/../../a.js",
            "/a.js",
            "%2e%2e/a.js",
            "1/a.html",
            "VERSION",
            "",
        ] {
            assert_eq!(media_type(path), None, "{path}");
        }
    }
}
