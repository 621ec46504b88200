//! What a store holds and answers: the records of the journal, rows, and queries for them.

mod eras;
mod model;
mod query;
mod record;

pub use self::eras::{ERA, LAST_ERA, era_of, id_time, time_of_day};
pub use self::model::Model;
pub use self::query::{Answer, Failure, MAX_PAGE_ROWS, PAGE_BYTES, Page, Query};
pub use self::record::{Change, Collection, Content, Data, Record, Row, RowId};
