//! Reads the files of certificates and secrets, off the runtime's threads.

use std::io;
use std::path::Path;

use xmpp_files::bounded;
use zeroize::Zeroizing;

/// Reads a file of at most [`bounded::MAX_BYTES`]. Errors contain its path.
pub(crate) async fn read(path: &Path) -> io::Result<Zeroizing<Vec<u8>>> {
    let owned = path.to_owned();
    let read = tokio::task::spawn_blocking(move || bounded::read(&owned, bounded::MAX_BYTES));
    read.await?.map_err(|error| {
        let error = io::Error::from(error);
        io::Error::new(error.kind(), format!("{}: {error}", path.display()))
    })
}
