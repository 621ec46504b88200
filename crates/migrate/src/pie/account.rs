//! The attributes of `<user/>` in XEP-0227: its password, and what each server adds.

use xmpp_node_api::admin::transfer::UserData;

use crate::piece::{Collector, Piece};
use crate::xml::Element;
use crate::{Error, Remark, keys};

const PROSODY: &str = "http://prosody.im/protocol/extended-xep0227";
const TIGASE: &str = "tigase:xep-0227:user:0";
/// The statuses with which Tigase admits a user. Others are `disabled`, `banned`, `spam` and
/// `pending`.
const TIGASE_ACTIVE: [&str; 4] = ["active", "paid", "undefined_active", "vip"];

const PLACEHOLDER: &str = "users who are disabled, and whose password is dropped, because it equals the user name \
     (Openfire's placeholder): run `xmpp user password` or configure directory login, then run `xmpp user enable`";

pub(super) fn read(owner: &str, user: &Element, out: &mut Collector) -> Result<(), Error> {
    let mut password = user.attribute("password").unwrap_or_default();
    // Openfire writes this if it has only a hash or uses LDAP. Its exports have no mark by which
    // they could be told from others.
    let is_placeholder = !password.is_empty() && user.attribute("name") == Some(password);
    if is_placeholder {
        let name = out.renames.applied(owner);
        out.differ(PLACEHOLDER, owner, &name);
        password = "";
    }
    let account = UserData {
        disabled: is_disabled(owner, user, out) || is_placeholder,
        ..UserData::default()
    };
    out.add(owner, Piece::user(account))?;
    // Before the standard had an element for keys, ejabberd wrote them in place of the password.
    match password
        .strip_prefix("scram:")
        .map(|it| it.split(',').collect::<Vec<_>>())
        .as_deref()
    {
        Some([.., stored, server, salt, iterations]) => out.keys(
            owner,
            keys::from_base64([salt, stored, server]),
            iterations.parse().ok(),
        ),
        _ => out.password(owner, password),
    }
}

/// Whether the attributes of `<user/>` disable the account. Also reports those that are not known,
/// because any of them might restrict the account.
fn is_disabled(owner: &str, user: &Element, out: &mut Collector) -> bool {
    let mut is_disabled = false;
    for (name, value) in &user.attributes {
        let (prefix, local) = name.split_once(':').unwrap_or(("", name));
        let namespace = user.attribute(&format!("xmlns:{prefix}"));
        match (namespace, local) {
            _ if matches!(prefix, "xmlns" | "xml") => {}
            (None, "name" | "password") => {}
            (Some(_), "disabled") => is_disabled |= value != "false",
            (Some(TIGASE), "status") => is_disabled |= !TIGASE_ACTIVE.contains(&value.as_str()),
            (Some(PROSODY), _) => {}
            _ => out.leave_out(Remark::UnknownUserAttribute(local), owner),
        }
    }
    is_disabled
}
