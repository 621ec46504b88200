//! Decides what a login without the groups claim means. It ends the issuer's memberships if the
//! app would have delivered the claim: see [`xmpp_core::modules::groups::claims`].

use serde_json::{Map, Value};
use xmpp_core::modules::groups::claims::{self, App, Delivery};
use xmpp_core::router::Router;

use super::Oidc;
use super::claims::Claims;
use crate::auth::directory::{Person, Users};

/// What UserInfo has contributed to the claims of a login.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Lookup {
    /// UserInfo was not asked, or does not accept this login's token.
    NotMade,
    /// UserInfo has failed, and may answer next time.
    Failed,
    /// UserInfo has answered, and has not added the groups.
    WithoutGroups,
    /// The groups are from its answer.
    WithGroups,
}

impl Oidc {
    /// Remembers what the app of a valid login delivers, and lets `person` leave all groups if the
    /// claims `all` say so by having none.
    pub(super) async fn settle_groups(
        &self,
        users: &Users<'_>,
        person: &mut Person,
        all: &Map<String, Value>,
        lookup: Lookup,
    ) {
        let settings = &self.settings;
        let claims = Claims { settings, all };
        if settings.shared_groups.is_empty()
            || claims.has_groups_elsewhere() && !claims.has_groups()
        {
            return;
        }

        let app = self.app(users, &claims);
        if claims.has_groups() {
            let delivery = match lookup {
                Lookup::WithGroups => Delivery::UserInfo,
                _ => Delivery::Token,
            };
            return users.note_claim(app, delivery).await;
        }

        let known = claims::delivery(&users.applied.router(), &app);
        if has_left_all_groups(known, lookup) {
            person.groups = Some(Vec::new());
        } else if person.groups.is_none()
            && lookup != Lookup::Failed
            && users.has_directory_groups(&person.local)
        {
            users.note_claim(app, Delivery::Never).await;
        }
    }

    /// The apps through which nobody can be seen to leave the last group.
    pub(in crate::auth::directory) fn apps_without_groups(
        &self,
        router: &Router,
        domain: &str,
    ) -> Vec<String> {
        match self.settings.shared_groups.is_empty() || self.settings.clear_groups_without_claim {
            true => Vec::new(),
            false => claims::never_delivering(router, domain, &self.origin()),
        }
    }

    /// Whether the cluster knows that the app of this login gets the groups from UserInfo.
    pub(super) fn has_groups_in_user_info(&self, users: &Users<'_>, claims: &Claims<'_>) -> bool {
        let known = claims::delivery(&users.applied.router(), &self.app(users, claims));
        known == Some(Delivery::UserInfo)
    }

    fn app(&self, users: &Users<'_>, claims: &Claims<'_>) -> App {
        App {
            domain: users.domain.to_owned(),
            origin: self.origin(),
            id: claims.app(),
        }
    }

    fn origin(&self) -> String {
        format!("{}#{}", self.settings.issuer, self.settings.groups_claim)
    }
}

/// Whether a login without the claim has looked where its app gets the claim.
fn has_left_all_groups(known: Option<Delivery>, lookup: Lookup) -> bool {
    match known {
        Some(Delivery::Token) => lookup != Lookup::Failed,
        Some(Delivery::UserInfo) => lookup == Lookup::WithoutGroups,
        Some(Delivery::Never) | None => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_answer_from_where_the_claim_would_be_ends_memberships() {
        let lookups = [Lookup::NotMade, Lookup::Failed, Lookup::WithoutGroups];
        for (known, expected) in [
            (None, [false, false, false]),
            (Some(Delivery::Never), [false, false, false]),
            (Some(Delivery::UserInfo), [false, false, true]),
            (Some(Delivery::Token), [true, false, true]),
        ] {
            let ends = lookups.map(|it| has_left_all_groups(known, it));
            assert_eq!(ends, expected, "{known:?}");
        }
    }
}
