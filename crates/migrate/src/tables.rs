//! Reads the rows of an SQL database: the file of SQLite, or the text that `pg_dump` or `mysqldump`
//! writes. No statement is run.
//!
//! A dump is one consistent state, and can be carried to a node that cannot reach the database.

pub(crate) mod mysql;
pub(crate) mod postgresql;
pub(crate) mod sqlite;

use crate::Error;

/// Takes each row.
pub(crate) type Visit<'a> = &'a mut dyn FnMut(&Row<'_>) -> Result<(), Error>;

/// A row. Numbers are their digits, and NULL is empty.
pub(crate) struct Row<'a> {
    pub(crate) table: &'a str,
    columns: &'a [String],
    values: &'a [Vec<u8>],
}

impl Row<'_> {
    pub(crate) fn bytes(&self, column: &str) -> Option<&[u8]> {
        Some(
            self.values
                .get(self.columns.iter().position(|it| it == column)?)?,
        )
    }

    /// `None` if the table has no such column.
    pub(crate) fn optional(&self, column: &str) -> Result<Option<&str>, Error> {
        let text = self.bytes(column).map(str::from_utf8).transpose();
        text.map_err(|_| {
            format!(
                "the column `{column}` of the table `{}` is not UTF-8",
                self.table
            )
            .into()
        })
    }

    pub(crate) fn text(&self, column: &str) -> Result<&str, Error> {
        self.optional(column)?.ok_or_else(|| self.lacks(column))
    }

    pub(crate) fn required(&self, column: &str) -> Result<&[u8], Error> {
        self.bytes(column).ok_or_else(|| self.lacks(column))
    }

    /// A text that is only displayed, with U+FFFD for bytes that are not UTF-8.
    pub(crate) fn lossy(&self, column: &str) -> Result<String, Error> {
        Ok(String::from_utf8_lossy(self.required(column)?).into_owned())
    }

    fn lacks(&self, column: &str) -> Error {
        let table = self.table;
        Error::from(format!(
            "the table `{table}` lacks ejabberd's column `{column}`"
        ))
        .fatal()
    }
}

fn visit_row(
    visit: Visit<'_>,
    table: &str,
    columns: &[String],
    values: &[Vec<u8>],
) -> Result<(), Error> {
    if columns.len() != values.len() {
        return Err(format!(
            "a row of `{table}` has {} values for {} columns, so it is truncated or damaged",
            values.len(),
            columns.len()
        )
        .into());
    }
    visit(&Row {
        table,
        columns,
        values,
    })
}

/// A name without its schema and its quotes.
fn unquoted(name: &str) -> String {
    name.rsplit('.')
        .next()
        .unwrap_or(name)
        .trim()
        .trim_matches(['"', '`'])
        .to_owned()
}
