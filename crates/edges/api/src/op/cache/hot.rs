//! GET /v1/cache/hot: the keys that clients use most.

use super::{client_rights, own_keys};
use crate::{
    operation::{HttpRequest, Next, Plan, json, relay},
    problem::Problem,
};
use api_types::{HotKey, HotKeys, key_text};
use edge::ask;
use std::cmp::Reverse;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let limit = request.params.limit(20, 1000)?;
    Ok(super::read(
        request,
        own_keys(),
        move |cx| Ok(ask::cache::HotKeys { limit, rights: client_rights(cx)? }),
        move |_, stores| {
            respond(limit, stores.replies.into_iter().map(of_store).collect(), stores.silent)
        },
        move |_, responses| {
            responses.parts().map_or_else(relay, |(parts, silent)| respond(limit, parts, silent))
        },
    ))
}

fn of_store((store, (store_samples, keys)): (String, (usize, Vec<edge::HotKey>))) -> HotKeys {
    let keys = keys.into_iter().map(|edge::HotKey { database, key, samples }| HotKey {
        key: key_text(&key),
        db: Some(database.index()),
        samples,
        slot: edge::key_slot(&key),
        store: store.clone(),
        store_samples,
    });
    HotKeys { samples: store_samples, keys: keys.collect(), silent: Vec::new() }
}

fn respond(limit: usize, parts: Vec<HotKeys>, silent: Vec<String>) -> Next {
    let mut all = HotKeys { samples: 0, keys: Vec::new(), silent };
    for part in parts {
        all.samples += part.samples;
        all.keys.extend(part.keys);
        all.silent.extend(part.silent);
    }
    all.keys.sort_by_key(|key| Reverse(key.samples));
    all.keys.truncate(limit);
    json(&all)
}
