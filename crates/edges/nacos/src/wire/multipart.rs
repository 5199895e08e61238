//! Parser for forms with files (`multipart/form-data`, RFC 7578), as sent by browsers and
//! `curl -F`.

use crate::wire::{
    error::ApiError,
    form::{PARAMETERS_MAX, too_many_parameters},
};
use bytes::Bytes;
use memchr::memmem::find;

/// Maximum length of a boundary, from RFC 2046.
const BOUNDARY_CHARS_MAX: usize = 70;
/// Maximum size of the headers of a part.
const PART_HEAD_BYTES_MAX: usize = 8 << 10;

/// One field of the form.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Part {
    pub(crate) name: String,
    pub(crate) content: Bytes,
}

fn malformed(why: &str) -> ApiError {
    ApiError::caused(format!("the form cannot be read: {why}"))
}

/// Parses a body with this content type.
pub(crate) fn read(content_type: &str, body: &Bytes) -> Result<Vec<Part>, ApiError> {
    let boundary = boundary(content_type).ok_or_else(|| malformed("it names no boundary"))?;
    let opening = format!("--{boundary}").into_bytes();
    let delimiter = [b"\r\n", &opening[..]].concat();
    if !body.starts_with(&opening) {
        return Err(malformed("it does not begin with its boundary"));
    }
    let (mut parts, mut position) = (Vec::new(), opening.len());
    loop {
        let rest = &body[position..];
        if rest.starts_with(b"--") {
            return Ok(parts);
        }
        if parts.len() >= PARAMETERS_MAX {
            return Err(too_many_parameters());
        }
        let head = rest.strip_prefix(b"\r\n").ok_or_else(|| malformed("a boundary goes on"))?;
        let head_position = position + 2;
        let cut = head.len().min(PART_HEAD_BYTES_MAX);
        // Finds the blank line after the headers. A part without headers is invalid, because it has
        // no field name.
        let blank =
            find(&head[..cut], b"\r\n\r\n").ok_or_else(|| malformed("a part has no head"))?;
        let content_position = head_position + blank + 4;
        let content = &body[content_position..];
        let end = find(content, &delimiter).ok_or_else(|| malformed("a part has no end"))?;
        let name = name(&head[..blank]).ok_or_else(|| malformed("a part has no name"))?;
        parts.push(Part { name, content: body.slice(content_position..content_position + end) });
        position = content_position + end + delimiter.len();
    }
}

fn boundary(content_type: &str) -> Option<&str> {
    let (kind, parameters) = content_type.split_once(';')?;
    if !kind.trim().eq_ignore_ascii_case("multipart/form-data") {
        return None;
    }
    let boundary = parameter(parameters, "boundary")?;
    (!boundary.is_empty() && boundary.len() <= BOUNDARY_CHARS_MAX).then_some(boundary)
}

/// Field name from `Content-Disposition: form-data; name="…"`.
fn name(head: &[u8]) -> Option<String> {
    let head = std::str::from_utf8(head).ok()?;
    head.split("\r\n").find_map(|line| {
        let (header, value) = line.split_once(':')?;
        let (kind, parameters) = value.split_once(';')?;
        (header.trim().eq_ignore_ascii_case("content-disposition")
            && kind.trim().eq_ignore_ascii_case("form-data"))
        .then_some(())?;
        parameter(parameters, "name").map(str::to_owned)
    })
}

/// Value of one parameter in a list such as `a=1; b="2; 3"`.
fn parameter<'a>(mut text: &'a str, name: &str) -> Option<&'a str> {
    loop {
        let (key, rest) = text.split_once('=')?;
        let rest = rest.trim_start();
        let (value, after) = match rest.strip_prefix('"') {
            Some(quoted) => quoted.split_once('"')?,
            None => rest.split_at(rest.find(';').unwrap_or(rest.len())),
        };
        if key.trim().trim_start_matches(';').trim().eq_ignore_ascii_case(name) {
            return Some(value.trim());
        }
        text = after;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KIND: &str = "multipart/form-data; boundary=----x";

    #[test]
    fn multipart_fields_and_files_are_parsed() {
        let body = b"------x\r\nContent-Disposition: form-data; name=\"policy\"\r\n\r\nSKIP\r\n\
            ------x\r\ncontent-type: application/zip\r\ncontent-disposition: form-data; filename=\"a;name=b.zip\"; name=file\r\n\r\n\
            PK\r\n--\r\n----\r\n------x--\r\n";
        let parts = read(KIND, &Bytes::from_static(body)).unwrap();
        let fields: Vec<(&str, &[u8])> = parts.iter().map(|p| (&*p.name, &p.content[..])).collect();
        assert_eq!(fields, [("policy", &b"SKIP"[..]), ("file", b"PK\r\n--\r\n----")]);
        let quoted = "Multipart/Form-Data; charset=x; Boundary=\"----x\"";
        assert_eq!(read(quoted, &Bytes::from_static(body)).unwrap(), parts);
        assert_eq!(read(KIND, &Bytes::from_static(b"------x--")).unwrap(), []);
    }

    /// RFC 2045 requires quotes around this boundary, but some clients omit them.
    #[test]
    fn boundary_with_equals_signs_needs_no_quotes() {
        let body = "--==1==\r\nContent-Disposition: form-data; name=a\r\n\r\nb\r\n--==1==--";
        let parts = read("multipart/form-data; boundary===1==", &body.into()).unwrap();
        assert_eq!(parts, [Part { name: "a".to_owned(), content: "b".into() }]);
    }

    #[test]
    fn malformed_multipart_is_refused() {
        let part = "------x\r\nContent-Disposition: form-data; name=a\r\n\r\n1\r\n";
        for (kind, body) in [
            ("application/json", format!("{part}------x--")),
            ("multipart/form-data", format!("{part}------x--")),
            ("multipart/form-data; boundary=", format!("{part}------x--")),
            (KIND, String::new()),
            (KIND, part.to_owned()),
            (KIND, format!(" {part}------x--")),
            (KIND, "------xy\r\n".to_owned()),
            (KIND, "------x\r\n\r\n1\r\n------x--".to_owned()),
            (KIND, "------x\r\nContent-Disposition: form-data\r\n\r\n1\r\n------x--".to_owned()),
            (KIND, format!("{}------x--", part.repeat(PARAMETERS_MAX + 1))),
            (KIND, format!("------x\r\n{}\r\n\r\n------x--", "a".repeat(PART_HEAD_BYTES_MAX))),
        ] {
            assert!(read(kind, &body.clone().into()).is_err(), "{kind} {body}");
        }
        let long = format!("multipart/form-data; boundary={}", "b".repeat(71));
        assert!(read(&long, &format!("--{}--", "b".repeat(71)).into()).is_err());
    }
}
