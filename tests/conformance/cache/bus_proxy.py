"""A relay in front of a store's bus port, which delays messages or withholds votes."""

import contextlib
import queue
import socket
import threading
import time
from collections.abc import Callable

from launcher import BUS_PORT_OFFSET
from nodes import Node

# A message begins with a signature, its length, a version, a port and its type. Its header ends with three bytes of flags.
LENGTH, TYPE, FLAGS = slice(4, 8), slice(12, 14), 2253
VOTE = b"\x00\x06"
PAUSED = 1


def in_background(work: Callable[..., None], *arguments: object) -> None:
    threading.Thread(target=work, args=arguments, daemon=True).start()


class BusProxy:
    """Must be created before the node starts, because it makes the node announce this port."""

    def __init__(self, node: Node) -> None:
        self.delay_seconds = 0.0
        self.withholds_votes = False
        self.withheld_votes = 0
        self.has_seen_pause = threading.Event()
        self._target = (node.host, node.port + BUS_PORT_OFFSET)
        self._listener = socket.create_server((node.host, 0))
        option = "--cache-announce-bus-port" if node.is_trine else "--cluster-announce-bus-port"
        node.command += [option, str(self._listener.getsockname()[1])]
        in_background(self._accept)

    def _accept(self) -> None:
        while True:
            peer, _ = self._listener.accept()
            try:
                store = socket.create_connection(self._target)
            except OSError:
                peer.close()
                continue
            for source, sink in ((peer, store), (store, peer)):
                sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                messages: queue.SimpleQueue[tuple[float, bytes] | None] = queue.SimpleQueue()
                in_background(self._read, source, messages)
                in_background(self._write, sink, messages)

    def _read(self, source: socket.socket, messages: queue.SimpleQueue[tuple[float, bytes] | None]) -> None:
        with contextlib.suppress(OSError), source.makefile("rb") as stream:
            while len(message := stream.read(LENGTH.stop)) == LENGTH.stop:
                length = int.from_bytes(message[LENGTH])
                message += stream.read(length - LENGTH.stop)
                if len(message) < length:
                    break
                if length > FLAGS and message[FLAGS] & PAUSED:
                    self.has_seen_pause.set()
                if self.withholds_votes and message[TYPE] == VOTE:
                    self.withheld_votes += 1
                else:
                    messages.put((time.monotonic() + self.delay_seconds, message))
        messages.put(None)

    @staticmethod
    def _write(sink: socket.socket, messages: queue.SimpleQueue[tuple[float, bytes] | None]) -> None:
        with sink, contextlib.suppress(OSError):
            for due, message in iter(messages.get, None):
                time.sleep(max(0.0, due - time.monotonic()))
                sink.sendall(message)
            sink.shutdown(socket.SHUT_RDWR)
