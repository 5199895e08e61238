#!/usr/bin/env python3
"""Follows "Discover applications" in the manual, with a real Prometheus and the certificates of `trine init --tls`.

It needs `prometheus` and `openssl`. TRINE_BIN is the server's binary.
"""

import contextlib
import http.server
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import urllib.request
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tests/launcher"))
from launcher import Process, reserve_port, trine_binary, trine_command

MANUAL = ROOT / "docs/operate/monitor.md"


class Application(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Type", "text/plain; version=0.0.4")
        self.end_headers()
        self.wfile.write(f'scraped{{path="{self.path}"}} 1\n'.encode())

    def log_message(self, *_):
        pass


def manual_block(language):
    section = MANUAL.read_text().split("## Discover applications\n")[1].split("\n## ")[0]
    return re.search(rf"```{language}\n(.*?)```", section, re.S)[1]


def shell(folder, script):
    """Runs commands in a home of their own, where `trine` is the binary under test."""
    environment = {"PATH": os.environ["PATH"], "HOME": str(folder), "BINARY": trine_binary()}
    script = f'trine() {{ "$BINARY" "$@"; }}\n{script}'
    result = subprocess.run(["bash", "-euc", script], cwd=folder, env=environment, capture_output=True, text=True)
    assert result.returncode == 0, f"{script}\n{result.stderr}"


def start(stack, folder, command):
    process = Process(folder, command)
    process.spawn()
    stack.callback(process.kill)
    return process


def start_trine(stack, folder):
    """Returns the address of its API. It refuses plaintext, as the manual's cluster does from other machines."""
    shell(folder, "trine init --tls n1=127.0.0.1")
    tls = ["--tls-cert=trine-cluster/n1/tls.crt", "--tls-key=trine-cluster/n1/tls.key", "--tls-plaintext=refuse"]
    [node] = start(stack, folder, trine_command("server", "--memory", *tls)).await_ready()["nodes"]
    shell(folder, f"trine login --server https://{node['api']} --ca-file trine-cluster/ca.crt --password-file password")
    return node["api"]


def start_application(stack):
    server = stack.enter_context(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Application))
    threading.Thread(target=server.serve_forever).start()
    stack.callback(server.shutdown)
    return f"127.0.0.1:{server.server_port}"


def discover(stack, folder, api):
    """Returns the only target, and the labels of its sample."""
    shutil.copy(folder / "trine-cluster/ca.crt", folder / "trine-ca.crt")
    job = manual_block("yaml").replace("n1.example.com:8848", api).replace("/etc/prometheus", str(folder))
    (folder / "prometheus.yaml").write_text(f"global: {{scrape_interval: 1s}}\n{job}")
    address = f"127.0.0.1:{reserve_port()}"
    options = [f"--config.file={folder}/prometheus.yaml", "--storage.tsdb.path=data", f"--web.listen-address={address}"]
    prometheus = start(stack, folder / "prometheus", ["prometheus", *options])

    def get(path):
        with urllib.request.urlopen(f"http://{address}/api/v1/{path}", timeout=60) as response:
            return json.load(response)["data"]

    [sample] = prometheus.wait_for("a sample of the application", lambda: get("query?query=scraped")["result"])
    [target] = get("targets")["activeTargets"]
    return target, sample["metric"]


def main():
    with tempfile.TemporaryDirectory() as scratch, contextlib.ExitStack() as stack:
        folder = Path(scratch)
        api = start_trine(stack, folder)
        application, victim = start_application(stack), start_application(stack)
        shell(folder, manual_block("sh run"))
        hostile = ["job=trine", "instance=n1", f"__address__={victim}", "..metrics.path..=/admin", "__param_x=1", "__meta_serviceName=pay"]
        metadata = " ".join(f"--metadata {pair}" for pair in ["app.version=2", *hostile])
        shell(folder, f"trine instance put orders {application} --group shop --persistent {metadata}")
        target, labels = discover(stack, folder, api)
    assert target["scrapeUrl"] == f"http://{application}/actuator/prometheus", target
    expected = {"job": "applications", "instance": application, "namespace": "public", "service": "orders", "app_version": "2"}
    assert labels == {"__name__": "scraped", "path": "/actuator/prometheus", **expected}, labels
    expected = {"__meta_groupName": "shop", "__meta_clusterName": "DEFAULT", "__meta_healthy": "true", "__meta_metadata_job": "trine"}
    assert expected.items() <= target["discoveredLabels"].items(), target
    print("discovery: Prometheus scrapes the application, whatever its metadata says")


if __name__ == "__main__":
    main()
