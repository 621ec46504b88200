//! Creates the account of a person of the directory before that person's first login.

use xmpp_node_api::admin::{AdminError, DirectoryFault, ErrorCode};

use super::identity::CONFIRMED;
use super::ldap::Found;
use super::linking::{find, not_committed};
use super::users::{UpdateError, Users};
use super::{Directory, Kind, Person, hook};

impl Directory {
    /// Adds a user who has no account yet. `id` is what a hook reports as `user_id`.
    pub(crate) async fn provision(
        &self,
        users: &Users<'_>,
        local: &str,
        id: Option<String>,
    ) -> Result<(), AdminError> {
        let person = self.expected_person(local, id).await?;
        let applicant = self.applicant(users, person).await.map_err(unavailable)?;

        let conflict = |text| Err(AdminError::new(ErrorCode::Conflict, text));
        if let Some(former) = &applicant.former_name {
            return conflict(format!(
                "name: this person already has the account {former}; ask an administrator to rename it"
            ));
        }
        match users.admit(&applicant).await {
            Ok(()) | Err(UpdateError::GroupFull) => Ok(()),
            Err(error @ UpdateError::Undecided) => Err(not_committed(error, local)),
            Err(error @ UpdateError::TooManyUsers) => {
                conflict(format!("name: {error}")).map_err(AdminError::at_limit)
            }
            Err(error) => conflict(format!("name: {error}")),
        }
    }

    /// Only LDAP can be asked who has a name. Otherwise `id` decides, or else the first login.
    async fn expected_person(&self, local: &str, id: Option<String>) -> Result<Person, AdminError> {
        let invalid = |text| AdminError::new(ErrorCode::Invalid, text);
        let subject = match &self.kind {
            Kind::Hook(_) => hook::subject(id.map(hook::Id::Text))
                .map_err(|_| invalid("user_id: must have 1 to 255 bytes"))?,
            _ if id.is_some() => {
                return Err(invalid(
                    "user_id: must be omitted unless the domain has a login hook",
                ));
            }
            Kind::Oidc(_) => CONFIRMED.to_owned(),
            Kind::Ldap(ldap) => {
                let Found::One(_, person) = find(ldap, local).await.map_err(unavailable)? else {
                    let text = format!("name: the directory has no user {local} who may log in");
                    return Err(AdminError::new(ErrorCode::Conflict, text)
                        .with_fix("correct the user's LDAP entry or groups, then try again"));
                };
                return Ok(person);
            }
        };

        Ok(Person {
            local: local.to_owned(),
            subject,
            aliases: Vec::new(),
            modified: None,
            password_changed: None,
            groups: None,
            display_name: String::new(),
        })
    }
}

fn unavailable(fault: DirectoryFault) -> AdminError {
    AdminError::new(ErrorCode::Unavailable, fault.to_string()).with_fix(fault.fix)
}
