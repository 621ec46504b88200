//! Keeps the users of a manifest from deleting their accounts, which the operator would undo.
//! `apply` decides all other cases, but cannot open the operator's records.

use xmpp_core::error::StanzaCondition;
use xmpp_core::modules::{operator_records, self_service};
use xmpp_core::stanza::{Kind, Stanza};
use xmpp_node_api::admin::{USER_RECORD, is_manifest_user};

use super::StreamContext;
use super::bound::Bound;
use super::pacing::charged;
use crate::auth::records;

impl Bound {
    /// The error for a stanza, if a user of a manifest asks by it to delete the account.
    pub(super) fn refuse_removal(
        &self,
        context: &StreamContext,
        stanza: &Stanza,
    ) -> Option<StanzaCondition> {
        let user = self.name.entity().filter(|_| stanza.kind == Kind::Iq)?;
        let router = context.applied.router();
        let parts = operator_records::all(&router).get(USER_RECORD)?;
        let may_remove = !self.temporary && self_service::of(&router, user.domain()).self_removal;
        if !may_remove || !self_service::is_removal(&self.name, stanza) {
            return None;
        }

        let parts = parts.clone();
        let name = router.name_of(user).to_owned();
        drop(router);

        let is_listed = charged(&self.account, || {
            let key = context.sealing.load_full()?;
            let record = records::open(&key, USER_RECORD, &parts).ok()?;
            is_manifest_user(record.expose(), &name)
        });
        match is_listed {
            Some(is_listed) => is_listed.then_some(StanzaCondition::NotAllowed),
            None => Some(StanzaCondition::InternalServerError),
        }
    }
}
