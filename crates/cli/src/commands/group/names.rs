//! Compares typed names with those of the existing groups.

use xmpp_admin::connection::AdminClient;
use xmpp_admin::nearest::instead;
use xmpp_admin::progress::say;
use xmpp_node_api::admin::{Group, call};
use xmpp_rules::similar::twin;

use crate::Failure;
use crate::terminal::inline;

/// The groups of this name, in one domain or in all. Fails if there is none.
/// A group without rooms ends with its last member, so with `may_be_empty`, only
/// another spelling of an existing name fails.
pub(crate) async fn require(
    client: &AdminClient,
    name: &str,
    domain: Option<&str>,
    may_be_empty: bool,
) -> Result<Vec<Group>, Failure> {
    let mut groups = client.request(call::ListGroups {}).await?;
    groups.retain(|it| domain.is_none_or(|domain| it.domain == domain));

    if groups.iter().all(|it| it.name != name) {
        let known = groups.iter().map(|it| it.name.as_str());
        let spelling = twin(name, known.clone());
        let place = domain.map(|it| format!(" in {it}")).unwrap_or_default();
        let what = format!("--group: there is no group {name:?}{place}");
        let fix = inline(&instead(spelling.unwrap_or(name), known, "xmpp group list"));
        if spelling.is_some() || !may_be_empty {
            return Err(Failure::refused(what, fix));
        }
        say(format_args!(
            "Warning: {what}, or it has no members\nFix: {fix}\n"
        ));
    }

    groups.retain(|it| it.name == name);
    Ok(groups)
}
