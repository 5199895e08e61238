"""Huey with priorities, a pipeline, a schedule and a revoked task."""

from common import PATIENCE_S, URL, expect, passed, start_worker
from huey import PriorityRedisHuey

huey = PriorityRedisHuey("shop", url=URL)


@huey.task()
@huey.lock_task("adding")
def add(left, right):
    return left + right


def main():
    wait = {"blocking": True, "timeout": PATIENCE_S}
    revoked, urgent = add(0, 1), add(40, 2, priority=10)
    revoked.revoke()
    expect([task.id for task in huey.pending()], [urgent.id, revoked.id])
    start_worker("huey_consumer huey_app.huey")
    expect(urgent.get(**wait), 42)
    expect(huey.enqueue(add.s(1, 2).then(add, 3)).get(**wait), [3, 6])
    expect(add.schedule((5, 5), delay=1).get(**wait), 10)
    expect((revoked.get(), huey.pending_count(), huey.scheduled_count()), (None, 0, 0))
    passed("huey")
