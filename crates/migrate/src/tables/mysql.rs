//! Reads what `mysqldump` and `mariadb-dump` write: `CREATE TABLE` with a line for each column, and
//! `INSERT` with many rows.
//!
//! `sqlparser` needs the whole text and its syntax tree in memory, and a dump can be far larger
//! than that.

use std::io::BufRead as _;

use data_encoding::HEXLOWER_PERMISSIVE;

use super::{Visit, unquoted, visit_row};
use crate::Error;
use crate::input::{Input, TRUNCATED};

const UNKNOWN: &str = "the row is not in mysqldump format";

pub(crate) fn read(input: &mut Input, visit: Visit<'_>) -> Result<(), Error> {
    let mut created = String::new();
    let mut columns = Vec::new();
    let mut is_complete = false;
    while input.skip_space()?.is_some() {
        input.begin_unit();
        // The values of an INSERT may be longer than a unit, so its line is read only up to them.
        let start = input.word(|it| !matches!(it, b'\n' | b'(') && it.is_ascii())?;
        if let Some((_, rest)) = start
            .split_once(" INTO ")
            .filter(|_| start.starts_with("INSERT ") || start.starts_with("REPLACE "))
        {
            let table = unquoted(rest.trim().trim_end_matches("VALUES"));
            if !rest.trim().ends_with("VALUES") {
                input.expect("(")?;
                (created, columns) = (
                    table.clone(),
                    input
                        .word(|it| it != b')')?
                        .split(',')
                        .map(unquoted)
                        .collect(),
                );
                input.expect(") VALUES")?;
            }
            if table != created {
                return Err(format!(
                    "the columns of `{table}` are not known: run mysqldump without --no-create-info"
                )
                .into());
            }
            rows(input, &mut |values| {
                visit_row(visit, &table, &columns, values)
            })?;
            is_complete = false;
            continue;
        }
        input.copy_while(&mut Vec::new(), |it| it != b'\n')?;
        is_complete |= start.starts_with("-- Dump completed");
        if let Some(table) = start.strip_prefix("CREATE TABLE ") {
            (created, columns) = (unquoted(table), Vec::new());
        } else if let Some((column, _)) = start.strip_prefix('`').and_then(|it| it.split_once('`'))
        {
            columns.push(column.to_owned());
        } else if start
            .split_once(" SET NAMES ")
            .is_some_and(|it| !it.1.starts_with("utf8mb4"))
        {
            return Err(
                "the dump's character set cannot represent all characters: run mysqldump with \
             --default-character-set=utf8mb4"
                    .into(),
            );
        }
    }
    if is_complete {
        Ok(())
    } else {
        Err(TRUNCATED.into())
    }
}

type VisitValues<'a> = &'a mut dyn FnMut(&[Vec<u8>]) -> Result<(), Error>;

fn rows(input: &mut Input, visit: VisitValues<'_>) -> Result<(), Error> {
    loop {
        input.begin_unit();
        input.skip_space()?;
        input.expect("(")?;
        let mut values = vec![value(input)?];
        while input.eat(b',')? {
            values.push(value(input)?);
        }
        input.expect(")")?;
        visit(&values)?;
        match input.byte()? {
            b',' => {}
            b';' => return Ok(()),
            _ => return Err(UNKNOWN.into()),
        }
    }
}

fn value(input: &mut Input) -> Result<Vec<u8>, Error> {
    let word = input.word(|it| it.is_ascii_alphanumeric() || b"_+-. ".contains(&it))?;
    if !input.eat(b'\'')? {
        return match word.strip_prefix("0x") {
            Some(digits) => HEXLOWER_PERMISSIVE
                .decode(digits.as_bytes())
                .map_err(|_| UNKNOWN.into()),
            None if word == "NULL" => Ok(Vec::new()),
            None => Ok(word.into()),
        };
    }
    let mut bytes = Vec::new();
    loop {
        input.copy_while(&mut bytes, |it| it != b'\'' && it != b'\\')?;
        match (input.byte()?, input.peek()?.ok_or(TRUNCATED)?) {
            (b'\'', b'\'') => bytes.push(b'\''),
            (b'\'', _) => return Ok(bytes),
            (_, letter) => bytes.push(
                b"0btnrZ"
                    .iter()
                    .position(|it| *it == letter)
                    .map_or(letter, |at| b"\0\x08\t\n\r\x1a"[at]),
            ),
        }
        input.consume(1);
    }
}
