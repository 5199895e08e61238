//! Switches of the registry: `GET` and `PUT /v1/ns/operator/switches`, `/v2/ns/operator/switches`,
//! `/v2/ns/ops/switches`, `/v3/admin/ns/ops/switches`.
//!
//! The response contains all switches of Nacos. A switch that Trine does not support is shown with
//! Nacos's default value, and a request to change it is refused.

use super::fields::apply;
use crate::{
    operation::{Guard, Operation, respond},
    wire::{
        api::Api,
        error::ApiError,
        form::{self, Form},
        response::{self, JSON, Response},
    },
};
use access::Resource;
use base::Consistency;
use edge::ask;
use http::StatusCode;
use naming::{ServerStatus, Switch, Switches};

/// Switches of Nacos that Trine does not have.
const UNSUPPORTED_SWITCHES: &[&str] = &[
    "defaultCacheMillis",
    "defaultInstanceEphemeral",
    "disableAddIP",
    "distro",
    "distroServerExpiredMillis",
    "distroThreshold",
    "enableStandalone",
    "healthCheckTimes",
    "limitedUrlMap",
    "masters",
    "pushCacheMillis",
    "pushVersion",
    "sendBeatOnly",
    "serverStatusSynchronizationPeriodMillis",
    "serviceStatusSynchronizationPeriodMillis",
];

const PUSH_VERSIONS: &str = concat!(
    r#""pushGoVersion":"0.1.0","pushJavaVersion":"0.1.0","pushPythonVersion":"0.4.3","#,
    r#""pushCVersion":"1.0.12","pushCSharpVersion":"0.9.0","#,
);
const PUSH_VERSIONS_V3: &str = concat!(
    r#""pushVersionOfGo":"0.1.0","pushVersionOfJava":"0.1.0","pushVersionOfPython":"0.4.3","#,
    r#""pushVersionOfC":"1.0.12","pushVersionOfCsharp":"0.9.0","#,
);

const STATUSES: &[(&str, ServerStatus)] = &[
    ("UP", ServerStatus::Up),
    ("DOWN", ServerStatus::Down),
    ("STARTING", ServerStatus::Starting),
    ("PAUSED", ServerStatus::Paused),
    ("WRITE_ONLY", ServerStatus::WriteOnly),
    ("READ_ONLY", ServerStatus::ReadOnly),
];

/// Nacos's name for a status.
pub(crate) fn status_text(status: ServerStatus) -> &'static str {
    let found = STATUSES.iter().find(|(_, known)| *known == status);
    found.expect("the table has all of them").0
}

pub(crate) fn show(_: &Form) -> Result<Operation, ApiError> {
    Ok(Operation::new(Guard::read(Resource::Server, Consistency::Stale), |context| {
        let json = encode_switches(context.views.switches(), context.transport.api());
        respond(Response::Http(response::http(StatusCode::OK, Some(JSON), json)))
    }))
}

fn encode_switches(switches: Switches, api: Api) -> String {
    let Switches { push, health_check, auto_change_health_check, light_beat, .. } = switches;
    let interval = switches.beat_interval_ms.unwrap_or(5_000);
    let status = switches.status.map_or("null".to_owned(), |s| format!("\"{}\"", status_text(s)));
    [
        r#"{"masters":null,"adWeightMap":{},"defaultPushCacheMillis":10000,"#,
        &format!(r#""clientBeatInterval":{interval},"defaultCacheMillis":3000,"#),
        &format!(r#""distroThreshold":0.7,"healthCheckEnabled":{health_check},"#),
        &format!(r#""autoChangeHealthCheckEnabled":{auto_change_health_check},"#),
        &format!(r#""distroEnabled":true,"enableStandalone":true,"pushEnabled":{push},"#),
        r#""checkTimes":3,"httpHealthParams":{"max":5000,"min":500,"factor":0.85},"#,
        r#""tcpHealthParams":{"max":5000,"min":1000,"factor":0.75},"#,
        r#""mysqlHealthParams":{"max":3000,"min":2000,"factor":0.65},"incrementalList":[],"#,
        r#""serverStatusSynchronizationPeriodMillis":2000,"#,
        r#""serviceStatusSynchronizationPeriodMillis":5000,"disableAddIP":false,"#,
        &format!(r#""sendBeatOnly":false,"lightBeatEnabled":{light_beat},"limitedUrlMap":{{}},"#),
        r#""distroServerExpiredMillis":10000,"#,
        api.name(PUSH_VERSIONS, PUSH_VERSIONS_V3),
        &format!(r#""enableAuthentication":false,"overriddenServerStatus":{status},"#),
        r#""defaultInstanceEphemeral":true,"healthCheckWhiteList":[],"#,
        r#""name":"00-00---000-NACOS_SWITCH_DOMAIN-000---00-00","checksum":null}"#,
    ]
    .concat()
}

pub(crate) fn set(form: &Form) -> Result<Operation, ApiError> {
    let entry = form.non_blank("entry").ok_or_else(|| ApiError::required("entry"))?;
    let value = form.get("value").ok_or_else(|| ApiError::required("value"))?.trim();
    if form.flag("debug", false)? {
        let text = "not served yet: a switch of one node; leave `debug` out to turn it on all";
        return Err(ApiError::unsupported(text));
    }
    let enabled = || {
        form::boolean(value).ok_or_else(|| {
            ApiError::plain(format!("Param 'value' is illegal: {entry} is true or false."))
        })
    };
    let switch = match entry {
        "overriddenServerStatus" => Switch::Status(status(value)?),
        "pushEnabled" => Switch::Push(enabled()?),
        "check" | "healthCheckEnabled" => Switch::HealthCheck(enabled()?),
        "autoChangeHealthCheckEnabled" => Switch::AutoChangeHealthCheck(enabled()?),
        "lightBeatEnabled" => Switch::LightBeat(enabled()?),
        // A value that is not a number becomes 0, which is then refused as out of range.
        "clientBeatInterval" => Switch::BeatInterval(value.parse().unwrap_or(0)),
        other if UNSUPPORTED_SWITCHES.contains(&other) => {
            return Err(ApiError::unsupported(format!("not served yet: the switch {other}")));
        }
        other => return Err(ApiError::plain(format!("there is no switch {other}"))),
    };
    Ok(Operation::new(Guard::write(Resource::Server), move |_| {
        apply(ask::naming::Switch { switch }, "")
    }))
}

fn status(value: &str) -> Result<Option<ServerStatus>, ApiError> {
    if value.is_empty() || value == "null" {
        return Ok(None);
    }
    let found = STATUSES.iter().find(|(text, _)| *text == value);
    found.map(|(_, status)| Some(*status)).ok_or_else(|| {
        let all: Vec<&str> = STATUSES.iter().map(|(text, _)| *text).collect();
        ApiError::plain(format!(
            "Param 'value' is illegal: overriddenServerStatus is one of {}, or empty.",
            all.join(", ")
        ))
    })
}
