//! Progress bars on standard error. They appear only on a terminal, and never with `-o json`.

use crate::output::{self, Format};
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use std::{
    io::{self, Read},
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

/// Interval at which a bar is drawn while nothing advances, so that its clock keeps running.
const TICK: Duration = Duration::from_millis(200);

/// The newest bar. Only one is shown at a time.
static NEWEST: Mutex<Option<ProgressBar>> = Mutex::new(None);

fn newest() -> MutexGuard<'static, Option<ProgressBar>> {
    NEWEST.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Removes the bar while `print` writes to the terminal.
pub(crate) fn suspend<T>(print: impl FnOnce() -> T) -> T {
    let shown = newest().clone().filter(|bar| !bar.is_finished());
    match shown {
        Some(bar) => bar.suspend(print),
        None => print(),
    }
}

/// A progress bar. It disappears when it is dropped, or when another one is created.
pub(crate) struct Bar(ProgressBar);

impl Bar {
    /// A bar that counts items: see [`Self::set`].
    pub(crate) fn of_items(label: &str) -> Self {
        Self::new(label, "{msg} {wide_bar} {pos}/{len} {elapsed}", None)
    }

    /// A spinner that counts items whose total is unknown.
    pub(crate) fn of_count(label: &str) -> Self {
        Self::new(label, "{msg} {spinner} {pos} {elapsed}", None)
    }

    /// A bar that counts bytes, or a spinner if their total is unknown.
    pub(crate) fn of_bytes(label: &str, total: Option<u64>) -> Self {
        let template = match total {
            Some(_) => "{msg} {wide_bar} {bytes}/{total_bytes} {elapsed}",
            None => "{msg} {spinner} {bytes} {elapsed}",
        };
        Self::new(label, template, total)
    }

    fn new(label: &str, template: &str, total: Option<u64>) -> Self {
        let target = match output::format() {
            Format::Table => ProgressDrawTarget::stderr(),
            Format::Json => ProgressDrawTarget::hidden(),
        };
        let bar = ProgressBar::with_draw_target(total, target)
            .with_style(ProgressStyle::with_template(template).expect("a valid template"))
            .with_message(output::replace_control_characters(label));
        if let Some(previous) = newest().replace(bar.clone()) {
            clear(&previous);
        }
        if !bar.is_hidden() {
            bar.tick();
            bar.enable_steady_tick(TICK);
        }
        Self(bar)
    }

    pub(crate) fn is_hidden(&self) -> bool {
        self.0.is_hidden()
    }

    pub(crate) fn set(&self, done: usize, total: usize) {
        self.0.set_length(total as u64);
        self.0.set_position(done as u64);
    }

    pub(crate) fn advance(&self, count: usize) {
        self.0.inc(count as u64);
    }

    /// Counts the bytes that are read from `source`, until the reader is dropped.
    pub(crate) fn track(self, source: impl Read) -> impl Read {
        Tracked { bar: self, source }
    }
}

impl Drop for Bar {
    fn drop(&mut self) {
        clear(&self.0);
    }
}

fn clear(bar: &ProgressBar) {
    if !bar.is_finished() {
        bar.finish_and_clear();
    }
}

struct Tracked<R> {
    bar: Bar,
    source: R,
}

impl<R: Read> Read for Tracked<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.source.read(buffer).inspect(|count| self.bar.advance(*count))
    }
}
