//! What modules may do to users: change their credentials, rename or remove them, and end their
//! sessions.

use super::User;
use crate::jid::{BareJid, Jid};
use crate::module::Event;
use crate::router::{ConfigureError, Effects, SealedSecret, SessionId};

impl Effects<'_> {
    /// Replaces the credentials of a client's user, and ends the other sessions of that user.
    pub(crate) fn set_credentials(&mut self, client: SessionId, sealed: Vec<u8>) {
        let Some(jid) = self.jid_of(client) else {
            return;
        };
        let Some(user) = jid.entity() else { return };
        self.router.users.change(user, |user| {
            user.credentials = SealedSecret {
                generation: user.generation() + 1,
                sealed,
            }
            .into()
        });
        for other in self
            .sessions_of(user)
            .into_iter()
            .filter(|it| *it != client)
        {
            self.router.end_client(other, self.context);
        }
        self.emit(Event::PasswordChanged(user));
    }

    /// Adds a user while there are fewer than `max_users`, or replaces its credentials. Its
    /// sessions go on.
    pub(crate) fn put_user(
        &mut self,
        user: BareJid<'_>,
        sealed: &[u8],
        max_users: u32,
    ) -> Result<(), ConfigureError> {
        let expected = self.account(user).map_or(0, User::generation);
        self.router
            .put_credentials(user.as_str(), expected, sealed, max_users, self.context)
    }

    /// Removes a user with all that it has, if it exists.
    pub(crate) fn remove_user(&mut self, user: &Jid) {
        if let Some(user) = user.entity() {
            self.router.remove_user(user, self.context);
        }
    }

    /// Ends the sessions of a user, and moves all that it has to a free JID in the same domain,
    /// with these credentials. Returns the highest generation that any former user of either
    /// name had.
    pub(crate) fn move_user(
        &mut self,
        old: BareJid<'_>,
        new: BareJid<'_>,
        sealed: Vec<u8>,
    ) -> Option<u32> {
        for session in self.sessions_of(old) {
            self.end_client(session);
        }
        let router = &mut *self.router;
        let mut user = router.users.remove(old)?;
        router.removed_generation = router.removed_generation.max(user.generation());
        let generation = router.removed_generation + 1;
        user.credentials = SealedSecret { generation, sealed }.into();
        router.users.insert(new, user);
        Some(router.removed_generation)
    }

    /// Gives a user other keys for the same password, so that all proofs stay valid.
    pub(crate) fn replace_keys(&mut self, user: BareJid<'_>, sealed: Vec<u8>) {
        self.router.users.change(user, |user| {
            let generation = user.generation();
            user.credentials = SealedSecret { generation, sealed }.into();
        });
    }

    /// Leaves a user without a password.
    pub(crate) fn erase_password(&mut self, user: BareJid<'_>) {
        self.router.users.change(user, |user| {
            let generation = user.generation() + 1;
            let sealed = Vec::new();
            user.credentials = SealedSecret { generation, sealed }.into();
        });
    }

    /// Voids the proofs of a user's clients that have no session yet.
    pub(crate) fn void_proofs(&mut self, user: BareJid<'_>) {
        self.router.users.change(user, |user| {
            let generation = user.generation() + 1;
            let sealed = user.credentials.sealed.clone();
            user.credentials = SealedSecret { generation, sealed }.into();
        });
    }

    /// Voids the proofs of a user's clients, and ends all sessions of the user.
    pub(crate) fn revoke(&mut self, user: BareJid<'_>) {
        self.void_proofs(user);
        self.end_sessions(user);
    }

    /// Ends all sessions of a user whose proofs are void already.
    pub(crate) fn end_sessions(&mut self, user: BareJid<'_>) {
        for session in self.sessions_of(user) {
            self.end_client(session);
        }
        self.emit(Event::Revoked(user));
    }

    /// Ends the session of a client.
    pub(crate) fn end_client(&mut self, session: SessionId) {
        self.router.end_client(session, self.context);
    }
}
