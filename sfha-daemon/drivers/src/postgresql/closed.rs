//! A replica that runs, and accepts no connection. That can last until its promotion: for example, while its log has an
//! open transaction with more than 64 subtransactions.

use std::fs::File;
use std::path::PathBuf;

use anyhow::{Result, ensure};
use sfha_proto::replication::DriverProblem;

use super::processes::waits_for_log;
use super::server::Server;
use crate::plan::postgresql::lsn;
use crate::system::read;

fn lsn_text(position: u64) -> String {
    format!("{:X}/{:X}", position >> 32, position & 0xffff_ffff)
}

impl Server<'_> {
    /// The timeline and the end of its log, from the files. Fails until it has replayed them.
    pub fn end_of_log(&self) -> Result<(u32, u64)> {
        ensure!(waits_for_log(self.postmaster()?.pid), DriverProblem::Recovering);
        let control = self.control()?;
        let (known, size) = (control.reached()?, control.segment_size()?);
        let mut starts = vec![known];
        for (timeline, history) in self.histories()?.range(known.0 + 1..) {
            let fork = read(history)?.lines().rev().find_map(|line| lsn(line.split('\t').nth(1)?).ok());
            starts.extend(fork.map(|fork| (*timeline, fork)));
        }
        for (timeline, start) in starts.into_iter().rev() {
            if let Some(end) = self.last_record(timeline, start, size)? {
                // A record that is streamed may not be on the disk yet.
                File::open(self.segment(timeline, end - 1, size))?.sync_data()?;
                return Ok((timeline, end));
            }
        }
        Ok(known)
    }

    pub fn segment(&self, timeline: u32, position: u64, size: u64) -> PathBuf {
        self.data.join(format!(
            "pg_wal/{timeline:08X}{:08X}{:08X}",
            position >> 32,
            (position & 0xffff_ffff) / size
        ))
    }

    /// Where the last whole record ends, if there is any from `start` on.
    fn last_record(&self, timeline: u32, start: u64, size: u64) -> Result<Option<u64>> {
        // pg_waldump waits for a file that is missing.
        let mut limit = start - start % size;
        while self.segment(timeline, limit, size).exists() {
            limit += size;
        }
        if limit <= start {
            return Ok(None);
        }
        let mut dump = self.program("pg_waldump");
        dump.args([
            "--stats",
            "-t",
            &timeline.to_string(),
            "-s",
            &lsn_text(start),
            "-e",
            &lsn_text(limit),
            "-p",
        ]);
        // It takes the end of the log for an error.
        let printed = String::from_utf8(dump.arg(self.data.join("pg_wal")).output()?.stdout)?;
        let range = printed
            .lines()
            .find_map(|line| line.strip_prefix("WAL statistics between ")?.split_once(" and "));
        range.map(|(_, end)| lsn(end.trim_end_matches(':'))).transpose()
    }
}
