//! Keys of SCRAM as other servers store them.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use xmpp_node_api::admin::Secret;
use xmpp_node_api::admin::transfer::{ScramKeys, UserData};

use crate::piece::{Collector, Piece};
use crate::{Error, Remark};

/// Salt, `StoredKey` and `ServerKey`.
pub(crate) type Keys = [Vec<u8>; 3];

/// Decodes them from Base64. Some releases of ejabberd export them encoded twice, which the length
/// of a key shows.
pub(crate) fn from_base64(texts: [&str; 3]) -> Option<Keys> {
    let decode = |[salt, stored, server]: [&[u8]; 3]| {
        let one = |it: &[u8]| BASE64_STANDARD.decode(it.trim_ascii()).ok();
        Some([one(salt)?, one(stored)?, one(server)?])
    };
    let once = decode(texts.map(str::as_bytes))?;
    if [28, 44, 88].contains(&once[1].len()) {
        decode(once.each_ref().map(Vec::as_slice))
    } else {
        Some(once)
    }
}

impl Collector {
    /// Adds a user with keys, which are `None` if they cannot be decoded. Their length tells the
    /// hash function.
    pub(crate) fn keys(
        &mut self,
        owner: &str,
        keys: Option<Keys>,
        iterations: Option<u64>,
    ) -> Result<(), Error> {
        let iterations = iterations.and_then(|it| u32::try_from(it).ok());
        let length = keys.as_ref().zip(iterations).map(|(it, _)| it[1].len());
        let keys = keys.zip(iterations).map(|(keys, iterations)| {
            let [salt, stored, server] = keys.map(|it| BASE64_STANDARD.encode(it));
            ScramKeys {
                iterations,
                salt,
                stored_key: Secret::new(stored),
                server_key: Secret::new(server),
            }
        });
        let mut user = UserData::default();
        match length {
            Some(20) => user.scram_sha_1 = keys,
            Some(32) => user.scram_sha_256 = keys,
            Some(64) => self.leave_out(Remark::ScramSha512, owner),
            _ => self.leave_out(Remark::MalformedPasswordHash, owner),
        }
        self.add(owner, Piece::user(user))
    }

    /// Adds a user with a password in plain text, or without one if it is empty.
    pub(crate) fn password(&mut self, owner: &str, password: &str) -> Result<(), Error> {
        let password = (!password.is_empty()).then(|| Secret::new(password.to_owned()));
        self.add(
            owner,
            Piece::user(UserData {
                password,
                ..UserData::default()
            }),
        )
    }
}
