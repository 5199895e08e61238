//! Cuts a run into passages. A caption ends one. After the last caption, each new leader, answer or
//! fault does, with a stock sentence.

use super::Played;
use crate::{
    story::{Setup, Step, Story},
    trace::{
        Event, EventKind, Health, Listing, Node, Outcome, Passage, Process, Protocol, Text, Time,
    },
};
use base::Duration;

/// Maximum number of passages with stock sentences. The last passage covers the rest.
const STOCK_MAX: usize = 40;
/// The same for a sandbox session, which lists the sentences as its history.
const SESSION_STOCK_MAX: usize = 500;
const STATES_BYTES_MAX: usize = 90;
/// Events within this time share a passage, which has the sentence of the last one.
const SAME_MOMENT: Duration = Duration::from_micros(500);

pub(super) fn cut(story: &Story, played: &[Played], events: &[Event]) -> Vec<Passage> {
    let mut passages: Vec<Passage> = Vec::new();
    // Lines without a passage, each with the time at which its step began.
    let (mut open, mut begin) = (Vec::new(), Time::default());
    for (line, played) in story.lines.iter().zip(played) {
        open.extend(
            [&line.text].into_iter().chain(&played.outputs).map(|text| (begin, text.clone())),
        );
        begin = played.end;
        if let [say, note @ ..] = &line.comments.captions[..] {
            // A moment has one picture, and so one caption: the last one.
            let mut lines = passages
                .pop_if(|last| last.at == played.end)
                .map(|last| last.lines)
                .unwrap_or_default();
            lines.extend(open.drain(..).map(|(_, line)| line));
            passages.push(Passage {
                at: played.end,
                lines,
                say: say.clone(),
                note: note.first().cloned(),
            });
        }
    }
    if let Some(last) = passages.last_mut().filter(|last| last.at == begin) {
        last.lines.extend(open.into_iter().map(|(_, line)| line));
        return passages;
    }
    let mut stock =
        stock_sentences(&story.setup, events, passages.last().map(|passage| passage.at));
    if stock.last().is_none_or(|(at, _)| *at < begin) {
        stock.push((begin, last_sentence(story, played)));
    }
    for (at, say) in stock {
        let count = open.iter().take_while(|(begun, _)| *begun < at || at == begin).count();
        passages.push(Passage {
            at,
            lines: open.drain(..count).map(|(_, line)| line).collect(),
            say,
            note: None,
        });
    }
    passages
}

/// Repeats the state of the nodes, if the last step has shown it and it fits into a caption.
fn last_sentence(story: &Story, played: &[Played]) -> Text {
    let shown =
        story.lines.iter().zip(played).next_back().filter(|(line, _)| line.step == Step::Show);
    let states = shown
        .map(|(_, played)| played.outputs.join("`; `"))
        .filter(|it| it.len() <= STATES_BYTES_MAX);
    match states {
        Some(states) => {
            Text::new(format!("In the end: `{states}`."), format!("最终状态：`{states}`。"))
        }
        None => Text::new(
            "The run ends here. Click a node or a link to continue.",
            "运行到此结束。可以继续操作。",
        ),
    }
}

fn stock_sentences(setup: &Setup, events: &[Event], after: Option<Time>) -> Vec<(Time, Text)> {
    let len_max = if setup.is_session { SESSION_STOCK_MAX } else { STOCK_MAX };
    let mut sentences: Vec<(Time, Text)> = Vec::new();
    for event in events.iter().filter(|event| !event.routine && Some(event.at) > after) {
        let Some(say) = sentence(setup.protocol, event, events) else { continue };
        sentences.pop_if(|(at, _)| event.at.0 <= at.0 + SAME_MOMENT);
        if sentences.last().is_none_or(|(_, last)| *last != say) && sentences.len() < len_max {
            sentences.push((event.at, say));
        }
    }
    sentences
}

fn sentence(protocol: Protocol, event: &Event, events: &[Event]) -> Option<Text> {
    let (en, zh) = match (&event.kind, event.node) {
        (EventKind::Network { cut, .. }, _) if cut.is_empty() => {
            ("All links work again.".to_owned(), "所有链路已恢复。".to_owned())
        }
        (EventKind::Network { sides, .. }, _) if sides.is_empty() => (
            "Some links are down, but no node is isolated.".to_owned(),
            "部分链路中断，但没有节点被隔离。".to_owned(),
        ),
        (EventKind::Network { sides, .. }, _) => {
            let side =
                |side: &Vec<Node>| side.iter().map(Node::to_string).collect::<Vec<_>>().join(" ");
            let sides = sides.iter().map(side).collect::<Vec<_>>().join(" | ");
            (format!("The network is partitioned: {sides}."), format!("网络分区：{sides}。"))
        }
        (EventKind::Answer { id, outcome, text }, _) => {
            let (client, request) = events.iter().find_map(|event| match &event.kind {
                EventKind::Request { id: known, client, text } if known == id => {
                    Some((client, text))
                }
                _ => None,
            })?;
            let text = text.as_ref().map(|text| format!(" `{text}`")).unwrap_or_default();
            let (en, zh) = match outcome {
                Outcome::Ok => ("succeeds", "成功"),
                Outcome::Stale => ("gets data that may be stale", "得到的数据可能是旧的"),
                Outcome::Refused => ("is rejected", "被拒绝"),
                Outcome::Unknown => ("has an unknown outcome", "结果未知"),
            };
            let colon = if text.is_empty() { ("", "") } else { (":", "：") };
            (
                format!("{client}'s `{request}` {en}{}{text}.", colon.0),
                format!("{client} 的 `{request}` {zh}{}{text}。", colon.1),
            )
        }
        (EventKind::Crash { key }, _) => {
            (format!("The instance {key} dies."), format!("实例 {key} 宕机。"))
        }
        (kind, Some(node)) => node_sentence(protocol, kind, node)?,
        (_, None) => return None,
    };
    Some(Text::new(en, zh))
}

fn node_sentence(protocol: Protocol, kind: &EventKind, node: Node) -> Option<(String, String)> {
    let (en, zh) = match kind {
        EventKind::Process { state: Process::Up } => ("runs".to_owned(), "开始运行".to_owned()),
        EventKind::Process { state: Process::Paused } => {
            ("is paused".to_owned(), "已暂停".to_owned())
        }
        EventKind::Process { state: Process::Stopped } => {
            ("has stopped".to_owned(), "已停止".to_owned())
        }
        EventKind::Disk { slow: true } => {
            ("has a slow disk now".to_owned(), "的磁盘变慢了".to_owned())
        }
        EventKind::Disk { slow: false } => {
            ("has a fast disk again".to_owned(), "的磁盘恢复正常".to_owned())
        }
        EventKind::Role(role) => match (role.role, role.term?) {
            ("leader", term) if role.is_serving_leader() => {
                let [en, zh] = protocol.term_words();
                (format!("leads {en} {term}"), format!("成为{zh} {term} 的 Leader"))
            }
            ("primary", epoch) if role.phase.is_none() => {
                (format!("is a primary in epoch {epoch}"), format!("成为主节点，纪元 {epoch}"))
            }
            _ => return None,
        },
        EventKind::Skip { value, .. } => (format!("skips `{value}`"), format!("跳过 `{value}`")),
        EventKind::Truncate { value, .. } | EventKind::Overwrite { value, .. } => {
            (format!("removes `{value}` from its log"), format!("从日志中删除 `{value}`"))
        }
        EventKind::Record(record) if record.state == Listing::Hidden => {
            (format!("hides {}", record.key), format!("隐藏了 {}", record.key))
        }
        EventKind::Opinion { about, state: Health::Fail } => {
            return Some((format!("{about} counts as failed."), format!("{about} 被判定为故障。")));
        }
        EventKind::Learn { round: 0 } => ("has news".to_owned(), "有一条新消息".to_owned()),
        EventKind::Learn { round } => {
            return Some((
                format!("Round {round}: the news spreads."),
                format!("第 {round} 轮：消息继续扩散。"),
            ));
        }
        _ => return None,
    };
    Some((format!("{node} {en}."), format!("{node} {zh}。")))
}
