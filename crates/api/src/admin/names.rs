//! The fields of a request that name a user, a room or a domain. A node visits them to confine an
//! application to its domains. The property `names` of a declaration calls the methods of `Names`.

use super::{AdminError, AffiliationName, Affiliations};

/// What a field names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NameKind {
    /// An existing user of the caller's domains.
    User,
    /// An address in the caller's domains, which need not exist. Without `@`, it is a user's.
    Address,
    /// A room of the caller's domains.
    Room,
    /// One of the caller's domains. An empty text stands for its first domain of users.
    Domain,
    /// An address in the caller's domains, at a bridge or at another server.
    Peer,
}

/// Gets the kind, the name and the value of a field, and may complete the value.
pub type NameVisitor<'a> = dyn FnMut(NameKind, &str, &mut String) -> Result<(), AdminError> + 'a;

pub(super) struct Names<'a, 'b>(pub(super) &'a mut NameVisitor<'b>);

type Visited = Result<(), AdminError>;

/// A field with any number of names.
pub(super) trait Texts {
    fn texts(&mut self) -> &mut [String];
}

impl Names<'_, '_> {
    pub(super) fn user(&mut self, field: &str, value: &mut impl Texts) -> Visited {
        self.each(NameKind::User, field, value)
    }

    pub(super) fn address(&mut self, field: &str, value: &mut impl Texts) -> Visited {
        self.each(NameKind::Address, field, value)
    }

    pub(super) fn room(&mut self, field: &str, value: &mut impl Texts) -> Visited {
        self.each(NameKind::Room, field, value)
    }

    pub(super) fn domain(&mut self, field: &str, value: &mut impl Texts) -> Visited {
        self.each(NameKind::Domain, field, value)
    }

    pub(super) fn peer(&mut self, field: &str, value: &mut impl Texts) -> Visited {
        self.each(NameKind::Peer, field, value)
    }

    pub(super) fn search(&mut self, search: &mut super::Search) -> Visited {
        self.user("member", &mut search.member)?;
        self.domain("domain", &mut search.domain)
    }

    /// Without either field, an invitation would be for the cluster's first domain.
    pub(super) fn invitee(
        &mut self,
        name: &mut Option<String>,
        domain: &mut Option<String>,
    ) -> Visited {
        if name.is_none() {
            domain.get_or_insert_default();
        }

        self.address("name", name)?;
        self.domain("domain", domain)
    }

    pub(super) fn affiliations(&mut self, affiliations: &mut Affiliations) -> Visited {
        // A refusal leaves the list as it is, since the node may check it again.
        let mut completed = Affiliations::new();
        for (mut address, affiliation) in affiliations.clone() {
            // Anybody can be removed or banned. An entry like `example.test` is a whole domain.
            let grants = !matches!(
                affiliation,
                AffiliationName::None | AffiliationName::Outcast
            );
            match (address.contains('@'), address.contains('.')) {
                (true, _) | (_, true) if !grants => {}
                (false, true) => self.domain("affiliations", &mut address)?,
                _ => self.peer("affiliations", &mut address)?,
            }
            completed.insert(address, affiliation);
        }

        *affiliations = completed;
        Ok(())
    }

    fn each(&mut self, kind: NameKind, field: &str, value: &mut impl Texts) -> Visited {
        let mut texts = value.texts().iter_mut();
        texts.try_for_each(|text| (self.0)(kind, field, text))
    }
}

impl Texts for String {
    fn texts(&mut self) -> &mut [String] {
        std::slice::from_mut(self)
    }
}

impl Texts for Vec<String> {
    fn texts(&mut self) -> &mut [String] {
        self
    }
}

impl<T: Texts> Texts for Option<T> {
    fn texts(&mut self) -> &mut [String] {
        self.as_mut().map(Texts::texts).unwrap_or_default()
    }
}
