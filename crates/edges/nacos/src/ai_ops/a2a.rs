//! A2A agent cards. Trine stores them in the same configs and services as Nacos 3.1 and 3.2, so a
//! migration brings them along. `ID` is the encoded name of an agent.
//!
//! | group | data id or service | content |
//! |---|---|---|
//! | `agent` | `ID` | index: versions, latest version |
//! | `agent-version` | `ID-VERSION` | card |
//! | `agent-endpoints` | `ID::VERSION` | endpoints |
//!
//! There is no API for removing cards, so operators delete these configs. A version therefore
//! exists only while the index lists it and its card is stored.

mod agent;
mod card;
pub(crate) mod endpoint;
pub(crate) mod query;
pub(crate) mod release;
