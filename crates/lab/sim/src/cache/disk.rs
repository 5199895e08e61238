//! The threads that write the files of a store.

use super::process::{StoreEvent, Thread};
use crate::world::World;
use base::Duration;
use std::mem;
use store::{DiskJob, DiskOutput, Save};

impl World {
    pub(super) fn queue_store_job(&mut self, store: usize, job: DiskJob) {
        let process = self.process(store);
        let worker = process.worker.as_ref().expect("the worker has started");
        let collect_time = if job.is_urgent() { Duration::ZERO } else { worker.collect_time() };
        process.jobs.push(job);
        let delay = collect_time + self.disk_time(self.cache.stores[store].machine);
        self.run_in(store, Thread::Disk, delay);
    }

    pub(super) fn run_store_disk(&mut self, store: usize) {
        let now = self.store_now(store);
        let Some(mut worker) = self.process(store).worker.take() else { return };
        worker.step(now, mem::take(&mut self.process(store).jobs));
        while let Some(output) = worker.poll() {
            match output {
                DiskOutput::Report(report) => self.process(store).reports.push(report),
                DiskOutput::Save(save) => self.plan_save(store, save),
                DiskOutput::Notice(notice) => self.take_notice(store, &notice),
            }
        }
        self.run_at(store, Thread::Disk, worker.deadline());
        self.process(store).worker = Some(worker);
        self.wake_store(store);
    }

    fn plan_save(&mut self, store: usize, save: Box<Save>) {
        let delay = self.random_duration(self.settings.work);
        self.plan_store(store, delay, StoreEvent::Save(save));
    }

    pub(super) fn continue_save(&mut self, store: usize, mut save: Box<Save>) {
        if save.write_part() {
            self.plan_save(store, save);
        } else {
            self.queue_store_job(store, save.finish());
        }
    }

    /// Writes the last changes of a machine's stores, as a clean stop does.
    pub(crate) fn close_store_files(&mut self, machine: usize) {
        for store in self.stores_on(machine) {
            if self.cache.stores[store].process.is_some() {
                self.run_store_disk(store);
                // After an error of the disk, the stop is as good as a crash.
                let _ = self.process(store).worker.take().map(|worker| worker.close());
            }
        }
    }
}
