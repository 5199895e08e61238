//! Parameters of an HTTP request. Parameters from the query and from the form body are merged, for
//! every HTTP method.

use crate::{
    limits,
    operation::check,
    wire::{
        api::Api,
        error::ApiError,
        json,
        multipart::{self, Part},
        paging::Paging,
    },
};
use access::{PUBLIC_NAMESPACE, means_public};
use bytes::Bytes;
use http::{HeaderMap, header::CONTENT_TYPE};
use naming::ServiceKey;
use std::{collections::BTreeMap, sync::Arc};

type Metadata = BTreeMap<Arc<str>, Arc<str>>;

/// Group that applies if a request specifies no group, as in Nacos.
pub(crate) const DEFAULT_GROUP: &str = "DEFAULT_GROUP";
/// Cluster name that applies if a request specifies no cluster name, as in Nacos.
pub(crate) const DEFAULT_CLUSTER: &str = "DEFAULT";
/// Maximum number of parameters in one request.
pub(crate) const PARAMETERS_MAX: usize = 1_000;
const NAMESPACE_PARAMETERS: [&str; 2] = ["namespaceId", "tenant"];
/// Maximum number of cluster names in a query or subscription. Each push repeats them.
const CLUSTER_NAMES_MAX: usize = 100;
/// Initial capacity of the parameter list; enough for most requests.
const PARAMETERS_USUAL: usize = 16;
/// Default number of entries per page in all lists of v3.
pub(crate) const V3_PAGE_SIZE_DEFAULT: usize = 100;
/// Name of the multipart field that contains an uploaded archive.
pub(crate) const ARCHIVE_PART: &str = "file";

/// Parameters, headers and body of one request.
#[derive(Debug)]
pub(crate) struct Form {
    pub(crate) api: Api,
    parameters: Vec<(String, String)>,
    pub(crate) headers: HeaderMap,
    /// Raw body, for operations that parse it themselves, for example as JSON or as a file upload.
    pub(crate) body: Bytes,
}

impl Form {
    pub(crate) fn read(request: &http::Request<Bytes>) -> Result<Self, ApiError> {
        let mut parameters = Vec::with_capacity(PARAMETERS_USUAL);
        read_pairs(&mut parameters, request.uri().query().unwrap_or_default().as_bytes())?;
        let content_type = request.headers().get(CONTENT_TYPE).map(http::HeaderValue::as_bytes);
        let content_type = content_type.unwrap_or(b"application/x-www-form-urlencoded");
        let content_type = String::from_utf8_lossy(content_type);
        // Bodies of other types contain no parameters. Some SDKs send `application/octet-stream`
        // with an empty body.
        if starts_with_ignoring_case(&content_type, "application/x-www-form") {
            read_pairs(&mut parameters, request.body())?;
        } else if starts_with_ignoring_case(&content_type, "multipart/form-data")
            && !request.body().is_empty()
        {
            read_parts(&mut parameters, &content_type, request.body())?;
        }
        let (headers, body) = (request.headers().clone(), request.body().clone());
        Ok(Self { api: Api::of(request.uri().path()), parameters, headers, body })
    }

    /// First value of a parameter, as sent.
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.parameters.iter().find(|(n, _)| n == name).map(|(_, value)| value.as_str())
    }

    /// First value of a parameter, trimmed; `None` if it is blank.
    pub(crate) fn non_blank(&self, name: &str) -> Option<&str> {
        self.get(name).map(str::trim).filter(|value| !value.is_empty())
    }

    /// Like `non_blank`, but returns an error if the parameter is absent or blank.
    pub(crate) fn required(&self, name: &str) -> Result<&str, ApiError> {
        self.non_blank(name).ok_or_else(|| ApiError::missing(name))
    }

    /// All values of a parameter that can be repeated, joined with commas as Spring does.
    pub(crate) fn joined(&self, name: &str) -> String {
        self.all(name).collect::<Vec<_>>().join(",")
    }

    /// All values of a parameter that are not blank, trimmed.
    fn all(&self, name: &str) -> impl Iterator<Item = &str> {
        let values = self.parameters.iter().filter(move |(n, _)| n == name);
        values.map(|(_, value)| value.trim()).filter(|value| !value.is_empty())
    }

    /// Value of a header, trimmed; `None` if it is blank or not text.
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        let value = self.headers.get(name)?.to_str().ok()?.trim();
        (!value.is_empty()).then_some(value)
    }

    /// Boolean parameter, or the default if it is absent or blank.
    pub(crate) fn flag(&self, name: &str, default: bool) -> Result<bool, ApiError> {
        Ok(self.boolean(name)?.unwrap_or(default))
    }

    /// Parameter `metadata`; `None` if it is absent or blank. Java clients send absent metadata as
    /// `null`.
    pub(crate) fn metadata(&self) -> Result<Option<Metadata>, ApiError> {
        self.non_blank("metadata").filter(|text| *text != "null").map(metadata).transpose()
    }

    /// Boolean parameter; `None` if it is absent or blank.
    pub(crate) fn boolean(&self, name: &str) -> Result<Option<bool>, ApiError> {
        let Some(text) = self.non_blank(name) else { return Ok(None) };
        boolean(text).map(Some).ok_or_else(|| {
            ApiError::plain(format!(
                "Param '{name}' is illegal, the value should be true or false."
            ))
        })
    }

    /// Checks the length and characters of all known parameters (see `check`). In a config search
    /// with `search=blur`, the namespace, data id and group are not checked, because they are
    /// patterns. A pattern with illegal characters simply matches nothing. `reads_configs` is true
    /// for a `GET` request to the config center.
    pub(crate) fn filter(&self, reads_configs: bool) -> Result<(), ApiError> {
        if !reads_configs || self.non_blank("search") != Some("blur") {
            for name in NAMESPACE_PARAMETERS {
                self.non_blank(name).map_or(Ok(()), check::namespace)?;
            }
            self.non_blank("dataId").map_or(Ok(()), check::data_id)?;
            for name in ["group", "groupName"] {
                self.non_blank(name).map_or(Ok(()), check::group)?;
            }
        }
        if let Some(name) = self.non_blank("serviceName") {
            let (group, name) = split_grouped(name);
            group.map_or(Ok(()), check::group)?;
            check::service(name)?;
        }
        self.non_blank("ip").map_or(Ok(()), check::ip)?;
        if let Some(port) = self.non_blank("port") {
            check::port(port.parse().ok())?;
        }
        // Each value is checked as a comma-separated list, because some operations accept several
        // cluster names, even in `clusterName`. Operations that accept only one name call
        // `cluster_name`, which checks the value again without splitting it.
        for name in ["clusterName", "cluster", "clusters"] {
            let mut names = self.all(name).flat_map(|list| list.split(',')).map(str::trim);
            names.try_for_each(check::cluster)?;
        }
        Ok(())
    }

    /// Service from `serviceName` (with or without group), `groupName` and `namespaceId`.
    pub(crate) fn service(&self) -> Result<ServiceKey, ApiError> {
        let name =
            self.non_blank("serviceName").ok_or_else(|| ApiError::required("serviceName"))?;
        let (group, name) = split_grouped(name);
        if name.is_empty() {
            return Err(ApiError::required("serviceName"));
        }
        Ok(ServiceKey {
            namespace: canonical(self.get("namespaceId")),
            group: self.group(group),
            name: name.into(),
        })
    }

    /// Returns `group_of_name` (the group part of a service name) if it is not empty, else the
    /// parameter `groupName`, else the default group.
    pub(crate) fn group(&self, group_of_name: Option<&str>) -> Arc<str> {
        group_of_name
            .filter(|group| !group.is_empty())
            .or_else(|| self.non_blank("groupName"))
            .unwrap_or(DEFAULT_GROUP)
            .into()
    }

    /// `ip` and `port`, both required.
    pub(crate) fn address(&self) -> Result<(Arc<str>, u16), ApiError> {
        let ip = self.non_blank("ip").ok_or_else(|| ApiError::required("ip"))?;
        let port = self.non_blank("port").ok_or_else(|| ApiError::required("port"))?;
        Ok((ip.into(), check::port(port.parse().ok())?))
    }

    /// Cluster name of one instance.
    pub(crate) fn cluster_name(&self) -> Result<Arc<str>, ApiError> {
        let name = self.non_blank("clusterName").or_else(|| self.non_blank("cluster"));
        let name = name.unwrap_or(DEFAULT_CLUSTER);
        check::cluster(name)?;
        Ok(name.into())
    }

    /// Reads the paging parameters `pageNo` and `pageSize`. The default page size is `size_default`
    /// in v1 and v2, and `V3_PAGE_SIZE_DEFAULT` in v3.
    pub(crate) fn paging(&self, size_default: usize) -> Result<Paging, ApiError> {
        let size_default = if self.api.is_v3() { V3_PAGE_SIZE_DEFAULT } else { size_default };
        let number = |name, default| match self.non_blank(name).map(str::parse::<i64>) {
            None => Ok(default),
            Some(Ok(number)) if number < 1 && self.api.is_v3() => Err(ApiError::plain(format!(
                "Required parameter '{name}' should be positive integer, current is {number}"
            ))),
            // Negative numbers count as zero.
            Some(Ok(number)) => Ok(usize::try_from(number).unwrap_or(0)),
            Some(Err(_)) => Err(ApiError::plain(format!(
                "Param '{name}' is illegal, the value should be a number."
            ))),
        };
        Ok(Paging::new(number("pageNo", 1)?, number("pageSize", size_default)?))
    }
}

fn starts_with_ignoring_case(text: &str, prefix: &str) -> bool {
    text.get(..prefix.len()).is_some_and(|text| text.eq_ignore_ascii_case(prefix))
}

/// Parses a boolean. Accepts `true`, `yes`, `on`, `y`, `t`, `1` and their opposites in any letter
/// case.
pub(crate) fn boolean(text: &str) -> Option<bool> {
    match text.to_ascii_lowercase().as_str() {
        "true" | "yes" | "on" | "y" | "t" | "1" => Some(true),
        "false" | "no" | "off" | "n" | "f" | "0" => Some(false),
        _ => None,
    }
}

fn add(
    parameters: &mut Vec<(String, String)>,
    name: String,
    value: String,
) -> Result<(), ApiError> {
    if parameters.len() >= PARAMETERS_MAX {
        return Err(too_many_parameters());
    }
    // Names are checked without the spaces around them. Responses can repeat a name for each item,
    // so the spaces must go.
    let value =
        if NAMESPACE_PARAMETERS.contains(&&*name) { value.trim().to_owned() } else { value };
    parameters.push((name, value));
    Ok(())
}

pub(crate) fn too_many_parameters() -> ApiError {
    let text = format!("more than {PARAMETERS_MAX} parameters: send fewer in one request");
    ApiError::plain(text).at_limit(limits::PARAMETERS)
}

fn not_utf8() -> ApiError {
    ApiError::plain("a parameter is not UTF-8: send parameters percent-encoded in UTF-8")
}

/// Adds the parameters of a string such as `a=1&b=2`.
fn read_pairs(parameters: &mut Vec<(String, String)>, bytes: &[u8]) -> Result<(), ApiError> {
    for pair in edge::form_pairs(bytes) {
        let (name, value) = pair.map_err(|edge::NotUtf8| not_utf8())?;
        add(parameters, name, value)?;
    }
    Ok(())
}

/// Adds the parts of a multipart form as parameters, including files. Skips `ARCHIVE_PART`, because
/// an archive is binary; the operation reads the archive from the body.
fn read_parts(
    parameters: &mut Vec<(String, String)>,
    content_type: &str,
    body: &Bytes,
) -> Result<(), ApiError> {
    for Part { name, content } in multipart::read(content_type, body)? {
        if name != ARCHIVE_PART {
            let value = std::str::from_utf8(&content).map_err(|_| not_utf8())?.to_owned();
            add(parameters, name, value)?;
        }
    }
    Ok(())
}

/// Splits `group@@name`. The group is `None` if there is no `@@`.
pub(crate) fn split_grouped(text: &str) -> (Option<&str>, &str) {
    // Scans the bytes directly, because the setup of `split_once("@@")` costs more than scanning a
    // short name.
    match text.as_bytes().windows(2).position(|pair| pair == b"@@") {
        Some(at) => (Some(&text[..at]), &text[at + 2..]),
        None => (None, text),
    }
}

/// Canonical id of a namespace. Every spelling of the public namespace becomes `PUBLIC_NAMESPACE`.
pub(crate) fn canonical(namespace: Option<&str>) -> Arc<str> {
    let id = namespace.unwrap_or_default().trim();
    if means_public(id) { PUBLIC_NAMESPACE.into() } else { id.into() }
}

/// Parses and checks a comma-separated list of cluster names.
pub(crate) fn clusters(list: Option<&str>) -> Result<naming::ClusterNames, ApiError> {
    let names = list.unwrap_or_default().split(',').map(str::trim).filter(|name| !name.is_empty());
    if names.clone().count() > CLUSTER_NAMES_MAX {
        let text =
            format!("more than {CLUSTER_NAMES_MAX} cluster names: name fewer, or none for all");
        return Err(ApiError::plain(text).at_limit(limits::PARAMETERS));
    }
    names.map(|name| check::cluster(name).map(|()| Arc::from(name))).collect()
}

/// Parses metadata in JSON, or as `k=v,k=v`.
pub(crate) fn metadata(text: &str) -> Result<Metadata, ApiError> {
    #[derive(serde::Deserialize)]
    #[serde(transparent)]
    struct Texts(#[serde(deserialize_with = "json::texts")] Metadata);
    if text.chars().count() > check::METADATA_CHARS_MAX * 8 {
        // Rejects a very long text without parsing it. The factor 8 leaves room for JSON syntax: an
        // escape such as `\u0041` takes six characters of text for one character of metadata.
        return Err(check::metadata_too_long(check::METADATA_CHARS_MAX));
    }
    let map = if text.trim_start().starts_with('{') {
        json::read::<Texts>(text.as_bytes()).map_err(|_| invalid_metadata(text))?.0
    } else {
        text.split(',')
            .filter(|pair| !pair.trim().is_empty())
            .map(|pair| match pair.split_once('=') {
                Some((key, value)) if !value.contains('=') => Ok((key.trim().into(), value.into())),
                Some(_) | None => Err(invalid_metadata(text)),
            })
            .collect::<Result<_, _>>()?
    };
    check::metadata(&map)?;
    Ok(map)
}

fn invalid_metadata(text: &str) -> ApiError {
    let problem = format!("metadata format incorrect:{text}");
    let message =
        format!("Server failed, caused: ErrCode:400, ErrMsg:{problem};caused: {problem};");
    ApiError::new(
        crate::wire::error::ErrorFormat::Framework,
        http::StatusCode::INTERNAL_SERVER_ERROR,
        400,
        message,
    )
}
