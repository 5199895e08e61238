//! Uses one machine for many inputs, because a start takes a hundred times as long as a request.
//!
//! An input can leave state behind for the following ones. To reproduce a failure, all inputs of
//! its machine are written to `found/inputs` after a panic. Running the target with these files in
//! order gives the same failure.

use crate::Machine;
use std::{cell::RefCell, fs, panic, path::PathBuf, sync::Once};

/// Maximum number of inputs per machine.
const INPUTS_MAX: usize = 200;

thread_local! {
    static KEPT: RefCell<Option<Machine>> = const { RefCell::new(None) };
    /// Inputs of the current machine.
    static INPUTS: RefCell<Vec<Vec<u8>>> = const { RefCell::new(Vec::new()) };
}

/// Runs an input on a machine with a new client, and checks that the machine still works.
pub fn with_machine(data: &[u8], play: impl FnOnce(&mut Machine)) {
    let machine = played(data, play);
    machine.check();
    KEPT.set(Some(machine));
}

/// Runs an input from a trusted node. It may stop the machine, for example by reporting that it was
/// removed.
pub fn with_stoppable_machine(data: &[u8], play: impl FnOnce(&mut Machine)) {
    let machine = played(data, play);
    if machine.host.lifecycle.halted().is_none() {
        KEPT.set(Some(machine));
    } else {
        INPUTS.with_borrow_mut(Vec::clear);
    }
}

fn played(data: &[u8], play: impl FnOnce(&mut Machine)) -> Machine {
    static HOOK: Once = Once::new();
    HOOK.call_once(write_inputs_on_panic);
    let fresh = INPUTS.with_borrow_mut(|inputs| {
        let fresh = inputs.len() >= INPUTS_MAX;
        if fresh {
            inputs.clear();
        }
        inputs.push(data.to_vec());
        fresh
    });
    let kept = KEPT.take().filter(|_| !fresh);
    let mut machine = kept.unwrap_or_else(|| Machine::serving(false));
    machine.next_client(false);
    play(&mut machine);
    machine
}

/// Adds a panic hook that writes the inputs and then calls the existing hook, which ends the
/// process.
fn write_inputs_on_panic() {
    let abort = panic::take_hook();
    panic::set_hook(Box::new(move |info| {
        let folder = PathBuf::from("found/inputs");
        INPUTS.with_borrow(|inputs| {
            for (number, input) in inputs.iter().enumerate() {
                // An error is ignored, because the panic itself must be reported.
                let _ = fs::create_dir_all(&folder);
                let _ = fs::write(folder.join(format!("{number:04}")), input);
            }
        });
        abort(info);
    }));
}
