//! Reads all tables of a database of SQLite in one transaction, so ejabberd may go on using it.

use std::path::Path;

use rusqlite::config::DbConfig;
use rusqlite::types::ValueRef;
use rusqlite::{Connection, OpenFlags};

use super::{Visit, visit_row};
use crate::Error;

pub(crate) fn read(path: &Path, visit: Visit<'_>) -> Result<(), Error> {
    let database =
        Connection::open_with_flags(path, OpenFlags::SQLITE_OPEN_READ_ONLY).map_err(failed)?;
    // Views and virtual tables would compute what the file tells them to.
    database
        .set_db_config(DbConfig::SQLITE_DBCONFIG_TRUSTED_SCHEMA, false)
        .map_err(failed)?;
    database.execute_batch("BEGIN").map_err(failed)?;
    let mut list = database
        .prepare("SELECT name FROM sqlite_schema WHERE type = 'table' AND rootpage > 0")
        .map_err(failed)?;
    let tables: Vec<String> = list
        .query_map([], |it| it.get(0))
        .and_then(Iterator::collect)
        .map_err(failed)?;
    for table in tables {
        let mut number = 0;
        read_table(&database, &table, &mut number, visit).map_err(|it| {
            it.at(format_args!(
                "{}, table {table}, row {number}",
                path.display()
            ))
        })?;
    }
    Ok(())
}

fn read_table(
    database: &Connection,
    table: &str,
    number: &mut u64,
    visit: Visit<'_>,
) -> Result<(), Error> {
    let mut all = database
        .prepare(&format!("SELECT * FROM \"{}\"", table.replace('"', "\"\"")))
        .map_err(failed)?;
    let columns: Vec<String> = all.column_names().map(str::to_owned).collect();
    let mut rows = all.query([]).map_err(failed)?;
    while let Some(row) = rows.next().map_err(failed)? {
        *number += 1;
        let values = (0..columns.len()).map(|at| {
            Ok(match row.get_ref(at).map_err(failed)? {
                ValueRef::Null => Vec::new(),
                ValueRef::Integer(it) => it.to_string().into(),
                ValueRef::Real(it) => it.to_string().into(),
                ValueRef::Text(it) | ValueRef::Blob(it) => it.to_vec(),
            })
        });
        visit_row(
            visit,
            table,
            &columns,
            &values.collect::<Result<Vec<_>, Error>>()?,
        )?;
    }
    Ok(())
}

fn failed(error: rusqlite::Error) -> Error {
    format!("SQLite cannot read the file: {error}").into()
}
