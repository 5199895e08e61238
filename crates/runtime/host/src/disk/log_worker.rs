//! The worker for which acknowledgements wait. It writes nothing but the log.
//!
//! Consensus issues one write at a time, and merges all changes meanwhile into the next. So each
//! job is a group commit already.

use super::{CLOCK_VALUE, DiskDone, QueuedJob, space::Space, take_reclaim};
use base::{HybridTime, LogWrite};
use node::{DiskJob, consensus::WriteId};
use std::collections::VecDeque;
use storage::{Error, LogStore, Reserve};

/// Executes the jobs of [`super::DiskLane::Log`].
pub struct LogWorker {
    store: LogStore,
    space: Space,
    /// Jobs that are not complete, oldest first. They remain here while the worker is stalled.
    jobs: VecDeque<QueuedJob>,
}

impl LogWorker {
    pub(super) fn new(store: LogStore, reserve: Reserve) -> Self {
        Self { store, space: Space::new(reserve), jobs: VecDeque::new() }
    }

    /// Persists the identity of this node, before other nodes receive it.
    ///
    /// # Errors
    /// If the disk cannot store it.
    pub fn set_identity(&mut self, identity: &[u8]) -> Result<(), Error> {
        self.store.set_identity(identity)
    }

    /// Persists an upper bound of the hybrid times of this run of the node, so that the clock
    /// starts above this bound after a restart.
    ///
    /// # Errors
    /// If the disk cannot store it.
    pub fn set_clock(&mut self, time: HybridTime) -> Result<(), Error> {
        self.store.set_value(CLOCK_VALUE, &time.0.to_be_bytes())
    }

    /// Executes jobs in order.
    pub fn run(&mut self, mut jobs: Vec<QueuedJob>) -> Vec<DiskDone> {
        let reclaims = take_reclaim(&mut jobs);
        self.jobs.extend(jobs);
        let mut done = Vec::new();
        if reclaims || !self.space.is_stalled() {
            let result = self.run_batch(reclaims, &mut done);
            done.extend(self.space.record(result));
        }
        done
    }

    fn run_batch(&mut self, reclaims: bool, done: &mut Vec<DiskDone>) -> Result<(), Error> {
        if self.space.is_stalled() {
            self.store.reopen()?;
        }
        if reclaims {
            self.store.reclaim_space()?;
        }
        while let Some(mut job) = self.jobs.pop_front() {
            self.run_job(&mut job, done).inspect_err(|_| self.jobs.push_front(job))?;
        }
        if reclaims {
            self.space.reserve.renew();
        }
        Ok(())
    }

    /// After an error, the job can be repeated.
    fn run_job(&mut self, job: &mut QueuedJob, done: &mut Vec<DiskDone>) -> Result<(), Error> {
        match job {
            QueuedJob::Node(DiskJob::Persist { id, write }) => {
                let write = write.force();
                if write.install.is_some() {
                    done.push(DiskDone::Next(QueuedJob::InstallTables(*id, std::mem::take(write))));
                } else {
                    self.append(*id, write, done)?;
                }
            }
            QueuedJob::InstallLog(id, write) => {
                let (index, snapshot) = write.install.as_ref().expect("the write installs one");
                self.store.install(index.0, snapshot)?;
                self.append(*id, write, done)?;
            }
            QueuedJob::Node(DiskJob::Identity(identity)) => {
                self.set_identity(identity)?;
                done.push(DiskDone::IdentityKept);
            }
            QueuedJob::Clock(ceiling) => self.set_clock(*ceiling)?,
            QueuedJob::Node(_)
            | QueuedJob::Snapshot(_)
            | QueuedJob::Backup(_)
            | QueuedJob::InstallTables(..)
            | QueuedJob::UrgeReclaim
            | QueuedJob::Reclaim(_) => unreachable!("not queued for the log"),
        }
        Ok(())
    }

    fn append(
        &mut self,
        id: WriteId,
        write: &LogWrite,
        done: &mut Vec<DiskDone>,
    ) -> Result<(), Error> {
        self.store.append(std::slice::from_ref(write))?;
        done.push(DiskDone::Appended(write.entries.iter().map(|(_, entry)| entry.len()).sum()));
        done.push(DiskDone::Persisted(id));
        Ok(())
    }
}
