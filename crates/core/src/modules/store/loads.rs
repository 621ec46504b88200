//! Lookups whose rows `apply` itself needs. They are never deferred, and end in
//! [`Event::Loaded`](crate::module::Event::Loaded).
//!
//! In place of a request, such a lookup has the name of its module and a *purpose* that only this
//! module can read.

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::access::begin;
use super::{Data, Lookup, Query, journal};
use crate::error::StanzaCondition;
use crate::module::Listed;
use crate::router::{Effects, Router, SessionId};

impl Lookup {
    /// Whether [`load`] has begun it. The start tag of a request is never empty.
    pub(super) const fn is_load(&self) -> bool {
        self.request.0 == 0
    }

    /// The purpose, if this module has begun it with [`load`].
    pub(in crate::modules) fn purpose<M: Listed, T: DeserializeOwned>(&self, _: M) -> Option<T> {
        let bytes = self.is_load().then_some(&self.request.1.0)?;
        let (module, purpose): (&str, _) = postcard::take_from_bytes(bytes).ok()?;
        (module == M::NAME).then(|| postcard::from_bytes(purpose).ok())?
    }
}

/// Begins a lookup that the node of this session answers. If the session ends first, no event
/// follows.
pub(in crate::modules) fn load<M: Listed>(
    cx: &mut Effects<'_>,
    _: M,
    session: SessionId,
    purpose: &impl Serialize,
    query: Query,
) -> Result<(), StanzaCondition> {
    let encoded = postcard::to_stdvec(&(M::NAME, purpose)).unwrap_or_default();
    begin(cx, session, (0, Data(encoded.into())), query)
}

/// The purposes of the running loads that a module has begun for a session.
pub(in crate::modules) fn loads<M: Listed, T: DeserializeOwned>(
    router: &Router,
    module: M,
    session: SessionId,
) -> impl Iterator<Item = T> {
    let lookups = journal(router).lookups_of(session);
    lookups.filter_map(move |(_, it)| it.purpose(module))
}
