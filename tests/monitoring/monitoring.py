"""Prometheus with the shipped rules, Alertmanager, and a receiver of its notifications. All their times are shortened."""

import contextlib
import json
import re
import threading
import urllib.parse
import urllib.request
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

from launcher import PROBE_SECONDS_MAX, Process, reserve_port

ROOT = Path(__file__).resolve().parents[2]
# A minute of the rules lasts ten seconds, which is still longer than an election or a failover.
SPEEDUP = 6
RUNBOOK_BASE = "https://git.example.com/trine/docs"
UNIT_SECONDS = {"s": 1, "m": 60, "h": 3600, "d": 86400}


def shortened_rules():
    """The rules with shorter delays and ranges, and with a base for the runbooks as the manual sets it."""

    def shorten(duration):
        return f"{int(duration[2]) * UNIT_SECONDS[duration[3]] * 1000 // SPEEDUP}ms"

    rules = (ROOT / "deploy/prometheus/alerts.yaml").read_text()
    rules = re.sub(r"(for: |\[|(?<=\d[smhd]):)(\d+)([smhd])\b", lambda duration: duration[1] + shorten(duration), rules)
    return rules.replace("runbook_url: docs", f"runbook_url: {RUNBOOK_BASE}")


def identity(labels):
    """Short name of an alert, such as `TrineNodeDown n2` or `store-damaged n3`."""
    return " ".join(filter(None, [labels.get("kind", labels["alertname"]), labels.get("node")]))


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        self.server.notifications += json.loads(self.rfile.read(int(self.headers["content-length"])))["alerts"]
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


class Monitoring(contextlib.ExitStack):
    """Watches the targets until it is closed. `notifications` has each alert that has reached the receiver, in order."""

    def __init__(self, folder, targets):
        super().__init__()
        self._folder, self.notifications = folder, []
        self._address = f"127.0.0.1:{reserve_port()}"
        self.url = f"http://{self._address}"
        self.discover(targets)

    def start(self):
        receiver = self.enter_context(HTTPServer(("127.0.0.1", 0), Receiver))
        receiver.notifications = self.notifications
        threading.Thread(target=receiver.serve_forever).start()
        self.callback(receiver.shutdown)

        alertmanager = f"127.0.0.1:{reserve_port()}"
        settings = {
            "route": {"receiver": "pager", "group_by": ["..."], "group_wait": "0s", "group_interval": "1s"},
            "receivers": [{"name": "pager", "webhook_configs": [{"url": f"http://127.0.0.1:{receiver.server_port}"}]}],
        }
        self._start("prometheus-alertmanager", alertmanager, settings, "--storage.path=data", "--cluster.listen-address=")

        (self._folder / "rules.yaml").write_text(shortened_rules())
        settings = {
            "global": {"scrape_interval": "2s", "evaluation_interval": "2s"},
            "scrape_configs": [{"job_name": "trine", "file_sd_configs": [{"files": [f"{self._folder}/targets.json"]}]}],
            "rule_files": [f"{self._folder}/rules.yaml"],
            "alerting": {"alertmanagers": [{"static_configs": [{"targets": [alertmanager]}]}]},
        }
        self._start("prometheus", self._address, settings, "--storage.tsdb.path=data")

    def _start(self, program, address, settings, *options):
        command = [program, "--config.file=settings.json", f"--web.listen-address={address}", *options]
        process = Process(self._folder / program, command)
        (self._folder / program / "settings.json").write_text(json.dumps(settings))
        self.callback(process.kill)
        process.spawn()
        process.wait_for("readiness", lambda: _get(f"http://{address}/-/ready") is not None)

    def discover(self, targets):
        """Replaces the targets of the job."""
        draft = self._folder / "targets.new"
        draft.write_text(json.dumps([{"targets": targets}]))
        draft.replace(self._folder / "targets.json")

    def query(self, expression):
        """Labels of the series that the expression returns."""
        return [series["metric"] for series in self._api("query", query=expression)["result"]]

    def active(self):
        """Alerts that fire, or that will fire unless something changes."""
        return {identity(alert["labels"]) for alert in self._api("alerts")["alerts"]}

    def received(self, status="firing"):
        """The latest notification with this status for each alert."""
        return {identity(alert["labels"]): alert for alert in self.notifications if alert["status"] == status}

    def _api(self, path, **parameters):
        return json.loads(_get(f"{self.url}/api/v1/{path}?{urllib.parse.urlencode(parameters)}"))["data"]


def _get(url):
    with urllib.request.urlopen(url, timeout=PROBE_SECONDS_MAX) as response:
        return response.read()
