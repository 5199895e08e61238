"""A Celery application. Run as a program, it submits numbered jobs until the file `stop` exists."""

import contextlib
import itertools
import os
import socket
import time

from celery import Celery
from redis import Connection

INTERVAL_S = 0.1
# Time in which the primary endpoint delivers its last replies.
DRAIN_S = 2

app = Celery("jobs")


def record(file: str, number: int) -> None:
    with open(file, "a") as numbers:
        numbers.write(f"{number}\n")


class RecordingSocket(socket.socket):
    """Appends all that the broker sends to a file. A job in such a file has left Trine, whatever the worker does with it."""

    def recv(self, size: int) -> bytes:
        data = super().recv(size)
        with open(f"received-{os.getpid()}-{self.fileno()}", "ab") as file:
            file.write(data)
        return data

    def shutdown(self, _how: int) -> None:
        """When one connection fails, a worker closes the others unread. The reply to its `BRPOP` may be on its way."""
        with contextlib.suppress(OSError):
            super().shutdown(socket.SHUT_WR)
        self.settimeout(DRAIN_S)
        while self.recv(65536):
            pass


def connect_and_record(connection: Connection, connect=Connection._connect) -> RecordingSocket:
    recording = RecordingSocket(fileno=connect(connection).detach())
    recording.settimeout(connection.socket_timeout)
    return recording


Connection._connect = connect_and_record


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
