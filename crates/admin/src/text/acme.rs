//! A certificate from ACME in the status.

use xmpp_node_api::admin::AcmeName;

pub(super) fn name_text(name: &AcmeName) -> String {
    let state = name.expires.map_or_else(
        || "none yet".to_owned(),
        |it| format!("until {}", it.shown()),
    );
    let failure = name
        .failure
        .as_ref()
        .map_or("", |_| "; failing, see `xmpp acme show`");
    format!("{}, {state}{failure}", name.name)
}
