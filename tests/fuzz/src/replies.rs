//! Replies in the Redis protocol.

/// Splits output for a Redis client into replies.
///
/// # Panics
/// If the output is not well-formed, because then a client would take a part of one reply for the
/// next.
#[must_use]
pub fn replies(mut output: &[u8]) -> Vec<&[u8]> {
    let mut found = Vec::new();
    while !output.is_empty() {
        let Some(len) = reply_len(output) else {
            panic!("no reply: {}", output[..output.len().min(200)].escape_ascii());
        };
        let (reply, rest) = output.split_at(len);
        found.push(reply);
        output = rest;
    }
    found
}

/// Length of the reply at the start of `output`.
fn reply_len(output: &[u8]) -> Option<usize> {
    let line = output.windows(2).position(|two| two == b"\r\n")?;
    let (mark, text, mut end) = (output.first()?, &output[1..line], line + 2);
    let number = || std::str::from_utf8(text).ok()?.parse::<i64>().ok();
    let elements = match mark {
        b'+' | b'-' | b',' | b'#' | b'_' | b'(' => 0,
        b':' => number().map(|_| 0)?,
        b'$' | b'=' => {
            if let Ok(len) = usize::try_from(number()?) {
                end += len + 2;
                (output.get(end - 2..end)? == b"\r\n").then_some(())?;
            }
            0
        }
        b'*' | b'~' | b'>' => number()?.max(0),
        b'%' => number()? * 2,
        _ => return None,
    };
    for _ in 0..elements {
        end += reply_len(output.get(end..)?)?;
    }
    Some(end)
}
