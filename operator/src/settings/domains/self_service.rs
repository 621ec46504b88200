//! Decides what `search`, `selfRemoval` and `multiUseInvitations` in `spec.domains` ask of the
//! leader. Pure.
//!
//! Deleting a field switches off what the spec has switched on. What a command has switched on
//! stays, unless the field is false.

use std::collections::BTreeSet;

use xmpp_node_api::admin::{DomainStatus, Request};

use crate::crd::XmppClusterSpec;

/// The domain and the name of each field that is true.
pub(crate) type Enabled = BTreeSet<(String, String)>;

/// The name and the value of each field for a domain.
pub(crate) fn fields(spec: &XmppClusterSpec, domain: &str) -> [(&'static str, Option<bool>); 3] {
    let asked = spec.domains.iter().find(|it| it.name == domain);
    [
        ("search", asked.and_then(|it| it.search)),
        ("selfRemoval", asked.and_then(|it| it.self_removal)),
        (
            "multiUseInvitations",
            asked.and_then(|it| it.multi_use_invitations),
        ),
    ]
}

/// What the spec switches on.
pub(crate) fn enabled(spec: &XmppClusterSpec) -> Enabled {
    let all = spec.domains.iter().flat_map(|domain| {
        let fields = fields(spec, &domain.name).into_iter();
        let on = fields.filter(|(_, value)| *value == Some(true));
        on.map(|(field, _)| (domain.name.clone(), field.to_owned()))
    });
    all.collect()
}

/// The request for a domain that differs from the spec. `noted` is what the spec has switched on
/// so far.
pub(crate) fn request(
    spec: &XmppClusterSpec,
    held: &DomainStatus,
    noted: &Enabled,
) -> Option<Request> {
    let [search, removal, invitations] = fields(spec, &held.name).map(|(field, value)| {
        let is_ours = noted.contains(&(held.name.clone(), field.to_owned()));
        value.or_else(|| is_ours.then_some(false))
    });

    let now = held.self_service;
    let differs = search == Some(!now.search)
        || removal == Some(!now.self_removal)
        || invitations == Some(!now.multi_use_invitations);
    differs.then(|| Request::SetSelfService {
        name: held.name.clone(),
        search,
        self_removal: removal,
        multi_use_invitations: invitations,
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use xmpp_node_api::admin::{Secret, is_manifest_user};

    use super::*;
    use crate::keyring::StoredUsers;
    use crate::model::users::{Entry, Removal};

    #[test]
    fn the_spec_switches_off_only_what_it_names_or_has_switched_on() {
        let held = json!({ "name": "a.test", "self_service": { "search": true } });
        let held = serde_json::from_value(held).expect("a status");

        for (asked, is_ours, expected) in [
            (None, false, Value::Null),
            (None, true, json!(false)),
            (Some(false), false, json!(false)),
            (Some(true), true, Value::Null),
        ] {
            let spec =
                json!({ "domain": "a.test", "domains": [{ "name": "a.test", "search": asked }] });
            let spec = serde_json::from_value(spec).expect("a spec");
            let noted = Enabled::from_iter(is_ours.then(|| ("a.test".into(), "search".into())));

            let sent = json!(request(&spec, &held, &noted));
            assert_eq!(sent["set_self_service"]["search"], expected, "{asked:?}");
        }
    }

    #[test]
    fn members_read_from_the_record_which_users_the_manifest_lists() {
        let unused = Entry {
            unused_since: Some(String::new()),
            ..Entry::default()
        };
        let users = [
            ("ann".to_owned(), Entry::default()),
            ("bob".to_owned(), Entry::default().at(Removal::Done)),
            ("cyd".to_owned(), unused),
        ];
        let record = json!(StoredUsers {
            key: Secret::new(String::new()),
            users: users.into(),
        });

        for name in ["ann", "bob", "cyd", "dan"] {
            let is_listed = is_manifest_user(&record.to_string(), name);
            assert_eq!(is_listed, Some(name == "ann"), "{name}");
        }
    }
}
