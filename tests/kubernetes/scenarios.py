"""Operates the Helm chart under load, in the cluster that kubectl points to: `scenarios.py [SCENARIO…]`."""

import asyncio
import contextlib
import json
import secrets
import sys
import time
from asyncio.subprocess import PIPE
from collections import namedtuple
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "launcher"))
from load import Load, Problem, StandaloneLoad

NAMESPACE = "trine-test"
CHART = Path(__file__).resolve().parents[2] / "deploy/helm/trine"
# The chart's values and the clients for each mode of the cache.
MODES = {
    # As in the deployment guide. Its scenarios stop pods gracefully, which may lose no key.
    "single": ("cache.enabled=true,cache.mode=single", StandaloneLoad),
    # With `acks = replica`, no failover may lose an acknowledged key.
    "auto": ("cache.enabled=true,cache.acks=replica", Load),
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


async def run(command, *more):
    program, *arguments = command.split()
    process = await asyncio.create_subprocess_exec(
        program, "--namespace", NAMESPACE, *arguments, *more, stdout=PIPE, stderr=PIPE
    )
    output, errors = await process.communicate()
    if process.returncode != 0:
        raise CommandFailed(f"{command}: {errors.decode()}")
    return output.decode()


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


async def upgrade(values):
    await run(f"helm upgrade trine --reuse-values --set {values}", CHART)


async def resize(count):
    before = await container_ids()
    await upgrade(f"replicas={count}")
    await wait_ready(count)
    assert all(old == new for old, new in zip(before, await container_ids())), "a running pod has restarted"
    assert all(container(pod)["restartCount"] == 0 for pod in await pods()), "a new pod has crashed"
    await cluster_id(count)
    print(f"  {count} pods")


async def lose_volume(number):
    await run(f"kubectl delete pvc data-trine-{number} --wait=false")
    await run(f"kubectl delete pod trine-{number}")


@contextlib.asynccontextmanager
async def replacing_all_pods():
    before = await container_ids()
    yield
    await run("kubectl rollout status statefulset/trine")
    assert set(before).isdisjoint(await container_ids())


@scenario(mode="single")
async def rolling_upgrade():
    """A new setting replaces the pods just as a new image does."""
    async with replacing_all_pods():
        await upgrade("env.TRINE_LOG_LEVEL=info")


@scenario()
async def rollout():
    async with replacing_all_pods():
        await run("kubectl rollout restart statefulset/trine")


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


async def install(values, password):
    await run(f"kubectl label namespace {NAMESPACE} pod-security.kubernetes.io/enforce=restricted")
    keys = [f"--from-literal=cluster-secret={secrets.token_hex(32)}", f"--from-literal=admin-password={password}"]
    await run("kubectl create secret generic trine", *keys)
    await run(f"helm install trine --set {values},replicas=1", CHART)
    await wait_ready(1)
    await resize(3)
    return await run("kubectl get service trine --output jsonpath={.spec.clusterIP}")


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
    values, make_load = MODES[mode]
    password = secrets.token_hex(12)
    async with asyncio.timeout(SCENARIO_S_MAX):
        load = make_load([await install(values, password)], password)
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


async def play_in_namespace(mode, names):
    await run(f"kubectl create namespace {NAMESPACE}")
    try:
        return await play_all(mode, names)
    except Exception:
        await show_pods()
        raise
    finally:
        await run(f"kubectl delete namespace {NAMESPACE} --timeout={SCENARIO_S_MAX}s")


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
