//! The result of a cell in a few words.

use super::{Effects, FROM, Side, Spread, UNTIL, faults::Location};
use crate::trace::Text;

/// A side that writes for a smaller share of the fault counts as blocked.
const BLOCKED_SHARE: f64 = 0.3;
/// The share that the longest lease covers. A side that writes no more than that, and not at the
/// end, is blocked too.
const LEASE_SHARE: f64 = shards::LEASE.as_secs_f64() / (UNTIL.as_secs_f64() - FROM.as_secs_f64());
/// Stale reads are mentioned if they last for this share of the fault. A single one depends on the
/// timing of the requests.
const STALE_SHARE: f64 = 0.1;

pub(super) fn summary(locations: &[Location], effects: &Effects) -> Text {
    let mut text = availability(locations, &effects.sides);
    if let Some(loss) = loss(effects.lost) {
        text.en += &format!("; {}", loss.en);
        text.zh += &format!("；{}", loss.zh);
    }
    let stale = effects.sides.iter().filter(|side| side.stale.median >= STALE_SHARE);
    let staleness = stale.map(|side| side.staleness.median).fold(0.0, f64::max);
    if staleness > 0.0 {
        // An upper bound must not be rounded down to zero.
        let staleness = staleness.max(0.1);
        text.en += &format!("; reads up to {staleness:.1} s stale");
        text.zh += &format!("；读取最多落后 {staleness:.1} 秒");
    }
    text
}

/// Describes the worst run.
fn loss(Spread { min, max, .. }: Spread) -> Option<Text> {
    let [en, zh] = if min < max { ["up to ", "最多"] } else { ["", ""] };
    let writes = if max > 1.0 { "writes" } else { "write" };
    (max > 0.0)
        .then(|| Text::new(format!("{en}{max} {writes} lost"), format!("{zh}丢失 {max} 次写入")))
}

fn availability(locations: &[Location], sides: &[Side]) -> Text {
    let writing: Vec<_> = locations.iter().zip(sides).filter(|(_, it)| !is_blocked(it)).collect();
    let pausing: Vec<_> = writing.iter().filter(|(_, side)| side.pause.median > 0.0).collect();
    let pause = pausing.iter().map(|(_, side)| side.pause.median).fold(0.0, f64::max);
    match (&writing[..], &pausing[..]) {
        ([], _) => Text::new("Writes stop", "写入停止"),
        ([(only, _)], []) if sides.len() > 1 => Text::new(
            format!("Only {} can write", only.subject[0]),
            format!("只有{}可写", only.subject[1]),
        ),
        ([(only, _)], _) if sides.len() > 1 => Text::new(
            format!("Only {} can write, after {pause:.1} s", only.subject[0]),
            format!("只有{}可写，需等待 {pause:.1} 秒", only.subject[1]),
        ),
        ([_, _], [(late, _)]) => Text::new(
            format!("Both clients write, {} after {pause:.1} s", late.subject[0]),
            format!("两个客户端都可写，其中{}需等待 {pause:.1} 秒", late.subject[1]),
        ),
        (_, []) => Text::new("Writes continue", "写入不中断"),
        _ => Text::new(format!("Writes pause for {pause:.1} s"), format!("写入暂停 {pause:.1} 秒")),
    }
}

fn is_blocked(side: &Side) -> bool {
    let end = UNTIL.as_secs_f64();
    let stays_refused = side.write.iter().any(|(from, until, _)| (*from..=*until).contains(&end));
    side.writes.median < if stays_refused { LEASE_SHARE } else { BLOCKED_SHARE }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loss_in_one_run_of_three_is_reported() {
        let words = |runs: [f64; 3]| loss(Spread::of(runs)).map(|text| text.en);
        assert_eq!(words([0.0, 9.0, 0.0]).as_deref(), Some("up to 9 writes lost"));
        assert_eq!(words([1.0; 3]).as_deref(), Some("1 write lost"));
        assert_eq!(words([0.0; 3]), None);
    }
}
