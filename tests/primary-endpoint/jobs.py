"""A Celery application. Run as a program, it submits numbered jobs until the file `stop` exists."""

import itertools
import os
import time

from celery import Celery
from kombu.transport.redis import QoS

INTERVAL_S = 0.1

app = Celery("jobs")


def record(file: str, number: int) -> None:
    with open(file, "a") as numbers:
        numbers.write(f"{number}\n")


def note_arrival(qos: QoS, message, tag: str, append=QoS.append) -> None:
    """After `BRPOP`, a worker stores the job as unacknowledged. It drops the job if that second command fails."""
    if message.headers.get("task") == "work":
        record("arrived", int(message.headers["id"]))
    append(qos, message, tag)


QoS.append = note_arrival


@app.task(name="work")
def work(number: int) -> None:
    record("ran", number)


def submit() -> None:
    for number in itertools.count():
        if os.path.exists("stop"):
            return
        try:
            work.apply_async([number], task_id=str(number))
        except Exception as error:
            print(number, repr(error), flush=True)
            record("refused", number)
        else:
            record("accepted", number)
        time.sleep(INTERVAL_S)


if __name__ == "__main__":
    submit()
