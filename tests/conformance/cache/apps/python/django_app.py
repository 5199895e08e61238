"""django-redis with its cache and sessions in database 1, and another cache in database 2."""

import django
from common import URL, expect, passed
from django.conf import settings
from django.contrib.sessions.backends.cache import SessionStore
from django.core.cache import cache, caches


def main():
    backend = {"BACKEND": "django_redis.cache.RedisCache", "OPTIONS": {"CLIENT_CLASS": "django_redis.client.DefaultClient"}}
    settings.configure(CACHES={"default": backend | {"LOCATION": f"{URL}/1"}, "pages": backend | {"LOCATION": f"{URL}/2"}})
    django.setup()
    cache.set_many({"user:1": {"name": "ann"}, "user:2": [2], "visits": 1}, timeout=1000)
    expect(cache.get_many(["user:1", "user:2", "absent"]), {"user:1": {"name": "ann"}, "user:2": [2]})
    expect((cache.add("visits", 7), cache.incr("visits", 2)), (False, 3))
    assert 0 < cache.ttl("visits") <= 1000
    with cache.lock("orders"):
        expect(cache.lock("orders").acquire(blocking=False), False)
    expect(cache.delete_pattern("user:*"), 2)
    expect(cache.keys("*"), ["visits"])

    session = SessionStore()
    session["cart"] = ["book"]
    session.save()
    caches["pages"].set("visits", "other")
    caches["pages"].clear()
    expect((caches["pages"].get("visits"), cache.get("visits")), (None, 3))
    expect(SessionStore(session.session_key)["cart"], ["book"])
    passed("django-redis")
