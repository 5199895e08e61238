"""Celery with its broker in database 0 and its results in database 1."""

from celery import Celery, chord
from common import PATIENCE_S, URL, expect, passed, start_worker, until

app = Celery("shop", broker=f"{URL}/0", backend=f"{URL}/1")


@app.task
def divide(dividend, divisor):
    return dividend // divisor


@app.task
def total(numbers):
    return sum(numbers)


def main():
    start_worker("celery --app celery_app worker --concurrency 1")
    expect(divide.delay(84, 2).get(PATIENCE_S), 42)
    expect(divide.apply_async((9, 3), countdown=1).get(PATIENCE_S), 3)
    expect(type(divide.delay(1, 0).get(PATIENCE_S, propagate=False)), ZeroDivisionError)
    expect(chord(divide.s(number, 1) for number in range(10))(total.s()).get(PATIENCE_S), 45)
    expect(len(until(app.control.ping)), 1)
    passed("celery")
