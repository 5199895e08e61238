#!/usr/bin/env python3
"""Checks alert rules and dashboard: `promtool` accepts them, and what they name exists."""

import json
import re
import subprocess
import sys
import tempfile

from commands import ROOT, trine_binary
from reference import metric_families

RULES = ROOT / "deploy/prometheus/alerts.yaml"
RULE_TESTS = ROOT / "deploy/prometheus/alerts-test.yaml"
DASHBOARD = ROOT / "deploy/grafana/trine.json"
METRIC = re.compile(r"\b(?:trine|process)_[a-z_]+")


def dashboard_queries() -> list[str]:
    """Queries of all panels and annotations, with values instead of Grafana's variables."""
    dashboard = json.loads(DASHBOARD.read_text())
    found = [target["expr"] for panel in dashboard["panels"] for target in panel.get("targets", [])]
    found += [annotation["expr"] for annotation in dashboard["annotations"]["list"]]
    return [query.replace("$__rate_interval", "5m") for query in found]


def promtool(*arguments) -> bool:
    return subprocess.run(["promtool", *arguments]).returncode == 0


def are_valid(queries: list[str]) -> bool:
    """Whether Prometheus can parse the queries. `promtool` reads them as recording rules."""
    rules = [{"record": f"query:{number}", "expr": query} for number, query in enumerate(queries)]
    with tempfile.NamedTemporaryFile("w", suffix=".json") as file:
        json.dump({"groups": [{"name": "dashboard", "rules": rules}]}, file)
        file.flush()
        return promtool("check", "rules", file.name)


def main() -> int:
    rules, queries = RULES.read_text(), dashboard_queries()
    failures = []
    if not (promtool("check", "rules", RULES) and promtool("test", "rules", RULE_TESTS) and are_valid(queries)):
        failures.append("promtool has found errors")

    families = metric_families()
    names = {name for name, _, _ in families}
    names |= {f"{name}_{part}" for name, kind, _ in families if kind == "histogram" for part in ["bucket", "sum", "count"]}
    expressions = re.findall(r"expr: (.*(?:\n {10}.*)*)", rules)
    used = {name for query in [*expressions, *queries] for name in METRIC.findall(query)}
    failures += [f"/metrics does not contain {name}" for name in sorted(used - names)]
    # The chart scopes the rules to its release by replacing this selector.
    for name in re.findall(METRIC.pattern + r'\b(?!\{job="trine")', " ".join(expressions)):
        failures.append(f'an alert uses {name} without job="trine"')

    for alert in re.findall(r"- alert: (\w+)", rules):
        if f'alertname="{alert}"' not in RULE_TESTS.read_text():
            failures.append(f"no test lets {alert} fire")
    # The tests of the crate `api` check the runbooks of the warnings.
    for runbook, anchor in re.findall(r"runbook_url: ([^{#\n]*\.md)#?(.*)", rules):
        if not (ROOT / runbook).is_file():
            failures.append(f"there is no page {runbook}")
        elif anchor and f"\n## {anchor.replace('-', ' ')}\n" not in (ROOT / runbook).read_text().lower():
            failures.append(f"{runbook} has no section {anchor}")
    for command in re.findall(r"command: trine (.*)", rules):
        if subprocess.run([trine_binary(), *command.split(), "--help"], capture_output=True).returncode != 0:
            failures.append(f"there is no command `trine {command}`")
    print("\n".join(failures) or f"{len(used)} metrics of alerts and dashboard exist")
    return 1 if failures or not used else 0


if __name__ == "__main__":
    sys.exit(main())
