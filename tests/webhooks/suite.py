"""Webhooks of a real server, verified with the reference library of Standard Webhooks."""

import base64
import json
import queue
import secrets
import socket
import ssl
import subprocess
import tempfile
import threading
import time
import unittest
import urllib.request
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

from launcher import Process, trine_binary, trine_command
from standardwebhooks import Webhook, WebhookVerificationError

SECRET = "whsec_" + base64.b64encode(secrets.token_bytes(32)).decode()
PATIENCE_SECONDS = 60
# Less than the time for which the server waits for a receiver.
COMMAND_SECONDS_MAX = 10
# More than the server's own first pause.
RETRY_AFTER_SECONDS = 3


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["content-length"]))
        self.send_response(self.server.status)
        self.end_headers()
        self.server.received.put((body, dict(self.headers)))

    def log_message(self, *_):
        pass


class ChatHandler(Handler):
    """Like DingTalk and WeCom: a message beyond the quota is rejected with status 200."""

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["content-length"]))
        has_quota = self.server.quota.acquire(blocking=False)
        answer = {"errcode": 0, "errmsg": "ok"} if has_quota else {"errcode": 45009, "errmsg": "api freq out of limit"}
        self.send_response(200)
        self.send_header("content-type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(answer).encode())
        if has_quota:
            self.server.received.put(json.loads(body)["text"]["content"])


class BusyHandler(Handler):
    """Like Slack above its rate limit. Records the time of each attempt."""

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["content-length"]))
        self.server.received.put(time.monotonic())
        self.send_response(429)
        self.send_header("retry-after", str(RETRY_AFTER_SECONDS))
        self.end_headers()


class Webhooks(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.receiver = self.enterContext(HTTPServer(("127.0.0.1", 0), Handler))
        self.receiver.status = 204
        self.receiver.received = queue.Queue()

    def start(self, settings="", scheme="http"):
        threading.Thread(target=self.receiver.serve_forever).start()
        self.addCleanup(self.receiver.shutdown)
        url = f"{scheme}://127.0.0.1:{self.receiver.server_port}/hook?key=T0KEN"
        (self.folder / "key").write_text(SECRET)
        (self.folder / "trine.toml").write_text(f"[webhooks.chat]\nurl = '{url}'\nsecret_file = 'key'\n{settings}")
        self.server = Process(self.folder, trine_command("server", "--auth=off", "--file=trine.toml"))
        self.addCleanup(self.server.kill)
        self.restart()

    def restart(self):
        self.server.kill()
        self.server.spawn()
        self.url = "http://" + self.server.await_ready()["nodes"][0]["api"]

    def trine(self, line):
        command = [trine_binary(), *line.split(), "--server", self.url]
        return subprocess.run(command, capture_output=True, text=True, check=False, timeout=COMMAND_SECONDS_MAX).stdout

    def receive(self):
        return self.receiver.received.get(timeout=PATIENCE_SECONDS)

    def test_signature_covers_body_and_id(self):
        self.start()
        self.trine("config put 订单 --content hunter2")
        body, headers = self.receive()
        event = Webhook(SECRET).verify(body, headers)
        self.assertEqual(event["type"], "config.publish")
        self.assertEqual(event["data"]["resource"], "public/DEFAULT_GROUP/订单")
        self.assertNotIn(b"hunter2", body)
        for forged in [(body.replace(b"public", b"test"), headers), (body, headers | {"webhook-id": "msg_1"})]:
            self.assertRaises(WebhookVerificationError, Webhook(SECRET).verify, *forged)

    def test_template_and_filter_over_tls(self):
        command = "openssl req -x509 -newkey rsa:2048 -nodes -keyout tls.key -out tls.crt -subj /CN=receiver"
        extensions = " -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE"
        subprocess.run((command + extensions).split(), cwd=self.folder, capture_output=True, check=True)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.folder / "tls.crt", self.folder / "tls.key")
        self.receiver.socket = context.wrap_socket(self.receiver.socket, server_side=True)
        template = json.dumps({"text": "{{type}} in {{namespaces}}"})
        self.start(f"ca = 'tls.crt'\nevents = ['*.remove']\ntemplate = '{template}'", "https")
        self.trine("config put app --content 1")
        self.trine("config delete app")
        self.assertEqual(Webhook(SECRET).verify(*self.receive()), {"text": "config.remove in public"})

    def test_rejected_event_is_reported_and_survives_a_crash(self):
        self.receiver.status = 500
        self.start()
        self.trine("config put app --content 1")
        (_, first), (_, second) = self.receive(), self.receive()
        self.assertEqual(first["webhook-id"], second["webhook-id"])
        self.assertIn("chat\t1\t0\tfailing: the receiver returned 500", self.trine("cluster webhooks"))
        self.assertIn("webhook chat: events cannot be delivered", self.trine("cluster warnings"))
        with urllib.request.urlopen(f"{self.url}/metrics") as page:
            self.assertIn(b'trine_webhook_pending_events{webhook="chat"} 1', page.read())
        self.assertNotIn("T0KEN", self.server.log())
        self.server.kill()
        self.receiver.status = 200
        self.receiver.received = queue.Queue()
        self.restart()
        self.assertEqual(self.receive()[1]["webhook-id"], first["webhook-id"])
        self.server.wait_for("an empty backlog", lambda: "chat\t0\t0\tok" in self.trine("cluster webhooks"))

    def test_burst_beyond_the_quota_of_a_chat_tool_loses_nothing(self) -> None:
        self.receiver.RequestHandlerClass = ChatHandler
        self.receiver.quota = threading.Semaphore(20)
        self.start("template = '%s'" % json.dumps({"msgtype": "text", "text": {"content": "{{resource}}"}}))
        for number in range(30):
            self.trine(f"config put app{number} --content 1")
        failing = "chat\t10\t0\tfailing: the receiver returned errcode 45009"
        self.server.wait_for("ten waiting events", lambda: failing in self.trine("cluster webhooks"))
        # The next minute begins.
        self.receiver.quota.release(20)
        self.assertEqual([self.receive() for _ in range(30)], [f"public/DEFAULT_GROUP/app{it}" for it in range(30)])

    def test_retry_waits_as_long_as_the_receiver_asks(self) -> None:
        self.receiver.RequestHandlerClass = BusyHandler
        self.start()
        self.trine("config put app --content 1")
        first, second = self.receive(), self.receive()
        self.assertGreaterEqual(second - first, RETRY_AFTER_SECONDS)

    def test_dead_receiver_delays_nothing(self):
        port = self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
        self.start(f"[webhooks.dead]\nurl = 'http://127.0.0.1:{port}'\nsecret_file = 'key'")
        for number in range(5):
            self.trine(f"config put app --content {number}")
            self.receive()
        self.assertIn("dead\t5\t0", self.trine("cluster webhooks"))


if __name__ == "__main__":
    unittest.main()
