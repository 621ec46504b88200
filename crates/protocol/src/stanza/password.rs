//! Takes the password out of a client's request to change it (XEP-0077, 3.3), before the request
//! enters the log.

use bytes::Bytes;

use super::{Kind, Stanza};
use crate::data_form::DataForm;
use crate::jid::Jid;
use crate::ns;
use crate::scram::Password;
use crate::xml::element;

impl Stanza {
    /// If this is a request to the client's own server to change the password, leaves only the name
    /// in it, and a new `ticket` in place of the password. Returns that ticket and the password.
    pub fn take_password(
        &mut self,
        client: &Jid,
        ticket: impl FnOnce() -> String,
    ) -> Option<(String, Password)> {
        let is_own = |to: &Jid| to.as_str() == client.domain() || to.as_str() == client.bare_str();
        if self.kind != Kind::Iq
            || self.stanza_type().as_deref() != Some("set")
            || !self.to.as_ref().is_none_or(is_own)
        {
            return None;
        }

        let request = self.to_routed();
        let query = request.children().find(|it| it.is("query", ns::REGISTER))?;
        let form = query.child("x").map(|it| DataForm::read(&it));
        let field = |name| {
            query
                .text_of(name)
                .or_else(|| Some(form.as_ref()?.value(name)?.to_owned()))
        };

        let taken = field("password").map(|password| (ticket(), Password::new(password)));
        // Some clients name the whole JID.
        let name = field("username").map(|it| {
            Jid::parse(&it)
                .ok()
                .filter(|it| it.as_str() == client.bare_str())
                .and_then(|it| it.local().map(str::to_owned))
                .or_else(|| Jid::localpart(&it).ok().map(Into::into))
                .unwrap_or_default()
        });

        let kept = [
            query.child("remove").map(|_| element("remove").empty()),
            name.map(|it| element("username").text(it)),
            taken
                .as_ref()
                .map(|(ticket, _)| element("password").text(ticket)),
        ];
        self.content = Bytes::from(
            String::from(
                element("query")
                    .ns(ns::REGISTER)
                    .children(kept.into_iter().flatten()),
            ) + "</iq>",
        );
        self.children = 1;
        taken
    }
}
