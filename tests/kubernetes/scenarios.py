"""Operates the Helm chart under load, in the cluster that kubectl points to: `scenarios.py [SCENARIO…]`."""

import asyncio
import contextlib
import json
import os
import re
import secrets
import sys
import time
from asyncio.subprocess import PIPE
from collections import namedtuple
from contextvars import ContextVar
from pathlib import Path

from redis.asyncio import Redis

sys.path.append(str(Path(__file__).resolve().parents[1] / "launcher"))
from load import USER, Load, Problem, StandaloneLoad

NAMESPACE = ContextVar("namespace")
PASSWORD = secrets.token_hex(12)
CLUSTER_SECRET = secrets.token_hex(32)
SINGLE = "cache.enabled=true,cache.mode=single"
CHART = Path(__file__).resolve().parents[2] / "deploy/helm/trine"
PREVIOUS_CHART = os.environ.get("TRINE_PREVIOUS_CHART")
# An installation that its scenarios share, with the class of its clients.
Mode = namedtuple("Mode", "values make_load chart", defaults=[CHART])
MODES = {
    # As in the deployment guide. Its scenarios stop pods gracefully, which may lose no key.
    "single": Mode(SINGLE, StandaloneLoad),
    # The same with the previous release, and with the other templates that the guide enables.
    "previous": Mode(f"{SINGLE},metrics.enabled=true,networkPolicy.enabled=true", StandaloneLoad, PREVIOUS_CHART),
    # With `acks = replica`, no failover may lose an acknowledged key.
    "auto": Mode("cache.enabled=true,cache.acks=replica", Load),
    # Its scenarios replace the cluster, and check the data themselves.
    "disaster": Mode(SINGLE, None),
}
SCENARIO_S_MAX = 600

Scenario = namedtuple("Scenario", "function tolerated mode")
SCENARIOS = {}


class CommandFailed(Exception):
    pass


def scenario(*tolerated, mode="auto"):
    """Registers a scenario, with the problems that clients may see in it. Each begins and ends with three pods."""

    def register(function):
        SCENARIOS[function.__name__] = Scenario(function, tolerated, mode)
        return function

    return register


async def execute(*words, stdin=b""):
    process = await asyncio.create_subprocess_exec(*words, stdin=PIPE, stdout=PIPE, stderr=PIPE)
    output, errors = await process.communicate(stdin)
    if process.returncode != 0:
        raise CommandFailed(f"{words}: {errors.decode()}")
    return output


async def run_binary(command, *more, stdin=b""):
    program, *arguments = command.split()
    return await execute(program, "--namespace", NAMESPACE.get(), *arguments, *more, stdin=stdin)


async def run(command, *more, stdin=""):
    return (await run_binary(command, *more, stdin=stdin.encode())).decode()


async def field(resource, path):
    return await run(f"kubectl get {resource} --output jsonpath={{{path}}}")


@contextlib.asynccontextmanager
async def namespace(name):
    """Runs commands in a new namespace, which has the cluster's Secret."""
    outer = NAMESPACE.set(name)
    await run(f"kubectl create namespace {name}")
    try:
        await run(f"kubectl label namespace {name} pod-security.kubernetes.io/enforce=restricted")
        keys = [f"--from-literal=cluster-secret={CLUSTER_SECRET}", f"--from-literal=admin-password={PASSWORD}"]
        await run("kubectl create secret generic trine", *keys)
        yield
    except BaseException:
        await show_pods()
        raise
    finally:
        await run(f"kubectl delete namespace {name} --timeout={SCENARIO_S_MAX}s")
        NAMESPACE.reset(outer)


async def trine(number, command):
    """Runs the command line in a pod, as the manual describes it."""
    await run(f"kubectl exec trine-{number} -- trine login --password-file /run/secrets/trine/admin-password")
    return json.loads(await run(f"kubectl exec trine-{number} -- trine {command} --output json"))


async def pods():
    return json.loads(await run("kubectl get pods --selector app.kubernetes.io/name=trine --output json"))["items"]


def container(pod):
    return pod["status"].get("containerStatuses", [{}])[0]


async def container_ids():
    return [container(pod)["containerID"] for pod in await pods()]


async def wait_ready(count):
    def is_ready(pod):
        return container(pod).get("ready") and "deletionTimestamp" not in pod["metadata"]

    while [is_ready(pod) for pod in await pods()] != [True] * count:
        await asyncio.sleep(2)


async def cluster_id(count):
    """Checks that the pods form one cluster in which all vote under their own names, and returns its id."""
    views = [await trine(number, "cluster members") for number in range(count)]
    for view in views:
        members = sorted((member["node"], member["role"]) for member in view["members"])
        assert members == [(f"trine-{number}", "voter") for number in range(count)], members
        assert view["id"] == views[0]["id"], "there are two clusters"
    return views[0]["id"]


async def upgrade(values, chart=CHART):
    await run(f"helm upgrade trine --reuse-values --set {values}", chart)


async def resize(count, chart=CHART):
    before = await container_ids()
    await upgrade(f"replicas={count}", chart)
    await wait_ready(count)
    assert all(old == new for old, new in zip(before, await container_ids())), "a running pod has restarted"
    assert all(container(pod)["restartCount"] == 0 for pod in await pods()), "a new pod has crashed"
    await cluster_id(count)
    print(f"  {count} pods")


async def lose_volume(number):
    await run(f"kubectl delete pvc data-trine-{number} --wait=false")
    await run(f"kubectl delete pod trine-{number}")


async def check_release(chart):
    """Checks that every pod runs the image of this chart, and reports its version."""
    metadata = dict(re.findall(r"^(\w+): (.+)", Path(chart, "Chart.yaml").read_text(), re.MULTILINE))
    images = [pod["spec"]["containers"][0]["image"] for pod in await pods()]
    assert images == [f"trine:{metadata['appVersion']}"] * 3, images
    for number in range(3):
        members = (await trine(number, "cluster members"))["members"]
        [version] = [member["version"] for member in members if member["self"]]
        assert version == metadata["version"], f"trine-{number} runs {version}"
    print(f"  all pods run {metadata['version']}, at {time.strftime('%T')}")


@scenario(mode="previous")
async def upgrade_and_roll_back():
    """Follows the manual. The second upgrade lacks the defaults of new values, and still has those of removed ones."""
    cluster = await cluster_id(3)
    await check_release(PREVIOUS_CHART)
    for chart, command in [
        (CHART, ["helm upgrade trine --reset-then-reuse-values --wait", CHART]),
        (PREVIOUS_CHART, ["helm rollback trine --wait"]),
        (CHART, ["helm upgrade trine --reuse-values --wait", CHART]),
    ]:
        await run(*command)
        await check_release(chart)
        assert await cluster_id(3) == cluster, "the pods have formed a new cluster"


@scenario()
async def rollout():
    before = await container_ids()
    await run("kubectl rollout restart statefulset/trine")
    await run("kubectl rollout status statefulset/trine")
    assert set(before).isdisjoint(await container_ids())


@scenario()
async def delete_pod():
    await run("kubectl delete pod trine-1")


@scenario()
async def delete_volume():
    """Pod 0 has founded the cluster alone, and must not do so again."""
    await lose_volume(0)


# A removed node stops at once, and the Service notices that a moment later.
@scenario(Problem.REFUSED)
async def scale():
    for count in (5, 3, 5):
        await resize(count)
    await run("helm rollback trine")


@scenario()
async def unsafe_scale_in():
    """One node cannot acknowledge writes with `acks = replica`."""
    try:
        await upgrade("replicas=1")
    except CommandFailed as failure:
        assert "pre-upgrade" in str(failure), failure
    else:
        raise AssertionError("the upgrade has succeeded")
    assert "too few" in await run("kubectl logs job/trine-scale-in")
    assert (await trine(0, "cache shards"))["draining"] == []


@scenario(Problem.REFUSED)
async def removed_node_stays_out():
    """Neither an upgrade that adds no pod nor a new pod brings a removed node back."""
    await resize(4)
    await trine(0, "cluster remove trine-3")
    await upgrade("replicas=4")
    await run("kubectl delete pod trine-3")
    while not any(container(pod).get("restartCount") for pod in await pods()):
        await asyncio.sleep(2)
    await cluster_id(3)
    await resize(3)


@scenario(Problem.REFUSED, Problem.INCOMPLETE, Problem.PAUSE)
async def delete_all_pods():
    await run("kubectl delete pod trine-0 trine-1 trine-2")


async def redis(*command):
    host = await field("service/trine", ".spec.clusterIP")
    async with Redis(host=host, username=USER, password=PASSWORD, decode_responses=True) as client:
        return await client.execute_command(*command)


async def write_marks(value):
    await trine(0, f"config put mark --content {value}")
    await redis("SET", "mark", value)


async def read_marks():
    """The values of the config and of the key."""
    return (await trine(0, "config get mark"))["content"], await redis("GET", "mark")


async def create_claim(name):
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "2Gi"}}}
    claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name}, "spec": spec}
    await run("kubectl create --filename -", stdin=json.dumps(claim))


async def volume_path(number):
    claim = f"pvc/data-trine-{number}"
    await run(f"kubectl wait {claim} --for jsonpath={{.status.phase}}=Bound")
    return await field("pv/" + await field(claim, ".spec.volumeName"), ".spec.local.path")


async def copy_volume(container_id, source, target):
    """Freezes the node meanwhile, because a snapshot is atomic."""
    task = container_id.removeprefix("containerd://")
    await execute("ctr", "--namespace=k8s.io", "task", "pause", task)
    await execute("cp", "--archive", "--no-target-directory", source, target)
    await execute("ctr", "--namespace=k8s.io", "task", "resume", task)


@scenario(mode="single")
async def drill():
    """Copies of the volumes start in another namespace: first with copies of the manifests, then as the manual says."""
    await write_marks("original")
    cluster = await cluster_id(3)
    containers = await container_ids()
    sources = [await volume_path(number) for number in range(3)]
    manifests = await run("helm get manifest trine")
    async with namespace("trine-drill"):
        for number in range(3):
            await create_claim(f"data-trine-{number}")
            await copy_volume(containers[number], sources[number], await volume_path(number))
        await run("kubectl create --filename -", stdin=manifests)
        for number in range(3):
            await run(f"kubectl wait pod/trine-{number} --for create")
            await leave_phases(f"trine-{number}", "Pending")
            while "different cluster labels" not in await run(f"kubectl logs trine-{number}"):
                await asyncio.sleep(2)
        print("  all three copies were refused")
        await run("kubectl delete --cascade=foreground --filename -", stdin=manifests)
        await run(f"helm install trine --set {SINGLE}", CHART)
        await wait_ready(3)
        assert await cluster_id(3) == cluster
        assert await read_marks() == ("original", "original")
        await write_marks("copy")
        assert await read_marks() == ("copy", "copy")
        print("  the copy has the data, and accepts writes")
    assert await read_marks() == ("original", "original")
    assert await container_ids() == containers, "a node of the original has stopped"


async def leave_phases(pod, *phases):
    while (phase := await field(f"pod/{pod}", ".status.phase")) in phases:
        await asyncio.sleep(1)
    return phase


async def repair(command, *values, stdin=None):
    """Runs the chart's repair pod, as the manual describes it."""
    settings = ",".join([SINGLE, f"repair.command={command}", *values])
    manifests = await run("helm template trine --show-only templates/repair.yaml --set", settings, CHART)
    await run("kubectl create --filename -", stdin=manifests)
    if stdin:
        await run("kubectl wait pod/trine-repair --for condition=Ready --timeout=5m")
        await run_binary("kubectl attach --stdin trine-repair", stdin=stdin)
    assert await leave_phases("trine-repair", "Pending", "Running") == "Succeeded"
    await run("kubectl delete pod trine-repair")


@contextlib.asynccontextmanager
async def replacing_cluster():
    before = await cluster_id(3)
    await run("kubectl scale statefulset/trine --replicas=0")
    await wait_ready(0)
    yield
    await run("kubectl scale statefulset/trine --replicas=3")
    await wait_ready(3)
    assert await cluster_id(3) != before


async def run_backup_job():
    """Returns the path of the file on the claim `trine-backup`."""
    await trine(0, "whoami")
    token = await run("kubectl exec trine-0 -- trine token create backup --role backup")
    await trine(0, "permission grant backup backup rw")
    await run(f"kubectl create secret generic trine-backup --from-literal=token={token}")
    await create_claim("trine-backup")
    await upgrade("backup.enabled=true")
    await run("kubectl create job first-backup --from=cronjob/trine-backup")
    await run("kubectl wait job/first-backup --for condition=Complete --timeout=2m")
    return re.search(r"written to ([^ ]+):", await run("kubectl logs job/first-backup"))[1]


@scenario(mode="disaster")
async def restore():
    """The state comes from the CronJob's volume, and the keys from a file outside of Kubernetes."""
    await write_marks("saved")
    path = await run_backup_job()
    download = await run_binary("kubectl exec trine-0 -- trine backup create -")
    await write_marks("unsaved")
    async with replacing_cluster():
        for number in range(3):
            volume = await field(f"pvc/data-trine-{number}", ".spec.volumeName")
            await run(f"kubectl patch pv {volume} --patch", '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}')
        await run("kubectl delete pvc --selector app.kubernetes.io/name=trine,app.kubernetes.io/instance=trine")
        secret = "--cluster-secret-file /run/secrets/trine/cluster-secret"
        await repair(f"backup restore {path} {secret}", "repair.claimName=trine-backup")
    assert await read_marks() == ("saved", None)
    await repair("backup restore-keys -", stdin=download)
    assert await read_marks() == ("saved", "saved")


@scenario(mode="disaster")
async def recover():
    await write_marks("survivor")
    async with replacing_cluster():
        await repair("cluster recover --dry-run", "repair.node=1")
        await repair("cluster recover --yes", "repair.node=1")
        await run("kubectl delete pvc data-trine-0 data-trine-2")
    config, _ = await read_marks()
    assert config == "survivor"
    await write_marks("recovered")


async def install(mode):
    await run(f"helm install trine --set {MODES[mode].values},replicas=1", MODES[mode].chart)
    await wait_ready(1)
    await resize(3, MODES[mode].chart)
    return await field("service/trine", ".spec.clusterIP")


async def play(name, load, cluster):
    """Returns whether the clients have seen only tolerated problems."""
    function, tolerated, _ = SCENARIOS[name]
    await function()
    await wait_ready(3)
    problems = await load.verify()
    for problem, details in problems.items():
        verdict = "tolerated" if problem in tolerated else "FAILED"
        print(f"  {verdict}: {problem.value}, {len(details)} times, from {details[0]} to {details[-1]}")
    assert await cluster_id(3) == cluster, "the pods have formed a new cluster"
    return set(problems) <= set(tolerated)


async def show_pods():
    print(await run("kubectl get pods --output wide"))
    logs = "kubectl logs --selector app.kubernetes.io/instance=trine --all-containers --prefix --tail 40 --ignore-errors"
    print(await run(logs))


async def play_all(mode, names):
    async with asyncio.timeout(SCENARIO_S_MAX):
        load = MODES[mode].make_load([await install(mode)], PASSWORD)
        await load.start()
        cluster = await cluster_id(3)
    failed = 0
    async with contextlib.aclosing(load):
        for name in names:
            print(f"--- {name}, at {time.strftime('%T')}")
            if not await asyncio.wait_for(play(name, load, cluster), SCENARIO_S_MAX):
                failed += 1
                await show_pods()
    assert load.pushes > 0, "the subscriber has received no list"
    print(f"{mode}: {len(names) - failed} passed, {failed} failed")
    return failed


async def play_without_load(mode, names):
    await asyncio.wait_for(install(mode), SCENARIO_S_MAX)
    for name in names:
        print(f"--- {name}, at {time.strftime('%T')}")
        await asyncio.wait_for(SCENARIOS[name].function(), SCENARIO_S_MAX)
        print(f"  passed, at {time.strftime('%T')}")


async def play_in_namespace(mode, names):
    async with namespace("trine-test"):
        if MODES[mode].make_load:
            return await play_all(mode, names)
        await play_without_load(mode, names)
        return 0


def main(names):
    failed = 0
    for mode in MODES:
        if chosen := [name for name in names if SCENARIOS[name].mode == mode]:
            failed += asyncio.run(play_in_namespace(mode, chosen))
    return failed


if __name__ == "__main__":
    if not set(sys.argv[1:]) <= set(SCENARIOS):
        sys.exit(f"the scenarios are: {' '.join(SCENARIOS)}")
    sys.exit(main(sys.argv[1:] or list(SCENARIOS)))
