//! The ad-hoc commands (XEP-0050) by which users create invitations (XEP-0401). Both complete in
//! one step, as in Prosody.
//!
//! The reply passes through a replicated queue, which must not contain the token. So the client's
//! node draws a nonce, derives the token from it with a key, and [puts the nonce and the
//! hash](crate::stanza::Stanza::put_invitation_ticket) into the request. The queued reply
//! has a placeholder, and the node that delivers it derives the token again ([`with_token`]).

use jiff::Timestamp;

use super::{DEFAULT_SECONDS, Invitation, Kind, THIS, TokenHash, generation, page_url, table};
use crate::data_form::{DataForm, Field};
use crate::error::StanzaCondition;
use crate::jid::Jid;
use crate::module::{Iq, Outcome, Target};
use crate::modules::{abuse, disco};
use crate::ns;
use crate::router::{Added, ConfigureError, Effects};
use crate::stanza::{self, RoutedStanza};
use crate::xml::{Xml, element};

/// The nodes of the two commands.
const CONTACT_NODE: &str = "urn:xmpp:invite#invite";
const ACCOUNT_NODE: &str = "urn:xmpp:invite#create-account";
/// How the payload of a reply with a placeholder begins.
const REPLY: &[u8] = b"<command xmlns='http://jabber.org/protocol/commands' node='urn:xmpp:invite#";

pub(super) fn answer(cx: &mut Effects<'_>, iq: &Iq<'_>) -> Option<Outcome> {
    let is_concerned = matches!(
        iq.request,
        ("get", "query", ns::DISCO_ITEMS | ns::DISCO_INFO) | ("set", "command", ns::COMMANDS)
    );
    if !is_concerned || iq.target != Target::Server {
        return None;
    }
    let node = iq.stanza.payload_attribute("node").unwrap_or_default();
    let user = cx.jid_of(iq.sender).map(|it| it.bare());
    let user = user.filter(|it| it.domain() == iq.domain && !cx.is_temporary(iq.sender));
    let is_inviter = user.as_ref().is_some_and(|it| table(cx).is_inviter(it));
    let offered = [
        user.as_ref().map(|_| (CONTACT_NODE, "Invite a contact")),
        is_inviter.then_some((ACCOUNT_NODE, "Invite a new user")),
    ];
    let mut offered = offered.into_iter().flatten();
    let query = element("query").ns(iq.request.2).attr("node", &node);
    match (iq.request.2, user) {
        (ns::DISCO_ITEMS, _) if node == ns::COMMANDS => {
            iq.result(&query.children(offered.map(|(node, name)| {
                let item = element("item").attr("jid", iq.domain);
                item.attr("node", node).attr("name", name).empty()
            })))
        }
        (ns::DISCO_ITEMS, _) => None,
        (ns::DISCO_INFO, _) => {
            let (_, name) = offered.find(|it| it.0 == node)?;
            iq.result(&query.children([
                disco::identity("automation", "command-node", Some(name)),
                disco::features([ns::COMMANDS, ns::FORM]),
            ]))
        }
        _ if node != CONTACT_NODE && node != ACCOUNT_NODE => iq.not_found(),
        (_, None) => Some(Outcome::Explained(
            StanzaCondition::Forbidden,
            "Only registered users of this domain can create invitations",
        )),
        (_, Some(user)) => Some(execute(cx, iq, &node, user)),
    }
}

fn execute(cx: &mut Effects<'_>, iq: &Iq<'_>, node: &str, user: Jid) -> Outcome {
    let Some((nonce, hash, has_registration)) = iq.stanza.invitation_ticket() else {
        let text = "This command has a single step: execute it without a session ID";
        return Outcome::Explained(StanzaCondition::BadRequest, text);
    };
    let refusal = if !has_registration {
        Some("This domain uses a directory or has no password login, so it cannot create accounts")
    } else if !table(cx).is_inviter(&user) {
        Some("Only administrators can invite new users")
    } else if abuse::has_former_password(cx, iq.sender) {
        Some(
            "The password has changed since this session began. Log in with the new password first",
        )
    } else {
        None
    };
    let (kind, address) = match (node == ACCOUNT_NODE, refusal) {
        (true, Some(text)) => return Outcome::Explained(StanzaCondition::Forbidden, text),
        (true, None) => (Kind::Account, Jid::from_normalized(user.domain()).ok()),
        (false, Some(_)) => (Kind::Contact, None),
        (false, None) => (Kind::ContactOrAccount, None),
    };
    let invitation = Invitation {
        welcome: Added::default(),
        uses: Added::default(),
        maker: Added::default(),
        kind,
        address: address.unwrap_or_else(|| user.clone()),
        generation: generation(cx, &user).unwrap_or_default(),
        creator: Some(user),
        expires: cx.now() + 1000 * u64::from(DEFAULT_SECONDS),
    };
    let nonce = format!("{nonce:032x}");
    let form = result(cx, &invitation, &placeholder(&nonce));
    match cx.change_state(THIS, |it| it.insert(TokenHash(hash), invitation)) {
        Ok(()) => {
            let command = element("command").ns(ns::COMMANDS).attr("node", node);
            let command = command.attr("sessionid", nonce).attr("status", "completed");
            Outcome::Result(command.child(form))
        }
        Err(ConfigureError::Full) => {
            Outcome::Error(cx.exceeds("The server has the maximum number of pending invitations"))
        }
        Err(_) => Outcome::Error(StanzaCondition::Conflict),
    }
}

fn result(cx: &Effects<'_>, invitation: &Invitation, token: &str) -> Xml {
    let expires = Timestamp::from_second((invitation.expires / 1000).cast_signed());
    let field = |var, label| Field::new(var, "text-single", label);
    let fields = [
        Some(field("uri", "Link for apps").value(invitation.uri(token))),
        page_url(cx, token).map(|url| field("landing-url", "Link to share").value(url)),
        Some(field("expire", "Valid until").value(expires.unwrap_or(Timestamp::MAX))),
    ];
    let form = DataForm::result("urn:xmpp:invite#invitation");
    form.with(fields.into_iter().flatten()).xml()
}

fn placeholder(nonce: &str) -> String {
    format!("token-of-{nonce}")
}

/// If this stanza of the server is the reply to one of these commands, returns it with the token
/// that `derive` makes of its nonce.
pub fn with_token(
    reply: &RoutedStanza,
    derive: impl FnOnce(u128) -> Option<String>,
) -> Option<RoutedStanza> {
    let (tag, content) = reply.bytes.split_at_checked(reply.tag_len as usize)?;
    if reply.kind != stanza::Kind::Iq || !content.starts_with(REPLY) {
        return None;
    }
    let nonce = reply.payload_attribute("sessionid")?;
    let token = derive(u128::from_str_radix(&nonce, 16).ok()?)?;
    let content = str::from_utf8(content).ok()?;
    let content = content.replace(&placeholder(&nonce), &token);
    Some(RoutedStanza {
        bytes: [tag, content.as_bytes()].concat().into(),
        ..reply.clone()
    })
}
