//! Unlogged tables. A server that starts as a replica empties them, and every copy starts as one.

use std::fs;

use anyhow::Result;

use super::server::{Server, columns};
use crate::UNLOGGED;
use crate::system::ANSWER_TIMEOUT;

const MAX_NAMED: usize = 20;

const TABLES: &str = "select format('%I.%s', current_database(), oid::regclass) from pg_class \
                      where relpersistence = 'u' and relkind = 'r' order by 1";

impl Server<'_> {
    pub fn print_unlogged_tables(&self) -> Result<()> {
        let mut tables = Vec::new();
        for row in self.sql("select oid, datname from pg_database order by datname")?.lines() {
            let Ok([oid, name]) = columns(row) else { continue };
            // Each has such a file, so most databases need no connection.
            let mut files = fs::read_dir(self.data.join("base").join(oid)).into_iter().flatten().flatten();
            if files.any(|file| file.file_name().as_encoded_bytes().ends_with(b"_init")) {
                let database = format!(
                    "dbname='{}' client_encoding=UTF8",
                    name.replace('\\', "\\\\").replace('\'', "\\'")
                );
                let found =
                    self.ask(&database, TABLES, ANSWER_TIMEOUT).unwrap_or_else(|_| format!("{name}.?"));
                tables.extend(found.lines().map(str::to_owned));
            }
        }
        if tables.len() > MAX_NAMED {
            let more = tables.drain(MAX_NAMED..).count();
            tables.push(format!("+{more}"));
        }
        tables.iter().for_each(|table| println!("{UNLOGGED}{table}"));
        Ok(())
    }
}
