"""RQ, which keeps the results of a job in a stream."""

from datetime import timedelta

from common import PATIENCE_S, URL, expect, passed, start_worker, until
from redis import Redis
from rq import Queue, Worker


def main():
    queue = Queue(connection=Redis.from_url(URL, socket_timeout=2 * PATIENCE_S))
    first = queue.enqueue("operator.add", 40, 2)
    dependent = queue.enqueue("operator.mul", 2, 3, depends_on=first)
    failing = queue.enqueue("operator.truediv", 1, 0)
    scheduled = queue.enqueue_in(timedelta(seconds=1), "operator.neg", 5)
    start_worker(f"rq worker --with-scheduler --url {URL}")
    expect([job.latest_result(timeout=PATIENCE_S).return_value for job in (first, dependent, scheduled)], [42, 6, -5])
    assert "ZeroDivisionError" in until(failing.latest_result).exc_string
    until(lambda: failing in queue.failed_job_registry)
    failing.requeue()
    until(lambda: len(failing.results()) == 2)
    expect(Worker.count(queue=queue), 1)
    passed("rq")
