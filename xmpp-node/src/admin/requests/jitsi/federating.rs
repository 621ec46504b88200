//! Jitsi's domains and room services must not be open to other servers.

use xmpp_base::runtime::managed;
use xmpp_core::modules::federation;
use xmpp_core::router::Router;
use xmpp_node_api::admin::AdminError;
use xmpp_node_api::shell::word;

use super::Names;

/// Fails if one of these names federates.
pub(super) fn reject(router: &Router, names: &Names) -> Result<(), AdminError> {
    let federates = |name: &&String| federation::policy(router, name).is_some();
    let is_open = |name: &&String| federation::settings(router).services.contains(*name);
    let domain = names.users.iter().find(federates).map(|it| (it, "disable"));
    let service = names.rooms.iter().find(is_open);
    let service = service.map(|it| (it, "set --close-rooms"));
    let Some((name, command)) = domain.or(service) else {
        return Ok(());
    };
    let text = format!("domain: {name} federates, which Jitsi Meet does not support");
    Err(AdminError::conflict(text).with_fix(managed::either(
        format!(
            "use a separate domain for Jitsi, such as meet.jitsi, or run `xmpp federation \
                 {command} {name}`",
            command = word(command),
            name = word(name)
        ),
        format!(
            "use a separate domain for Jitsi, such as meet.jitsi, or exclude {name} from \
                 spec.federation"
        ),
    )))
}
