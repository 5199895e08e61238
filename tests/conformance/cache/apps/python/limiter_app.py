"""Two Flask applications share a rate limit, with each strategy of Flask-Limiter."""

from common import IS_CLUSTER, URL, expect, passed
from flask import Flask
from flask_limiter import Limiter
from flask_limiter.util import get_remote_address

STORAGE = URL.replace("redis:", "redis+cluster:") if IS_CLUSTER else URL


def create(strategy):
    app = Flask(__name__)
    app.add_url_rule("/", "home", lambda: "hello")
    limiter = Limiter(get_remote_address, app=app, default_limits=["3 per day"], storage_uri=STORAGE, strategy=strategy, headers_enabled=True)
    return app.test_client(), limiter


def main():
    for strategy in ("fixed-window", "moving-window", "sliding-window-counter"):
        (first, limiter), (second, _) = create(strategy), create(strategy)
        responses = [client.get("/") for client in (first, second, first, second)]
        expect([response.status_code for response in responses], [200, 200, 200, 429])
        expect([response.headers["X-RateLimit-Remaining"] for response in responses], ["2", "1", "0", "0"])
        limiter.reset()
        expect(second.get("/").status_code, 200)
        limiter.reset()
    passed("flask-limiter")
