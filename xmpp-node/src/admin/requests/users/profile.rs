//! The request that sets the nickname and the avatar of a user.

use base64::Engine as _;
use base64::prelude::{BASE64_STANDARD, BASE64_STANDARD_NO_PAD};
use xmpp_base::runtime::managed;
use xmpp_core::modules::pep::{self, profile};
use xmpp_core::router::ConfigureError;
use xmpp_node_api::admin::{AdminError, Secret};

use super::lists::{show_user, unknown_user};
use crate::admin::requests::rooms::normalised;
use crate::admin::requests::state::ProposalError::Refused;
use crate::admin::requests::state::Writer;

pub(crate) async fn set_profile(
    state: &Writer,
    name: &str,
    nickname: Option<String>,
    avatar: Option<Secret>,
) -> Result<(), AdminError> {
    let change = profile::Change {
        user: normalised("name", &show_user(state, name).await?.jid)?,
        nickname: nickname.map(|it| it.trim().to_owned()),
        avatar: avatar.map(|it| picture(it.expose())).transpose()?,
    };
    if !pep::is_on(&state.router()) {
        let text = "profiles require PEP, which is disabled";
        return Err(AdminError::conflict(text).with_fix(managed::either(
            "enable it with `xmpp chat set --with pep`",
            "enable it in spec.chat of XmppCluster <cluster>",
        )));
    }

    let command = pep::Command::SetProfile(Box::new(change)).into();
    match state.propose(&command).await {
        Err(Refused(ConfigureError::Unknown)) => Err(unknown_user(state, name).await),
        Err(Refused(ConfigureError::Full)) => {
            let text = format!(
                "name: {name} has reached a limit of PEP, or the budget `pep` or `store` is full"
            );
            Err(AdminError::conflict(text)
                .with_fix("nothing was changed; ask an administrator to check the budgets")
                .at_limit())
        }
        other => Ok(other?),
    }
}

/// The media type and the canonical Base64 of a picture, which may be wrapped or in a `data:` URL.
fn picture(sent: &str) -> Result<(String, String), AdminError> {
    let invalid = || {
        let text = "avatar: must be a PNG, JPEG, GIF or WebP picture in Base64";
        AdminError::invalid(text).with_fix("send the content of the file, and not its address")
    };

    let encoded = sent.split_once(";base64,").map_or(sent, |(_, it)| it);
    let encoded: String = encoded.split_ascii_whitespace().collect();
    let bytes = BASE64_STANDARD_NO_PAD.decode(encoded.trim_end_matches('='));
    let bytes = bytes.map_err(|_| invalid())?;

    let media_type = match bytes.as_slice() {
        [] if sent.is_empty() => "",
        [0x89, b'P', b'N', b'G', ..] => "image/png",
        [0xff, 0xd8, 0xff, ..] => "image/jpeg",
        [b'G', b'I', b'F', b'8', ..] => "image/gif",
        [b'R', b'I', b'F', b'F', _, _, _, _, rest @ ..] if rest.starts_with(b"WEBP") => {
            "image/webp"
        }
        _ => return Err(invalid()),
    };
    Ok((media_type.to_owned(), BASE64_STANDARD.encode(bytes)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_content_of_a_picture_decides_its_type() {
        for (sent, expected) in [
            ("", Some(" ")),
            ("iVBO\nRw", Some("image/png iVBORw==")),
            ("data:image/png;base64,/9j/", Some("image/jpeg /9j/")),
            ("data:image/png;base64,", None),
            ("PHN2Zy8+", None),
            ("https://a.test/ann.png", None),
        ] {
            let found = picture(sent).map(|(kind, data)| format!("{kind} {data}"));
            assert_eq!(found.ok().as_deref(), expected, "{sent}");
        }
    }
}
