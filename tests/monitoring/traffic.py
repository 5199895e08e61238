"""Requests that give every panel of the dashboard data. None of them should raise an alert."""

import contextlib
import itertools
import json
import socket
import threading
import urllib.error
import urllib.parse
import urllib.request
from concurrent.futures import ThreadPoolExecutor

INTERVAL_SECONDS = 0.2
TIMEOUT_SECONDS = 60
SERVICE = {"serviceName": "traffic", "groupName": "DEFAULT_GROUP"}
DATA, HEADERS, SETTINGS, WINDOW_UPDATE = 0, 1, 4, 8
ACK, END_STREAM, END_HEADERS = 1, 1, 4


class Traffic:
    """Sends requests during a `with` block. Addresses are `HOST:PORT`, and accept plaintext.

    `api` is that of one node, `stores` are those of all stores, and `password` is the administrator's, if logins are required.
    """

    def __init__(self, api, stores, password=None):
        self.api, self.stores, self.password = api, stores, password
        self.stopped = threading.Event()

    def __enter__(self):
        self.executor = ThreadPoolExecutor(1)
        self.result = self.executor.submit(self.run)
        return self

    def __exit__(self, *_):
        self.stopped.set()
        self.executor.shutdown()
        self.result.result()

    def run(self):
        with contextlib.ExitStack() as stack:
            login = {"username": "nacos", "password": self.password}
            token = json.loads(self.post("/nacos/v1/auth/login", login))["accessToken"] if self.password else ""
            sdk = Sdk(stack.enter_context(connect(self.api)), token)
            stores = [stack.enter_context(stack.enter_context(connect(it)).makefile("rwb")) for it in self.stores]
            if self.password:
                send_to_all(stores, f"AUTH nacos {self.password}")
            sdk.call("SubscribeServiceRequest", **SERVICE, subscribe=True, clusters="")
            for number in itertools.count():
                # Replaces the previous instance, so that there is a push.
                instance = {"ip": "127.0.0.1", "port": 1 + number % 2}
                sdk.call("InstanceRequest", **SERVICE, type="registerInstance", instance=instance)
                sdk.call("ConfigPublishRequest", dataId="traffic", group="DEFAULT_GROUP", content=str(number))
                sdk.call("ConfigQueryRequest", dataId="missing", group="DEFAULT_GROUP")
                sdk.call("UnknownRequest")
                # Returns 501.
                with contextlib.suppress(urllib.error.HTTPError):
                    self.post("/nacos/v2/unknown", {})
                # Only the primary of the key does not redirect this.
                send_to_all(stores, "GET missing")
                if self.stopped.wait(INTERVAL_SECONDS):
                    break
            sdk.call("SubscribeServiceRequest", **SERVICE, subscribe=False, clusters="")
            sdk.call("InstanceRequest", **SERVICE, type="deregisterInstance", instance=instance)

    def post(self, path, form):
        with urllib.request.urlopen(f"http://{self.api}{path}", urllib.parse.urlencode(form).encode(), TIMEOUT_SECONDS) as response:
            return response.read()


def connect(address):
    host, port = address.rsplit(":", 1)
    return socket.create_connection((host, int(port)), TIMEOUT_SECONDS)


def send_to_all(stores, command):
    """For commands whose reply is one line."""
    for store in stores:
        store.write(f"{command}\r\n".encode())
        store.flush()
        assert store.readline(), "a store has closed its connection"


class Sdk:
    """Just enough of HTTP/2, gRPC and a Nacos SDK to send requests and acknowledge pushes."""

    def __init__(self, connection, token):
        self.connection, self.token = connection, token
        self.input = connection.makefile("rb")
        self.streams = itertools.count(1, 2)
        connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        self.send(SETTINGS, 0, 0, b"")
        self.pushes = self.open("/BiRequestStream/requestBiStream")
        self.send_message(self.pushes, 0, "ConnectionSetupRequest", {"clientVersion": "Traffic:1"})

    def call(self, kind, **body):
        stream = self.open("/Request/request")
        self.send_message(stream, END_STREAM, kind, body)
        while self.receive() != stream:
            pass

    def open(self, path):
        stream = next(self.streams)
        headers = [":method", "POST", ":scheme", "http", ":path", path, "content-type", "application/grpc"]
        texts = [bytes([len(text)]) + text.encode() for text in headers]
        self.send(HEADERS, END_HEADERS, stream, b"".join(b"\0" + name + value for name, value in zip(texts[::2], texts[1::2])))
        return stream

    def send_message(self, stream, flags, kind, body):
        metadata = field(3, kind.encode()) + field(7, field(1, b"accessToken") + field(2, self.token.encode()))
        payload = field(2, metadata) + field(3, field(2, json.dumps(body).encode()))
        self.send(DATA, flags, stream, len(payload).to_bytes(5) + payload)

    def send(self, kind, flags, stream, content):
        self.connection.sendall(len(content).to_bytes(3) + bytes([kind, flags]) + stream.to_bytes(4) + content)

    def receive(self):
        """Handles one frame. Returns its stream if that has ended."""
        head = self.input.read(9)
        assert head, "the node has closed the gRPC connection"
        kind, flags, stream = head[3], head[4], int.from_bytes(head[5:])
        content = self.input.read(int.from_bytes(head[:3]))
        if kind == SETTINGS and not flags & ACK:
            self.send(SETTINGS, ACK, 0, b"")
        if kind == DATA and content:
            self.send(WINDOW_UPDATE, 0, 0, len(content).to_bytes(4))
        if kind == DATA and content and stream == self.pushes:
            self.send(WINDOW_UPDATE, 0, stream, len(content).to_bytes(4))
            for push in content.split(b'"requestId":"')[1:]:
                self.send_message(stream, 0, "NotifySubscriberResponse", {"requestId": push.split(b'"')[0].decode()})
        return stream if kind == HEADERS and flags & END_STREAM else None


def field(number, value):
    """A protobuf field with less than 16 KiB. Its length always takes two bytes."""
    return bytes([number << 3 | 2, len(value) & 0x7F | 0x80, len(value) >> 7]) + value
