//! Reads the body of a restore request. The calls block, except for [`reading`].

use std::io::{self, BufRead, Read};

use data_encoding::HEXLOWER_PERMISSIVE;
use xmpp_base::security::sealing::SealingKey;
use xmpp_base::system;
use xmpp_core::modules::store::journal;
use xmpp_core::router::{Level, Newer, Router};
use xmpp_node_api::admin::{AdminError, ErrorCode};
use xmpp_node_api::backup::{Contents, MAX_DATABASE_LINE_BYTES, MAX_LINE_BYTES, RestoreDatabase};

use crate::store::backup::Destination;

/// Reads a part of a backup on a thread.
pub(super) async fn reading<T: Send + 'static>(
    read: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> Result<T, AdminError> {
    let read = system::spawn_blocking(read).await;
    read.map_err(io::Error::other).flatten().map_err(|error| {
        let error = match error.downcast::<AdminError>() {
            Ok(refusal) => return refusal,
            Err(error) => error,
        };
        let newer = error.get_ref().is_some_and(|inner| inner.is::<Newer>());
        let code = if newer {
            ErrorCode::Conflict
        } else {
            ErrorCode::Invalid
        };
        AdminError::new(code, format!("the backup cannot be restored: {error}"))
    })
}

fn invalid(text: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, text)
}

/// Reads the database for the rows, if the request names one, and the first line of the backup.
pub(super) fn first_lines(
    input: &mut dyn BufRead,
) -> io::Result<(Option<RestoreDatabase>, Contents)> {
    let mut next = |max: usize| {
        let mut line = Vec::new();
        let read = (&mut *input).take(max as u64).read_until(b'\n', &mut line);
        read.map(|_| line)
    };
    let first = next(MAX_DATABASE_LINE_BYTES)?;
    let database = serde_json::from_slice(&first).ok();
    let line = match database {
        Some(_) => next(MAX_LINE_BYTES)?,
        None => first,
    };
    let contents: Contents =
        serde_json::from_slice(&line).map_err(|_| invalid("its header line is invalid"))?;
    // A newer level may come with a state that this build cannot even begin to read.
    Level(contents.label.level)
        .supported()
        .map_err(|newer| io::Error::new(io::ErrorKind::InvalidData, newer))?;
    sealing_key(&contents)?;
    if contents.increment.as_ref().is_some_and(|it| it.continues) {
        return Err(invalid(
            "it is incremental, and requires the earlier backups of its chain",
        ));
    }
    Ok((database, contents))
}

/// Reads the rows, if there are any, into a store for the new cluster, and then the state.
pub(super) fn rest(
    input: &mut dyn Read,
    contents: &mut Contents,
    destination: &Destination,
    cluster: &str,
) -> io::Result<Router> {
    let mut cursor = 0;
    if contents.store.is_some() {
        (cursor, contents.applied) = destination.load(input, cluster)?;
    }
    let mut router = Router::read_snapshot(input)?;
    if !(journal(&router).trimmed()..=journal(&router).last()).contains(&cursor) {
        return Err(invalid("its store does not match its replicated state"));
    }
    router.set_store_backend(destination.commit()?);
    Ok(router)
}

pub(super) fn sealing_key(contents: &Contents) -> io::Result<SealingKey> {
    let digits = contents.sealing_key.expose().as_bytes();
    let key = HEXLOWER_PERMISSIVE.decode(digits).ok();
    key.and_then(|it| SealingKey::new(&it).ok())
        .ok_or_else(|| invalid("its sealing key is invalid"))
}
