"""Evaluates the queries of the Grafana dashboard against a real Prometheus, as Grafana does.

The time range is scaled down to the test: it begins with Prometheus, and has a point for each scrape.
"""

import json
import math
import re
import time
import urllib.error
import urllib.parse
import urllib.request
from dataclasses import dataclass
from pathlib import Path

DASHBOARD = Path(__file__).resolve().parents[2] / "deploy/grafana/trine.json"
JOB = "trine"
# Prometheus needs some scrapes to notice a change, and two for a rate.
SETTLE_SECONDS_MAX = 60
LEGEND_LABEL = re.compile(r"\{\{(\w+)\}\}")
# Hides the series that show no trouble, which are all of them in a healthy cluster.
TROUBLE_FILTER = re.compile(r" > \d+$")


@dataclass
class Series:
    labels: dict[str, str]
    # Oldest first, without NaN, which Grafana treats as a gap.
    values: list[float]


class Prometheus:
    """Queries at one point in time, so that their results agree."""

    def __init__(self, url):
        self.url = url
        self.end = time.time()
        self.targets = [it for it in self.get("targets")["activeTargets"] if it["labels"]["job"] == JOB]
        # Without targets, there are no new samples, and any step will do.
        self.step = seconds(self.targets[0]["scrapeInterval"]) if self.targets else 1
        self.start = self.get("status/tsdb")["headStats"]["minTime"] / 1000

    def get(self, path, **parameters):
        try:
            with urllib.request.urlopen(f"{self.url}/api/v1/{path}?{urllib.parse.urlencode(parameters)}", timeout=60) as response:
                return json.load(response)["data"]
        except urllib.error.HTTPError as error:
            raise AssertionError(f"Prometheus rejects {parameters}: {error.read().decode()}") from None

    def instant(self, query):
        return [to_series(it["metric"], [it["value"]]) for it in self.get("query", query=query, time=self.end)["result"]]

    def range(self, query):
        # The last point is at the end of the range.
        start = self.end - self.step * math.ceil((self.end - self.start) / self.step)
        result = self.get("query_range", query=query, start=start, end=self.end, step=self.step)["result"]
        return [to_series(it["metric"], it["values"]) for it in result]

    def current(self, metric):
        """The value of each series of the job."""
        return [series.values[0] for series in self.instant(f'{metric}{{job="{JOB}"}}')]

    def leaders(self, query):
        return {series.labels["instance"] for series in query(f'trine_raft_is_leader{{job="{JOB}"}} == 1')}


def seconds(duration):
    units = {"ms": 0.001, "s": 1, "m": 60}
    return sum(int(number) * units[unit] for number, unit in re.findall(r"(\d+)(ms|s|m)", duration))


def to_series(labels, points):
    return Series(labels, [float(value) for _, value in points if value != "NaN"])


class Grafana:
    """The dashboard with the job of the test and all nodes and caches selected."""

    def __init__(self, prometheus):
        self.prometheus = prometheus
        self.dashboard = json.loads(DASHBOARD.read_text())
        self.panels = {panel["title"]: panel for panel in self.dashboard["panels"] if panel["type"] != "row"}
        self.variables = {"$__rate_interval": f"{round(4000 * prometheus.step)}ms", "$job": JOB}
        _, job, instance, cache = self.dashboard["templating"]["list"]
        assert JOB in self.choices(job), "the dashboard does not offer the job"
        self.variables["$instance"] = instance.get("allValue") or "|".join(self.choices(instance))
        # A list of the known names would hide the nodes of 0.4.0, whose series name no cache.
        self.variables["$cache"] = cache["allValue"]

    def choices(self, variable):
        selector, label = re.fullmatch(r"label_values\((.*), (\w+)\)", variable["query"]["query"]).groups()
        return self.prometheus.get(f"label/{label}/values", **{"match[]": self.expand(selector)})

    def expand(self, query):
        return re.sub(r"\$\w+", lambda name: self.variables[name[0]], query)

    def evaluate(self, target):
        query = self.prometheus.instant if target.get("instant") else self.prometheus.range
        return [series for series in query(self.expand(target["expr"])) if series.values]

    def stat(self, title):
        """The tiles of a stat panel, each as its text or number and its color."""
        panel = self.panels[title]
        field, options, [target] = panel["fieldConfig"]["defaults"], panel["options"], panel["targets"]
        assert options["reduceOptions"]["calcs"] == ["lastNotNull"], f"{title}: unknown reducer"
        tiles = []
        for series in self.evaluate(target):
            value = series.values[-1]
            tiles.append((legend(target, series) if options["textMode"] == "name" else value, color(field, value)))
        tiles = tiles or [without_data(field)]
        return [(text, tint if options["colorMode"] == "value" else "text") for text, tint in tiles]


def legend(target, series):
    missing = set(LEGEND_LABEL.findall(target["legendFormat"])) - series.labels.keys()
    assert not missing, f"the legend needs {missing}, which {target['expr']} does not return"
    return LEGEND_LABEL.sub(lambda label: series.labels[label[1]], target["legendFormat"])


def color(field, value):
    steps = field.get("thresholds", {"steps": [{"color": "green", "value": None}]})["steps"]
    return [step["color"] for step in steps if step["value"] is None or value >= step["value"]][-1]


def without_data(field):
    for mapping in field.get("mappings", []):
        if mapping["options"].get("match") == "null":
            return mapping["options"]["result"]["text"], mapping["options"]["result"]["color"]
    return "No data", color(field, -math.inf)


def trouble_count(count):
    return count, "red" if count else "green"


def top_row_of_dead_cluster(prometheus):
    assert prometheus.leaders(prometheus.range), "Prometheus has never seen a leader"
    assert not any(prometheus.current("up")), "a node is up"
    return {
        "Nodes down": (len(prometheus.targets) or "No targets", "red"),
        "Leader": ("None", "red"),
        "Nodes that serve clients": (0, "red"),
        **dict.fromkeys(["Full disks", "Broken links", "Uptime"], ("Unknown", "text")),
    }


def top_row_of_running_cluster(prometheus):
    leaders = prometheus.leaders(prometheus.instant)
    assert len(leaders) == 1, f"the leaders are {leaders}"
    return {
        "Nodes down": trouble_count(prometheus.current("up").count(0)),
        "Leader": (leaders.pop(), "green"),
        "Nodes that serve clients": (prometheus.current("trine_ready").count(1), "green"),
        "Full disks": trouble_count(prometheus.current("trine_disk_full").count(1)),
        "Broken links": trouble_count(prometheus.current("trine_peer_linked").count(0)),
        "Uptime": (min(prometheus.current("trine_uptime_seconds")), "text"),
    }


def check_top_row(grafana, expected):
    shown = {title: grafana.stat(title) for title, panel in grafana.panels.items() if panel["type"] == "stat"}
    wrong = [f"{title} shows {tiles}, not {expected[title]}" for title, tiles in shown.items() if tiles != [expected[title]]]
    assert not wrong, "; ".join(wrong)


def check_charts(grafana, needs_data):
    for title, panel in grafana.panels.items():
        if panel["type"] == "stat":
            continue
        legends = []
        for target in panel["targets"]:
            assert not target.get("instant"), f"{title} needs a range query"
            found = grafana.evaluate(target) or grafana.evaluate(target | {"expr": TROUBLE_FILTER.sub("", target["expr"])})
            assert found or not needs_data, f"{title} has no data: {target['expr']}"
            legends += [legend(target, series) for series in found]
        assert len(set(legends)) == len(legends), f"{title} has series with the same name: {legends}"
    for annotation in grafana.dashboard["annotations"]["list"]:
        grafana.evaluate(annotation)


def check_failed_requests(grafana):
    """`traffic.py` also reads a config that does not exist, which is no failure."""
    [target] = grafana.panels["Failed gRPC requests"]["targets"]
    shown = {legend(target, series) for series in grafana.evaluate(target)}
    assert "other 302" in shown and not shown & {"ConfigQueryRequest 300", "InstanceRequest 200"}, f"failed requests: {shown}"


def check_roles(grafana):
    panel = grafana.panels["Roles of the stores"]
    [target], [mapping] = panel["targets"], panel["fieldConfig"]["defaults"]["mappings"]
    roles = [mapping["options"][f"{series.values[0]:g}"]["text"] for series in grafana.evaluate(target | {"instant": True})]
    slots = grafana.prometheus.current("trine_cache_slots")
    assert len(roles) == len(slots), f"{len(slots)} stores have the roles {roles}"
    assert roles.count("Primary") == sum(count > 0 for count in slots), f"stores with {slots} slots have the roles {roles}"
    assert {"Primary", "Replica"} <= set(roles) and "Replica without link" not in roles, f"a healthy cache has the roles {roles}"


def check_once(prometheus, state):
    grafana = Grafana(prometheus)
    if state == "after-elections":
        assert len(prometheus.leaders(prometheus.range)) > 1, "Prometheus has not seen two leaders"
    top_row = top_row_of_dead_cluster(prometheus) if state == "all-dead" else top_row_of_running_cluster(prometheus)
    check_top_row(grafana, top_row)
    check_charts(grafana, needs_data=state == "healthy")
    if state == "healthy":
        assert all(tint != "red" for _, tint in top_row.values()), f"the cluster is not healthy: {top_row}"
        check_failed_requests(grafana)
        check_roles(grafana)


def check_dashboard(prometheus_url, state):
    """Waits until the dashboard shows the state of the cluster, or raises `AssertionError`.

    healthy          Several nodes have data directories and a cache with a replica. `traffic.Traffic` runs.
    after-elections  There is a leader, and Prometheus has seen another one before.
    all-dead         No node responds, or Prometheus has lost its targets. It has seen a leader before.
    """
    assert state in ("healthy", "after-elections", "all-dead"), state
    deadline = time.monotonic() + SETTLE_SECONDS_MAX
    while True:
        try:
            prometheus = Prometheus(prometheus_url)
            assert prometheus.start < prometheus.end, "Prometheus has no samples"
            return check_once(prometheus, state)
        except AssertionError as error:
            if time.monotonic() > deadline:
                raise AssertionError(f"dashboard, {state}: {error}") from None
        time.sleep(1)
