//! Lua scripts of the kinds that rate limiters, locks and job queues run.

use super::{
    CPU, SCRIPTS,
    data_set::Operation,
    store::Store,
    values::{TIME_MS, text, words},
};
use crate::{
    problem::{Problem, WrongReply},
    resp::{Expected, Pipeline},
    row::Row,
};
use data_encoding::HEXLOWER;
use serde_json::json;
use sha1::{Digest, Sha1};
use std::time::Duration;

const KEYS: u64 = 10_000;
/// More keys than fit into the processor's nearest caches.
const MANY_KEYS: u64 = 1_000_000;
const LISTS: u64 = 200;
const LIST_LEN: u64 = 100;

const EMPTY: &str = "return 1";

const RATE_LIMITER: &str = "
    local count = redis.call('INCR', KEYS[1])
    redis.call('PEXPIRE', KEYS[1], ARGV[1])
    return count";

const FIXED_WINDOW: &str = "
    local count = redis.call('INCR', KEYS[1])
    if count == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end
    return count";

const LIST_LOOP: &str = "
    local lines = {}
    for index, item in ipairs(redis.call('LRANGE', KEYS[1], 0, -1)) do
        table.insert(lines, string.format('%d:%s', index, string.sub(item, 1, 8)))
    end
    return lines";

const TOKEN_BUCKET: &str = "
    local now, capacity = tonumber(ARGV[1]), tonumber(ARGV[2])
    local bucket = redis.call('HMGET', KEYS[1], 'tokens', 'time')
    local refill = math.floor((now - (tonumber(bucket[2]) or 0)) / 1000)
    local tokens = math.min(capacity, (tonumber(bucket[1]) or 0) + refill)
    redis.call('HSET', KEYS[1], 'tokens', math.max(0, tokens - 1), 'time', now)
    return tokens";

const UNLOCK: &str = "
    if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
    return redis.call('DEL', KEYS[1])";

const JSON: &str = "return #cjson.encode(cjson.decode(ARGV[1]))";

const MESSAGE_PACK: &str = "
    local job = {name = ARGV[1], attempts = 3, backoff = {type = 'fixed', delay = 500}}
    return cmsgpack.unpack(cmsgpack.pack(job)).name";

const LOOP: &str = "
    local items = {}
    for index = 1, 100 do
        table.insert(items, string.format('%s:%d', ARGV[1], index))
    end
    return items[100]";

const PATTERN: &str = "
    local last
    for word in string.gmatch(ARGV[1], '[^:]+') do last = word end
    return string.sub(last, 2)";

const OPERATIONS: [Operation; 8] = [
    Operation::pipelined("script: return a constant", |out, _| {
        out.push(&call(EMPTY, "0"), Expected::integer(1));
    }),
    Operation::pipelined("script: rate limiter with INCR and PEXPIRE", limit_rate),
    Operation::pipelined("script: token bucket in a hash", |out, key| {
        let arguments = format!("1 bucket:{key} {TIME_MS} 1000000");
        out.push(&call(TOKEN_BUCKET, &arguments), Expected::Between(1..=1_000_000));
    }),
    Operation::pipelined("script: release of a lock, after SET", |out, key| {
        let lock = format!("lock:{key} {}", text(key, 36));
        out.push(&format!("SET {lock} PX 30000"), Expected::ok());
        out.push(&call(UNLOCK, &format!("1 {lock}")), Expected::Between(0..=1));
    }),
    Operation::pipelined("script: decode and encode 1 KB of JSON", |out, key| {
        let item = |id| json!({"id": id, "name": text(id, 24), "price": 12.5, "paid": true});
        let order = json!({"items": Vec::from_iter((key..key + 14).map(item))}).to_string();
        out.push(&call(JSON, &format!("0 {order}")), Expected::integer(order.len() as u64));
    }),
    Operation::pipelined("script: pack and unpack with MessagePack", |out, key| {
        out.push(&call(MESSAGE_PACK, &format!("0 {key}")), Expected::string(key));
    }),
    Operation::pipelined("script: 100 times string.format and table.insert", |out, key| {
        out.push(&call(LOOP, &format!("0 {key}")), Expected::string(format!("{key}:100")));
    }),
    Operation::pipelined("script: split a name with string.gmatch", |out, key| {
        out.push(&call(PATTERN, &format!("0 shop:eu:orders:open:#{key}")), Expected::string(key));
    }),
];

const COUNT_IN_WINDOW: Operation =
    Operation::pipelined("script: rate limiter on many keys, with EVAL", |out, key| {
        let key = format!("window:{key}");
        out.push_words(["EVAL", FIXED_WINDOW, "1", &key, "3600000"], Expected::positive());
    });

const FORMAT_LIST: Operation =
    Operation::pipelined("script: format each item of an LRANGE of 100", |out, key| {
        let lines = (1..=LIST_LEN).map(|index| format!("{index}:{}", &item(key, index)[..8]));
        out.push_words(["EVAL", LIST_LOOP, "1", &format!("items:{key}")], Expected::list(lines));
    });

pub(super) async fn run(store: &Store, length: Duration) -> Result<Vec<Row>, Problem> {
    load(store).await?;
    store.load(0..LISTS, create_list).await?;
    let operations = OPERATIONS.into_iter().map(|operation| (operation, KEYS));
    let mut rows = Vec::new();
    for (operation, keys) in operations.chain([(FORMAT_LIST, LISTS), (COUNT_IN_WINDOW, MANY_KEYS)])
    {
        let row = operation.measure(store, keys, length).await?;
        rows.push(Row { categories: &[CPU, SCRIPTS], ..row });
    }
    Ok(rows)
}

fn create_list(out: &mut Pipeline, key: u64) {
    let items = words((1..=LIST_LEN).map(|index| item(key, index)));
    out.push(&format!("RPUSH items:{key} {items}"), Expected::integer(LIST_LEN));
}

fn item(key: u64, index: u64) -> String {
    text(key * LIST_LEN + index, 16)
}

/// Puts the scripts for `EVALSHA` into the script cache.
pub(crate) async fn load(store: &Store) -> Result<(), WrongReply> {
    let mut pipeline = Pipeline::default();
    for script in [EMPTY, RATE_LIMITER, TOKEN_BUCKET, UNLOCK, JSON, MESSAGE_PACK, LOOP, PATTERN] {
        pipeline.push_words(["SCRIPT", "LOAD", script], Expected::string(digest(script)));
    }
    store.connect().await?.send(&pipeline).await
}

/// Calls the rate limiter, which must be loaded.
pub(crate) fn limit_rate(out: &mut Pipeline, key: u64) {
    out.push(&call(RATE_LIMITER, &format!("1 rate:{key} 3600000")), Expected::positive());
}

fn call(script: &str, arguments: &str) -> String {
    format!("EVALSHA {} {arguments}", digest(script))
}

fn digest(script: &str) -> String {
    HEXLOWER.encode(&Sha1::digest(script))
}
