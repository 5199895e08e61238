//! Planted bugs between a host and its disk, and in the settings of the host.

use super::PlantedBug;
use base::{Duration, HybridTime, LogIndex};
use host::{DiskDone, DiskLane, DiskWorkers, QueuedJob, Settings};
use storage::{Location, SimDisk};

/// Minimum size of a row that contains the content of a config.
const CONFIG_ROW_BYTES: usize = 200;

/// State of the planted bug on one machine.
#[derive(Default)]
pub(crate) struct DiskBug {
    bug: Option<PlantedBug>,
    count: u64,
    /// Index of the last rows that the table worker has received.
    applied: LogIndex,
    /// True from the installation of a Raft snapshot until all its rows have been read.
    installed: bool,
    /// Log writes that are held back until the table rows of their entries are written.
    held: Vec<QueuedJob>,
    /// Log writes whose table rows are durable. They run with the next batch of jobs.
    due: Vec<QueuedJob>,
}

impl DiskBug {
    pub(crate) fn new(bug: Option<PlantedBug>) -> Self {
        Self { bug, ..Self::default() }
    }

    /// Resets the state for a new run of the host on this disk.
    ///
    /// # Errors
    /// If the disk cannot be used.
    pub(crate) fn begin(&mut self, disk: &SimDisk) -> Result<(), storage::Error> {
        self.installed = false;
        self.applied = LogIndex(0);
        self.held.clear();
        self.due.clear();
        if self.bug == Some(PlantedBug::ClockMarkIgnored) {
            let opened = DiskWorkers::open(Location::Simulated(disk.clone()))?;
            let mut worker = opened.workers.log;
            worker.set_clock(HybridTime::default())?;
        }
        Ok(())
    }

    /// Settings of the host, changed by the bug.
    pub(crate) fn settings(&self, settings: &Settings) -> Settings {
        let mut settings = settings.clone();
        match self.bug {
            Some(PlantedBug::OneClusterPerNode) => {
                settings.cluster.seeds.clear();
                settings.cluster.expect = None;
            }
            Some(PlantedBug::MissingBeatsIgnored) => {
                settings.naming.removed_after = Duration::from_secs(3_600)
            }
            _ => {}
        }
        settings
    }

    /// Results that the host receives before the jobs run.
    pub(crate) fn early_results(&self, jobs: &[QueuedJob]) -> Vec<DiskDone> {
        if self.bug == Some(PlantedBug::CheckpointAckedEarly) {
            let checkpoints =
                jobs.iter().filter(|job| matches!(job, QueuedJob::Node(node::DiskJob::Checkpoint)));
            return checkpoints.map(|_| DiskDone::Checkpointed(self.applied)).collect();
        }
        let Some(PlantedBug::LogWriteAckedEarly | PlantedBug::TablesAheadOfLog) = self.bug else {
            return Vec::new();
        };
        let writes = jobs.iter().filter(|job| job.is_log_write());
        writes.flat_map(|job| completions(std::slice::from_ref(job))).collect()
    }

    /// Disk jobs, changed by the bug.
    pub(crate) fn jobs(&mut self, lane: DiskLane, mut jobs: Vec<QueuedJob>) -> Vec<QueuedJob> {
        match self.bug {
            Some(PlantedBug::WarmStartNotWritten) => {
                jobs.retain(|job| !matches!(job, QueuedJob::Node(node::DiskJob::WarmStart(_))))
            }
            Some(PlantedBug::WarmStartChangesLost) => {
                let is_change = |piece: &naming::WarmStartPiece| !piece.begins && !piece.completes;
                jobs.retain(|job| !matches!(job, QueuedJob::Node(node::DiskJob::WarmStart(piece)) if is_change(piece)));
            }
            Some(PlantedBug::TableWritesLost) => {
                for job in &mut jobs {
                    if let QueuedJob::Node(node::DiskJob::Tables { rows, .. }) = job {
                        self.count += 1;
                        if self.count.is_multiple_of(4) {
                            rows.clear();
                        }
                    }
                }
            }
            Some(PlantedBug::CheckpointAckedEarly) => {
                for job in &jobs {
                    if let QueuedJob::Node(node::DiskJob::Tables { applied, .. }) = job {
                        self.applied = *applied;
                    }
                }
            }
            Some(PlantedBug::VoteNotWritten) => {
                for job in &mut jobs {
                    if let QueuedJob::Node(node::DiskJob::Persist { write, .. }) = job {
                        write.force().hard_state = None;
                    }
                }
            }
            Some(PlantedBug::SnapshotRowsLost) => {
                self.installed |= jobs.iter().any(
                    |job| matches!(job, QueuedJob::Node(node::DiskJob::Persist { write, .. }) if write.clone().into_value().install.is_some()),
                );
            }
            Some(PlantedBug::IdentityNotWritten) => {
                jobs.retain(|job| !matches!(job, QueuedJob::Node(node::DiskJob::Identity(_))))
            }
            Some(PlantedBug::TablesAheadOfLog) => jobs = self.tables_first(lane, jobs),
            _ => {}
        }
        jobs
    }

    /// Results of disk jobs, changed by the bug. `expected` contains the completions that the host
    /// waits for.
    pub(crate) fn results(
        &mut self,
        expected: Vec<DiskDone>,
        mut done: Vec<DiskDone>,
    ) -> Vec<DiskDone> {
        match self.bug {
            Some(PlantedBug::LogWriteAckedEarly | PlantedBug::TablesAheadOfLog) => {
                done.retain(|done| !matches!(done, DiskDone::Persisted(_)));
            }
            Some(PlantedBug::FsyncErrorIgnored)
                if done.iter().any(|done| matches!(done, DiskDone::Failed(_))) =>
            {
                return expected;
            }
            Some(PlantedBug::IdentityNotWritten) => {
                let kept = |done: &DiskDone| matches!(done, DiskDone::IdentityKept);
                done.extend(expected.into_iter().filter(kept));
            }
            Some(PlantedBug::SnapshotRowsLost) => {
                done.iter_mut().for_each(|done| self.lose_rows(done))
            }
            Some(PlantedBug::RowChecksumIgnored) => done.iter_mut().for_each(Self::damage),
            _ => {}
        }
        done
    }

    fn lose_rows(&mut self, done: &mut DiskDone) {
        let DiskDone::Piece { rows, next } = done else { return };
        if self.installed {
            let is_config = |value: &Vec<u8>| value.len() > CONFIG_ROW_BYTES;
            rows.retain(|row| {
                self.count += u64::from(row.value.as_ref().is_some_and(is_config));
                !self.count.is_multiple_of(3)
            });
            self.installed = next.is_some();
        }
    }

    /// Delays log writes until the table rows that result from their entries are durable.
    fn tables_first(&mut self, lane: DiskLane, mut jobs: Vec<QueuedJob>) -> Vec<QueuedJob> {
        if lane == DiskLane::Log {
            self.held.extend(jobs.extract_if(.., |job| job.is_log_write()));
            jobs.splice(..0, self.due.drain(..));
        } else if jobs
            .iter()
            .any(|job| matches!(job, QueuedJob::Node(node::DiskJob::Tables { .. })))
        {
            jobs.push(QueuedJob::Node(node::DiskJob::Checkpoint));
            self.due.append(&mut self.held);
        }
        jobs
    }

    /// Flips a bit in the middle of each row that contains the content of a config. One row would
    /// rarely be a current version.
    fn damage(done: &mut DiskDone) {
        let DiskDone::Piece { rows, .. } = done else { return };
        let values = rows.iter_mut().filter_map(|row| row.value.as_mut());
        for value in values.filter(|value| value.len() > CONFIG_ROW_BYTES) {
            let middle = value.len() / 2;
            value[middle] ^= 1;
        }
    }
}

/// Completions that the host expects for these jobs.
pub(crate) fn completions(jobs: &[QueuedJob]) -> Vec<DiskDone> {
    jobs.iter()
        .filter_map(|job| match job {
            QueuedJob::Node(node::DiskJob::Persist { id, .. }) | QueuedJob::InstallLog(id, _) => {
                Some(DiskDone::Persisted(*id))
            }
            QueuedJob::Node(node::DiskJob::Identity(_)) => Some(DiskDone::IdentityKept),
            QueuedJob::Node(_)
            | QueuedJob::Snapshot(_)
            | QueuedJob::Backup(_)
            | QueuedJob::Clock(_)
            | QueuedJob::InstallTables(..)
            | QueuedJob::UrgeReclaim
            | QueuedJob::Reclaim(_) => None,
        })
        .collect()
}
