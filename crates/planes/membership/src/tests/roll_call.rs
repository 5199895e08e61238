//! Late and lost messages during the roll call before a removal or finalization.

use super::world::{World, address};
use crate::{Body, CallId, Input, Message, PROTOCOLS, Request};
use base::{HybridTime, Lane};
use testkit::run;

fn cluster() -> World {
    let mut world = World::new();
    run(&mut world, "cluster a,b,c");
    world
}

fn generation(world: &World, name: &str) -> HybridTime {
    world.machines[name].cluster.as_ref().expect("it runs").introduction().generation
}

/// Sends a request to `a` after the machine of `b` has lost power, so its links stay open. Then
/// `late` arrives from `b`. Returns the reaction of `a`.
fn ask_after_power_loss(mut world: World, request: Request, late: Body) -> String {
    let (from, generation) = (world.node("b"), generation(&world, "b"));
    world.machines.get_mut("b").expect("a machine").cluster = None;
    world.ask("a", request);
    let mut transcript = run(&mut world, "+100ms");
    world.step("a", Input::Activity { node: from, lane: Lane::Urgent });
    let message = Message { generation, address: address("b"), body: late, sent_ms: None };
    world.step("a", Input::Peer { from, message });
    transcript += &run(&mut world, "+3s");
    transcript
}

fn removal(world: &World) -> Request {
    Request::Remove { node: world.node("c"), forced: false }
}

#[test]
fn late_message_of_a_dead_voter_allows_no_removal() {
    let world = cluster();
    let request = removal(&world);
    let transcript = ask_after_power_loss(world, request, Body::TransferLeader(base::NodeId(9)));
    assert!(transcript.contains("reply q1 Refused(Silent([NodeId(2)]))"), "{transcript}");
}

#[test]
fn late_message_of_a_dead_member_allows_no_finalization() {
    let late = Body::TransferLeader(base::NodeId(9));
    let transcript = ask_after_power_loss(cluster(), Request::FinalizeUpgrade, late);
    assert!(transcript.contains("reply q1 Refused(Absent([NodeId(2)]))"), "{transcript}");
}

#[test]
fn answer_counts_only_for_its_own_call() {
    // The age of the caller's generation, and the number of the call.
    for (age, number, counts) in [(0, 2, true), (0, 1, false), (1, 2, false)] {
        let mut world = cluster();
        let earlier = run(&mut world, "remove a c") + &run(&mut world, "+100ms");
        assert!(earlier.contains("propose q1 Remove"), "{earlier}");
        let call = CallId { generation: HybridTime(generation(&world, "a").0 - age), number };
        let request = removal(&world);
        let transcript = ask_after_power_loss(world, request, Body::Present(call));
        assert_eq!(transcript.contains("propose q2 Remove"), counts, "{transcript}");
    }
}

#[test]
fn call_is_repeated_until_the_link_is_up() {
    let mut world = cluster();
    let steps = ["cut a b", "remove a c", "+500ms", "heal", "+500ms"];
    let transcript = steps.map(|step| run(&mut world, step)).concat();
    assert!(transcript.contains("propose q1 Remove"), "{transcript}");
}

#[test]
fn any_message_of_the_previous_release_is_an_answer() {
    let mut world = cluster();
    run(&mut world, "kill b");
    world.machines.get_mut("b").expect("a machine").reads = PROTOCOLS.min;
    run(&mut world, "start b");
    run(&mut world, "+3s");
    let request = removal(&world);
    let transcript = ask_after_power_loss(world, request, Body::TransferLeader(base::NodeId(9)));
    assert!(transcript.contains("propose q1 Remove"), "{transcript}");
}
