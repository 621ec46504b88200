//! SASL PLAIN (RFC 4616), and what follows from the check of a password or a bearer token.

use zeroize::Zeroizing;

use super::bearer::MAX_BEARER;
use super::sasl::Offer;
use super::{ClientStream, State, unavailable};
use crate::error::StreamError;
use crate::scram::Password;
use crate::stream::{Action, Directory, Login};

impl ClientStream {
    /// Handles the message of PLAIN.
    pub(super) fn plain(
        &mut self,
        message: Vec<u8>,
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        let max = match self.directory {
            Directory::Tokens { .. } => MAX_BEARER,
            Directory::Off | Directory::Passwords => MAX_PLAIN,
        };
        let Some((authzid, name, password)) = split(message, max) else {
            return self.failure("malformed-request", out);
        };
        let authzid = Some(authzid.as_str()).filter(|authzid| !authzid.is_empty());
        match self.user(&name, authzid) {
            Ok(user) => {
                out.push(Action::CheckPassword {
                    user: self.name(&user),
                    password,
                });
                Ok(State::CheckingPassword { user })
            }
            Err(condition) => self.failure(condition, out),
        }
    }

    pub(super) fn login_checked(
        &mut self,
        offer: Offer,
        user: String,
        login: Login,
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        match login {
            Login::Proved { local, generation } => {
                self.end_authentication(offer, local, Some(generation), b"", out)
            }
            Login::Refused(text) => {
                self.attempt_ended(offer, &user, false, out);
                self.failure_with("not-authorized", &text, out)
            }
            Login::Disabled => self.disabled(&user, out),
            Login::Unavailable => Err(unavailable("the user directory is unavailable")),
        }
    }
}

/// The most bytes of a PLAIN message: three parts of at most 1023 bytes, and some more.
const MAX_PLAIN: usize = 4096;

/// Splits a PLAIN message into the address to act as, the name, and the password (RFC 4616, 2).
fn split(message: Vec<u8>, max: usize) -> Option<(String, String, Password)> {
    let message = Zeroizing::new(message);
    let text = str::from_utf8(&message).ok()?;
    let (authzid, rest) = text.split_once('\0')?;
    let (name, password) = rest.split_once('\0')?;
    let well = text.len() <= max && !password.is_empty() && !password.contains('\0');
    let password = Password::new(password.to_owned());
    well.then(|| (authzid.to_owned(), name.to_owned(), password))
}
