//! The one way in which the operator owns a field that stands for one value in the cluster.
//!
//! | The spec | The note | The cluster gets |
//! |---|---|---|
//! | has a value | | that value; unless it is the default, the field is noted first |
//! | omits the field | has the field | the default; then the field is forgotten |
//! | omits the field | lacks it | nothing, so what a command has set stays |

use serde::Serialize;
use xmpp_node_api::admin::Request;
use xmpp_rules::Level;

use super::Run;
use crate::reconcile::Result;
use crate::settings::records::Note;

/// A field and its values. The default of `T` is what a cluster has without the field.
pub(super) struct Field<'a, T> {
    /// The field's path in the spec.
    pub(super) name: &'a str,
    /// The level that other values than the default require.
    pub(super) level: Level,
    /// `None` if the spec omits the field.
    pub(super) desired: Option<T>,
    /// `None` if the cluster hides or normalises it. The value that was sent last counts instead.
    pub(super) actual: Option<T>,
    /// Whether the note has the field.
    pub(super) is_noted: bool,
}

impl Run<'_> {
    /// *Writes.* Gives the cluster the value of a field, and returns whether no problem remains.
    /// `mark` adds the field to `noted`, the value of the note, or removes it.
    pub(super) async fn own<T, N>(
        &mut self,
        field: Field<'_, T>,
        (note, noted): (&Note<N>, &mut N),
        mark: impl Fn(&mut N, bool) + Send,
        request: impl FnOnce(T) -> Request + Send,
    ) -> Result<bool>
    where
        T: Clone + Default + PartialEq + Serialize + Send,
        N: Default + PartialEq + Serialize + Send + Sync,
    {
        let Some(value) = field.desired.or_else(|| field.is_noted.then(T::default)) else {
            return Ok(true);
        };
        let is_ours = value != T::default();

        let is_held = match (self.require_level(field.name, field.level), field.actual) {
            (Ok(()), Some(actual)) => actual == value,
            (Ok(()), None) => self.remembers(field.name, &value),
            // Below its level, a field has its default.
            (Err(_), _) if !is_ours => true,
            (Err(problem), _) => {
                self.problems.push(problem);
                return Ok(false);
            }
        };

        // Noted first, so that deleting the field takes effect even after a crash.
        if is_ours && !field.is_noted {
            mark(noted, true);
            self.note_unless_empty(note, noted).await?;
        }

        if !is_held {
            if !self.send(field.name, &request(value.clone())).await? {
                return Ok(false);
            }
            self.remember(field.name, &value);
        }

        if !is_ours && field.is_noted {
            mark(noted, false);
            self.note_unless_empty(note, noted).await?;
        }
        Ok(true)
    }
}
