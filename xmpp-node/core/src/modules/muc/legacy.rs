//! What rooms do differently below level 5, where that takes code of its own.

use crate::data_form::Field;
use crate::router::Level;

/// Three fields were announced as text, although XEP-0045 registers them as lists.
pub(super) fn list_field(level: Level, field: Field) -> Field {
    if level.is_legacy() {
        field.into_text()
    } else {
        field
    }
}
