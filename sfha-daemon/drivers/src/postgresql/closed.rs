//! A replica that runs, and accepts no connection. That can last until its promotion: for example, while its log has an
//! open transaction with more than 64 subtransactions.

use std::fs::{self, File};
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Result, ensure};
use sfha_proto::replication::DriverProblem;

use super::server::{Server, lsn};
use crate::system::read;

const SAMPLES: usize = 9;
const SAMPLE_INTERVAL: Duration = Duration::from_millis(5);

fn lsn_text(position: u64) -> String {
    format!("{:X}/{:X}", position >> 32, position & 0xffff_ffff)
}

impl Server<'_> {
    /// The timeline and the end of its log, from the files. Fails until it has replayed them.
    pub fn end_of_log(&self) -> Result<(u32, u64)> {
        ensure!(self.waits_for_log()?, DriverProblem::Recovering);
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

    /// Without clients, the process that replays only sleeps when it has nothing left.
    fn waits_for_log(&self) -> Result<bool> {
        let parent = format!("\nPPid:\t{}\n", self.postmaster()?.pid);
        let has =
            |process: &PathBuf, file, text: &str| read(&process.join(file)).is_ok_and(|it| it.contains(text));
        let mut processes = fs::read_dir("/proc")?.flatten().map(|it| it.path());
        let Some(startup) =
            processes.find(|it| has(it, "cmdline", ": startup") && has(it, "status", &parent))
        else {
            return Ok(false);
        };
        let sleeps = |_: &usize| {
            std::thread::sleep(SAMPLE_INTERVAL);
            has(&startup, "status", "\nState:\tS")
        };
        Ok((0..SAMPLES).filter(sleeps).count() > SAMPLES / 2)
    }

    fn segment(&self, timeline: u32, position: u64, size: u64) -> PathBuf {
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
