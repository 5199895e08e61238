"""Checks how the chart's resources fit together with further caches. `deploy/check` runs it, and provides Helm and PyYAML."""

import subprocess
import tomllib
import unittest
from pathlib import Path
from typing import Any

import yaml

HERE = Path(__file__).resolve().parent
HELM = ["helm", "template", "trine", str(HERE / "../../deploy/helm/trine"), "--values", str(HERE / "caches.yaml")]
SETS = ["trine", "trine-queue", "trine-pages"]

Manifest = dict[str, Any]


def render(*options: str) -> dict[tuple[str, str], Manifest]:
    """The resources by kind and name."""
    text = subprocess.run([*HELM, *options], stdout=subprocess.PIPE, text=True, check=True).stdout
    documents = [document for document in yaml.safe_load_all(text) if document]
    resources = {(document["kind"], document["metadata"]["name"]): document for document in documents}
    assert len(resources) == len(documents), "two resources have the same name"
    return resources


def matches(selector: Manifest, labels: dict[str, str]) -> bool:
    has_values = all(labels.get(it["key"]) in it["values"] for it in selector.get("matchExpressions", []))
    return has_values and selector["matchLabels"].items() <= labels.items()


class FurtherCaches(unittest.TestCase):
    resources = render()

    def spec(self, kind: str, name: str) -> Manifest:
        return self.resources[kind, name]["spec"]

    def pod(self, name: str) -> Manifest:
        return self.spec("StatefulSet", name)["template"]["spec"]

    def cache_options(self, name: str) -> set[str]:
        return {option for option in self.pod(name)["containers"][0]["args"] if option.startswith(("--cache", "--voter"))}

    def selected(self, selector: Manifest) -> list[str]:
        """The workloads whose pods a selector matches."""
        pods = {name: it["spec"]["template"] for (_, name), it in self.resources.items() if "template" in it.get("spec", {})}
        return sorted(name for name, pod in pods.items() if matches(selector, pod["metadata"]["labels"]))

    def test_further_caches_change_no_other_resource(self) -> None:
        without = render("--set-json", "extraCaches=[]")
        self.assertEqual(without, {key: self.resources[key] for key in without})

    def test_each_selector_matches_only_its_own_set(self) -> None:
        for name in SETS:
            for selector in (
                self.spec("StatefulSet", name)["selector"],
                self.spec("PodDisruptionBudget", name)["selector"],
                self.pod(name)["topologySpreadConstraints"][0]["labelSelector"],
                {"matchLabels": self.spec("Service", name)["selector"]},
                {"matchLabels": self.spec("Service", f"{name}-nodes")["selector"]},
            ):
                self.assertEqual(self.selected(selector), [name])

    def test_peer_port_admits_all_nodes_and_no_job(self) -> None:
        policy = self.spec("NetworkPolicy", "trine")
        self.assertEqual(self.selected(policy["podSelector"]), sorted(SETS))
        self.assertEqual(self.selected(policy["ingress"][0]["from"][0]["podSelector"]), sorted(SETS))

    def test_all_nodes_are_scraped_in_one_job(self) -> None:
        for name in SETS[1:]:
            monitor = self.spec("ServiceMonitor", name)
            self.assertTrue(matches(monitor["selector"], self.resources["Service", f"{name}-nodes"]["metadata"]["labels"]))
            self.assertEqual(monitor["endpoints"][0]["relabelings"][0]["replacement"], "trine-nodes")

    def test_nodes_join_the_voters_and_found_nothing(self) -> None:
        voter = tomllib.loads(self.resources["ConfigMap", "trine-nodes"]["data"]["trine-0.toml"])
        del voter["expect"]
        files = self.resources["ConfigMap", "trine-pages-nodes"]["data"]
        self.assertEqual({name: tomllib.loads(text) for name, text in files.items()}, {f"trine-pages-{n}.toml": voter for n in range(5)})
        secrets = next(volume for volume in self.pod("trine-pages")["volumes"] if volume["name"] == "secrets")
        self.assertEqual(secrets["secret"]["secretName"], "trine")

    def test_each_cache_has_only_its_own_settings(self) -> None:
        queue = "name=queue cluster=single consistency=linearizable max-memory=256MiB default-user=queue"
        pages = "name=pages cluster=auto stores=2 replicas=0 max-memory=1GiB default-user=web"
        for name, options in (("trine-queue", queue), ("trine-pages", pages)):
            self.assertEqual(self.cache_options(name), {"--voter=false", *(f"--cache-{it}" for it in options.split())})
        names = {variable["name"] for variable in self.pod("trine-queue")["containers"][0]["env"]}
        self.assertLessEqual({"TRINE_LOG_LEVEL", "TRINE_CACHE_SCRIPTS"}, names)
        self.assertFalse({"TRINE_CACHE_ANONYMOUS_FROM", "TRINE_IMPORT"} & names)
        self.assertNotIn("affinity", self.pod("trine-queue"))
        self.assertEqual(self.pod("trine-pages")["containers"][0]["resources"], {"limits": {"memory": "4Gi"}})
        for name, size in (("trine-queue", "9Gi"), ("trine-pages", "2Gi")):
            claim = self.spec("StatefulSet", name)["volumeClaimTemplates"][0]["spec"]
            self.assertEqual((claim["storageClassName"], claim["resources"]["requests"]["storage"]), ("fast", size))

    def test_service_offers_only_the_cache(self) -> None:
        service = self.spec("Service", "trine-queue")
        self.assertEqual(service["type"], "ClusterIP")
        self.assertEqual([(port["port"], port["targetPort"]) for port in service["ports"]], [(6379, "redis-primary")])

    def test_scale_in_removes_the_nodes_of_its_set(self) -> None:
        job = self.spec("Job", "trine-pages-scale-in")["template"]["spec"]
        self.assertEqual(job["containers"][0]["args"], ["cluster", "scale-in", "trine-pages", "--to=5"])

    def test_bad_entries_are_refused(self) -> None:
        for value, message in (
            ("name=pages", "already has the name pages"),
            ("name=default", "already has the name default"),
            ("name=pages-nodes", "headless Services"),
            ("name=My_Queue", "pattern"),
            ("maxMemory=null", "maxMemory"),
            ("evictoin=allkeys-lru", "evictoin"),
            ("replicas=0", "queue: the cache's mode `single` needs a replica"),
            ("zones={a,b}", "queue: zones needs an entry for each pod"),
        ):
            done = subprocess.run([*HELM, "--set", f"extraCaches[0].{value}"], capture_output=True, text=True)
            self.assertIn(message, done.stderr)
            self.assertNotEqual(done.returncode, 0)


if __name__ == "__main__":
    unittest.main()
