use super::*;
use crate::check::test_history::{at, configs};

/// Violations for one read that arrives at 30 s. `a` has the index 1, and `b` replaces it at 26 s
/// with the index 2.
///
/// The answer is `CONTENT LEVEL STALENESS_MS INDEX WAITED_MS [reason]`, where the content `503` is
/// a refusal.
fn violations(demand: &str, answer: &str, faults: &[(Instant, Event)]) -> Vec<String> {
    let words: Vec<&str> = answer.split(' ').collect();
    let millis = |word: &str| word.parse().ok().map(Duration::from_millis);
    let answer = LevelResponse {
        at: at(30).after(millis(words[4]).expect("a time")),
        result: match words[0] {
            "503" => LevelResult::TooStale,
            content => LevelResult::Found(Some(content.to_owned())),
        },
        level: words[1].parse().expect("a level"),
        staleness: millis(words[2]),
        index: words[3].parse().expect("an index"),
        has_reason: words.len() > 5,
    };
    let (key, demand, end) = ("k".to_owned(), demand.parse().expect("a demand"), answer.at);
    let read = LevelRead { key, demand, seen: 2, arrived: at(30), answer: Some(answer) };
    let event = ClientEvent::LevelRead(Box::new(read));
    let applied = |seconds, applied| (at(seconds), Event::Applied { machine: 1, applied, hash: 0 });
    let mut history = vec![(at(0), Event::Up { machine: 1 }), applied(2, 1), applied(26, 2)];
    history.push((end, Event::Client { client: 1, machine: 0, event }));
    history.extend(configs("1-3 set a; 25-27 set b").into_iter().chain(faults.iter().cloned()));
    history.sort_by_key(|(at, _)| *at);
    check(&history).violations
}

fn pause(machine: usize) -> [(Instant, Event); 1] {
    [(at(30), Event::Paused { machine, duration: Duration::from_secs(1) })]
}

#[test]
fn true_answers_at_or_above_their_floor_pass() {
    for (demand, answer) in [
        ("linearizable", "b linearizable 0 2 400"),
        ("session", "b session 9000 2 0"),
        ("stale", "a stale 4000 1 0"),
        ("bounded(5s)", "a bounded(5s) 4000 1 0"),
        ("auto(5s,50ms)", "a bounded(5s) 4050 1 50 reason"),
        ("auto(2s,50ms)", "503 stale 4050 1 50 reason"),
    ] {
        assert_eq!(violations(demand, answer, &[]), [""; 0], "{demand}: {answer}");
    }
}

#[test]
fn each_wrong_answer_is_reported() {
    for (demand, answer, violation) in [
        ("linearizable", "b stale 10 2 0", "below its floor"),
        ("session", "a session 4000 1 0", "below its floor"),
        ("bounded(2s)", "a bounded(2s) 4000 1 0", "below its floor"),
        ("auto(2s,50ms)", "a stale 4000 1 0 reason", "below its floor"),
        ("stale", "a bounded(2s) 4000 1 0", "below the reported level"),
        ("bounded(2s)", "b stale 10 2 0", "another level"),
        ("auto(2s,50ms)", "b linearizable 0 2 53", "waits 53ms"),
        ("auto(2s,50ms)", "b bounded(2s) 10 2 0", "lacks a reason"),
        ("linearizable", "a linearizable 0 1 0", "outdated since 26.000 s"),
        ("stale", "a stale 3999 1 0", "outdated since 26.000 s"),
        ("auto(5s,50ms)", "a bounded(5s) 4000 1 50 reason", "outdated since 26.000 s"),
        ("session", "a session 9000 2 0", "not of index 2"),
        ("stale", "c stale 4000 1 0", "not of index 1"),
        ("auto(2s,50ms)", "503 stale 10 2 0 reason", "although its floor is met"),
        ("auto(2s,50ms)", "503 stale 4000 1 0", "without a reason"),
        ("linearizable", "503 stale 4000 1 0 reason", "refused without a fault"),
        ("stale", "b stale unknown 2 0", "unknown staleness"),
    ] {
        let found = violations(demand, answer, &[]);
        assert!(found.len() == 1 && found[0].contains(violation), "{demand}: {answer}: {found:?}");
    }
}

#[test]
fn faults_excuse_refusals_but_no_false_level() {
    let count = |demand, answer, machine| violations(demand, answer, &pause(machine)).len();
    assert_eq!(count("linearizable", "503 stale unknown 1 0 reason", 0), 0);
    assert_eq!(count("linearizable", "a linearizable 0 1 0", 0), 1);
    assert_eq!(count("auto(2s,50ms)", "b linearizable 0 2 1000", 0), 0);
    assert_eq!(count("auto(2s,50ms)", "b linearizable 0 2 1000", 1), 1, "another machine");
}
