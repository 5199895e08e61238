//! GET /v1/cache/hot: the keys that clients use most.

use super::{CacheRead, NodeResponses, StoreReplies, all_keys, unexpected_store_reply};
use crate::{
    operation::{Context, HttpRequest, HttpResponse, Next, Plan},
    problem::Problem,
};
use api_types::{HotKey, HotKeys};
use edge::{CacheReply, CacheRequest, HotCacheKey};
use std::cmp::Reverse;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let limit = request.params.limit(20, 1000)?;
    Ok(super::read(request, all_keys(), ReadHotKeys { limit }))
}

#[derive(Debug)]
struct ReadHotKeys {
    limit: usize,
}

impl CacheRead for ReadHotKeys {
    fn request(&self) -> CacheRequest {
        CacheRequest::HotKeys { limit: self.limit }
    }

    fn of_node(&self, _: &Context<'_>, replies: StoreReplies) -> Result<Next, Problem> {
        let parts = replies.replies.into_iter().map(|(store, reply)| {
            let CacheReply::HotKeys(store_samples, keys) = reply else {
                unexpected_store_reply(&reply)
            };
            let keys = keys.into_iter().map(|HotCacheKey { key, slot, samples }| HotKey {
                key,
                samples,
                slot,
                store: store.clone(),
                store_samples,
            });
            HotKeys { samples: store_samples, keys: keys.collect(), silent: Vec::new() }
        });
        Ok(self.respond(parts.collect(), replies.silent))
    }

    fn merge(&self, _: &Context<'_>, responses: NodeResponses) -> Next {
        responses.parts().map_or_else(Next::Relay, |(parts, silent)| self.respond(parts, silent))
    }
}

impl ReadHotKeys {
    fn respond(&self, parts: Vec<HotKeys>, silent: Vec<String>) -> Next {
        let mut all = HotKeys { samples: 0, keys: Vec::new(), silent };
        for part in parts {
            all.samples += part.samples;
            all.keys.extend(part.keys);
            all.silent.extend(part.silent);
        }
        all.keys.sort_by_key(|key| Reverse(key.samples));
        all.keys.truncate(self.limit);
        HttpResponse::json(&all)
    }
}
