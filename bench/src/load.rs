//! A closed loop: each worker sends its next operation after the reply to the previous one.

use crate::{
    problem::{Problem, WrongReply},
    process,
    row::Row,
    server::Server,
};
use std::{
    cell::{Cell, RefCell},
    rc::Rc,
    time::{Duration, Instant},
};
use tokio::task::JoinSet;

/// Time before the measurement, to fill caches, pages and branch predictors.
const WARM_UP: Duration = Duration::from_millis(500);
/// Maximum number of operations in one measurement. The measurement ends early when it reaches this
/// number.
pub(crate) const OPERATIONS_MAX: u64 = 2_000_000;

/// Counters of the replies so far.
#[derive(Default)]
pub(crate) struct Counters {
    operations: Cell<u64>,
    wrong: Cell<u64>,
    first_wrong: RefCell<Option<WrongReply>>,
    micros: RefCell<Vec<u32>>,
}

impl Counters {
    /// Counts one reply with its latency, or an error.
    pub(crate) fn count(&self, reply: Result<Duration, WrongReply>) {
        self.operations.set(self.operations.get() + 1);
        match reply {
            Ok(took) => {
                let micros = u32::try_from(took.as_micros()).unwrap_or(u32::MAX);
                self.micros.borrow_mut().push(micros);
            }
            Err(wrong) => {
                self.wrong.set(self.wrong.get() + 1);
                self.first_wrong.borrow_mut().get_or_insert(wrong);
            }
        }
    }

    /// Result row of a workload. `elapsed` is its duration, `cpu` the CPU time that the server
    /// used.
    pub(crate) fn row(&self, elapsed: Duration, cpu: Duration) -> Row {
        let mut micros = self.micros.borrow_mut();
        micros.sort_unstable();
        let operations = self.operations.get();
        let each = |total: f64| (operations > 0).then(|| total / operations as f64);
        Row {
            operations,
            per_second: Some(operations as f64 / elapsed.as_secs_f64()),
            cpu_micros: each(cpu.as_secs_f64() * 1e6),
            p50: percentile(&micros, 50),
            p99: percentile(&micros, 99),
            longest: percentile(&micros, 100),
            wrong: self.wrong.get(),
            first_wrong: self.first_wrong.borrow().clone(),
            ..Row::default()
        }
    }
}

/// Nearest-rank percentile: the smallest value that at least `percent` percent of the values do not
/// exceed.
fn percentile(sorted_micros: &[u32], percent: usize) -> Option<Duration> {
    let rank = (sorted_micros.len() * percent).div_ceil(100);
    let micros = sorted_micros.get(rank.checked_sub(1)?)?;
    Some(Duration::from_micros(u64::from(*micros)))
}

/// Runs `operation` repeatedly on each worker for the duration `length`, and measures the cost for
/// the server. Each call gets a sequence number, starting at 0.
pub(crate) async fn closed_loop<L, F>(
    server: &Server,
    length: Duration,
    workers: Vec<L>,
    operation: F,
) -> Result<Row, Problem>
where
    L: 'static,
    F: AsyncFn(&mut L, u64) -> Result<(), WrongReply> + 'static,
{
    let mut row = closed_loop_on(&[server.pid], length, workers, operation).await?;
    row.memory = Some(process::memory(server.pid)?);
    Ok(row)
}

/// Same as [`closed_loop`], for the total cost of several processes.
pub(crate) async fn closed_loop_on<L, F>(
    processes: &[u32],
    length: Duration,
    workers: Vec<L>,
    operation: F,
) -> Result<Row, Problem>
where
    L: 'static,
    F: AsyncFn(&mut L, u64) -> Result<(), WrongReply> + 'static,
{
    let operation = Rc::new(operation);
    let numbers = Rc::new(Cell::new(0));
    let (workers, warm) = round(WARM_UP, workers, &operation, &numbers).await;
    let (cpu, began) = (process::cpu_of(processes)?, Instant::now());
    let (_workers, counters) = round(length, workers, &operation, &numbers).await;
    let (elapsed, cpu) = (began.elapsed(), process::cpu_of(processes)?.saturating_sub(cpu));
    let mut row = counters.row(elapsed, cpu);
    row.warm_up_operations = warm.operations.get();
    row.wrong += warm.wrong.get();
    row.first_wrong = warm.first_wrong.take().or(row.first_wrong);
    Ok(row)
}

async fn round<L, F>(
    length: Duration,
    workers: Vec<L>,
    operation: &Rc<F>,
    numbers: &Rc<Cell<u64>>,
) -> (Vec<L>, Rc<Counters>)
where
    L: 'static,
    F: AsyncFn(&mut L, u64) -> Result<(), WrongReply> + 'static,
{
    let counters = Rc::new(Counters::default());
    let until = Instant::now() + length;
    let mut tasks = JoinSet::new();
    for mut worker in workers {
        let (operation, numbers, counters) = (operation.clone(), numbers.clone(), counters.clone());
        tasks.spawn_local(async move {
            loop {
                let began = Instant::now();
                if began >= until || counters.operations.get() >= OPERATIONS_MAX {
                    return worker;
                }
                let number = numbers.replace(numbers.get() + 1);
                let reply = operation(&mut worker, number).await;
                counters.count(reply.map(|()| began.elapsed()));
            }
        });
    }
    (tasks.join_all().await, counters)
}

#[cfg(test)]
mod tests {
    use super::percentile;
    use std::time::Duration;

    #[test]
    fn percentile_is_a_measured_value() {
        let micros: Vec<u32> = (1..=200).collect();
        assert_eq!(percentile(&micros, 50), Some(Duration::from_micros(100)));
        assert_eq!(percentile(&micros, 99), Some(Duration::from_micros(198)));
        assert_eq!(percentile(&[7], 99), Some(Duration::from_micros(7)));
        assert_eq!(percentile(&[], 50), None);
    }
}
