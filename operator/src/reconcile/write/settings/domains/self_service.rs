//! `search`, `selfRemoval` and `multiUseInvitations` in `spec.domains`.

use std::collections::BTreeSet;

use xmpp_node_api::admin::{Request, call};
use xmpp_rules::Level;

use super::{Run, may_exist};
use crate::crd::DomainSpec;
use crate::reconcile::Result;
use crate::reconcile::write::settings::field::Field;
use crate::settings::domains::{Item, Kind, Record};
use crate::settings::records::SELF_SERVICE;

/// The names of the switches. The arrays in this module have the same order.
const SWITCHES: [&str; 3] = ["search", "selfRemoval", "multiUseInvitations"];

/// *Writes.* Sets the switches of the existing domains.
pub(super) async fn apply(run: &mut Run<'_>, record: &Record) -> Result<()> {
    let entries = &run.ctx.cluster.spec.domains;
    let mut noted = run.ctx.noted(SELF_SERVICE).unwrap_or_default();
    if noted.is_empty() && entries.iter().all(|it| asked(it) == [None; 3]) {
        return Ok(());
    }

    let domains = run.request(call::ListDomains {}).await?;
    for domain in &domains {
        let at = Item::new(Kind::Domain, &domain.name).field();
        let entry = entries.iter().find(|it| it.name == domain.name);
        let desired = entry.map(asked).unwrap_or_default();
        let now = domain.self_service;
        let actual = [now.search, now.self_removal, now.multi_use_invitations];

        for (index, switch) in SWITCHES.into_iter().enumerate() {
            let key = (domain.name.clone(), switch.to_owned());
            let field = Field {
                name: &format!("{at}.{switch}"),
                level: Level::SELF_SERVICE,
                desired: desired[index],
                actual: Some(actual[index]),
                is_noted: noted.contains(&key),
            };
            let mark = |noted: &mut BTreeSet<_>, is_ours| match is_ours {
                true => _ = noted.insert(key.clone()),
                false => _ = noted.remove(&key),
            };
            let request = |is_on| request(&domain.name, index, is_on);
            run.own(field, (SELF_SERVICE, &mut noted), mark, request)
                .await?;
        }
    }

    noted.retain(|(name, _)| may_exist(name, &domains, record));
    run.note_unless_empty(SELF_SERVICE, &noted).await
}

const fn asked(entry: &DomainSpec) -> [Option<bool>; 3] {
    [
        entry.search,
        entry.self_removal,
        entry.multi_use_invitations,
    ]
}

/// The request that changes the switch at this index, and keeps the others.
fn request(domain: &str, index: usize, is_on: bool) -> Request {
    let [search, self_removal, multi_use_invitations] =
        std::array::from_fn(|it| (it == index).then_some(is_on));
    Request::SetSelfService {
        name: domain.to_owned(),
        search,
        self_removal,
        multi_use_invitations,
    }
}
