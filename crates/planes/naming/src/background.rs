//! Work that can take many steps. All of it shares one budget for each wake-up.

use crate::Naming;

/// Each job does the work that is due, as far as the budget allows.
const JOBS: &[fn(&mut Naming)] = &[
    |it| it.warm_start.restore_piece(&mut it.context, &mut it.views, &mut it.ephemeral),
    |it| it.views.remove_closed(&mut it.context),
    |it| it.ephemeral.expire_closed(&mut it.context),
    Naming::execute_expired_forwards,
    |it| it.ephemeral.check_silent_providers(&mut it.context),
    |it| it.ephemeral.check_beats(&mut it.context),
    |it| it.health_checks.run_due(&mut it.context, it.replicated.state()),
    |it| it.ephemeral.review_lost(&mut it.context),
    |it| it.ephemeral.end_displaced(&mut it.context),
    |it| it.ephemeral.end_occupied(&mut it.context, it.replicated.state()),
    Naming::continue_switch,
    Naming::continue_rebuild,
    |it| it.views.continue_notifying(&mut it.context),
    |it| it.views.retire_idle(&mut it.context),
    |it| it.replicated.delete_unused_overrides(&mut it.context),
    Naming::push_due,
    Naming::write_warm_start,
];

impl Naming {
    /// Runs the jobs with a full budget. The job that exhausts it comes last in the next wake-up,
    /// so that no job starves.
    pub(crate) fn run_jobs(&mut self) {
        self.context.budget.refill();
        let first = std::mem::take(&mut self.next_job);
        for index in (first..JOBS.len()).chain(0..first) {
            JOBS[index](self);
            self.publish_changed();
            if !self.context.budget.has_room() {
                self.next_job = index + 1;
                return;
            }
        }
    }

    fn push_due(&mut self) {
        // Pushes wait for the end of a restore, because an incomplete list would make callers drop
        // live instances.
        if !self.is_restoring() {
            self.views.push_due(&mut self.context);
        }
    }

    fn write_warm_start(&mut self) {
        let high_water = self.clock_high_water();
        self.warm_start.write(&mut self.context, &mut self.views, &self.ephemeral, high_water);
    }
}
