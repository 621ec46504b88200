//! Reads the plain format of `pg_dump`: each table is a line `COPY`, a line for each row, and a
//! line `\.`

use super::{Visit, unquoted, visit_row};
use crate::Error;
use crate::input::{Input, TRUNCATED};

pub(crate) fn read(input: &mut Input, visit: Visit<'_>) -> Result<(), Error> {
    let mut is_complete = false;
    while let Some(line) = input.next_line()? {
        let line = String::from_utf8_lossy(&line);
        is_complete |= line == "-- PostgreSQL database dump complete";
        if line.starts_with("INSERT INTO ") {
            return Err("the dump has INSERT statements: run pg_dump without --inserts and --column-inserts".into());
        }
        if line
            .strip_prefix("SET client_encoding = ")
            .is_some_and(|it| !["'UTF8';", "'SQL_ASCII';"].contains(&it))
        {
            return Err(
                "the dump is not encoded as UTF-8: run pg_dump with --encoding=UTF8".into(),
            );
        }
        if let Some((table, columns)) = line
            .strip_prefix("COPY ")
            .and_then(|it| it.strip_suffix(") FROM stdin;")?.split_once(" ("))
        {
            let (table, columns): (_, Vec<_>) =
                (unquoted(table), columns.split(',').map(unquoted).collect());
            while let Some(row) =
                Some(input.next_line()?.ok_or(TRUNCATED)?).filter(|it| it != b"\\.")
            {
                visit_row(
                    visit,
                    &table,
                    &columns,
                    &row.split(|it| *it == b'\t')
                        .map(unescaped)
                        .collect::<Vec<_>>(),
                )?;
            }
            is_complete = false;
        }
    }
    if is_complete {
        Ok(())
    } else {
        Err(TRUNCATED.into())
    }
}

fn unescaped(mut field: &[u8]) -> Vec<u8> {
    let mut value = Vec::with_capacity(field.len());
    while let Some(at) = memchr::memchr(b'\\', field) {
        value.extend_from_slice(&field[..at]);
        let letter = field.get(at + 1).filter(|it| **it != b'N');
        value.extend(letter.map(|letter| {
            b"btnvfr"
                .iter()
                .position(|it| it == letter)
                .map_or(*letter, |it| it as u8 + 8)
        }));
        field = field.get(at + 2..).unwrap_or_default();
    }
    value.extend_from_slice(field);
    value
}
