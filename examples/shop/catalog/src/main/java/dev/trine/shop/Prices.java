package dev.trine.shop;

import java.time.Duration;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.dao.DataAccessException;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.http.HttpStatus;
import org.springframework.stereotype.Component;
import org.springframework.web.server.ResponseStatusException;

/** List prices, cached in front of a map that stands for the shop's database. */
@Component
class Prices {
    record Price(int cents, boolean cached) {}

    private static final Logger LOG = LoggerFactory.getLogger(Prices.class);
    private static final Map<String, Integer> DATABASE = Map.of("tea", 400, "soda", 500, "juice", 300);

    private final StringRedisTemplate redis;

    Prices(StringRedisTemplate redis) {
        this.redis = redis;
    }

    Price find(String item) {
        String key = "price:" + item;
        try {
            String cached = redis.opsForValue().get(key);
            if (cached != null) {
                return new Price(Integer.parseInt(cached), true);
            }
            int cents = load(item);
            redis.opsForValue().set(key, Integer.toString(cents), Duration.ofHours(1));
            return new Price(cents, false);
        } catch (DataAccessException error) {
            // A shard is unavailable for a few seconds while its replica takes over.
            LOG.warn("cache unavailable, using the database: {}", error.getMessage());
            return new Price(load(item), false);
        }
    }

    private static int load(String item) {
        Integer cents = DATABASE.get(item);
        if (cents == null) {
            throw new ResponseStatusException(HttpStatus.NOT_FOUND);
        }
        return cents;
    }
}
