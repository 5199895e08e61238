//! `trine cluster load`.

use crate::{
    client::{Call, Client},
    output::{self, Format, Rows},
    problem::Failure,
};
use api_types::Load;

pub(super) async fn run(
    client: &Client,
    format: Format,
    since: Option<String>,
) -> Result<(), Failure> {
    let load: Load = client.call(Call::get(&["v1", "load"]).with("since", since)).await?;
    output::write(format, &load, || rows(&load));
    output::require_answers(&load.silent)
}

/// Returns a row for each minute that had any load, and a last row with the totals.
fn rows(load: &Load) -> Rows {
    let mut rows = Rows::new(&["TIME", "REGISTRATIONS", "PUSHES", "CONFIG WRITES", "REQUESTS"]);
    let mut push = |time: String, numbers: [u64; 4]| {
        let [registrations, pushes, writes, requests] = numbers.map(|number| number.to_string());
        rows.push([time, registrations, pushes, writes, requests]);
    };
    let mut total = [0; 4];
    for (start_ms, load) in load.steps() {
        let numbers = [load.registrations, load.pushes, load.config_writes, load.requests];
        if numbers != [0; 4] {
            push(api_types::rfc3339(start_ms), numbers);
        }
        total.iter_mut().zip(numbers).for_each(|(sum, number)| *sum += number);
    }
    push("total".to_owned(), total);
    rows
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn load_shows_minutes_with_load_and_their_sum() {
        let load = Load {
            step_s: 60,
            from: "2026-11-21T03:42:00.000Z".to_owned(),
            registrations: vec![1, 0, 2],
            pushes: vec![0, 0, 1],
            config_writes: vec![0, 0, 0],
            requests: vec![5, 0, 6],
            silent: Vec::new(),
        };
        assert_eq!(
            rows(&load).text(output::Destination::Pipe),
            "TIME\tREGISTRATIONS\tPUSHES\tCONFIG WRITES\tREQUESTS\n\
             2026-11-21T03:42:00.000Z\t1\t0\t0\t5\n\
             2026-11-21T03:44:00.000Z\t2\t1\t0\t6\n\
             total\t3\t1\t0\t11\n"
        );
    }
}
