"""Checks every call, list and config that a client observes. The evidence goes to the scenario's log."""

import collections
import dataclasses
import datetime
import math
import threading
import time

# Trine's hold time of 180 s, less a margin: for HTTP instances, it starts at the last heartbeat before the fault.
COMPLETE_LISTS_S = 170
# The time that an SDK gets to register again after it has closed its own connection. The Java SDK tries every 3 s, and its first try can time out.
REREGISTER_S = 10


def log(text: str) -> None:
    print(f"{datetime.datetime.now(datetime.UTC):%T.%f} {text}\n", end="", flush=True)


@dataclasses.dataclass
class Result:
    calls: int = 0
    calls_to_dead: int = 0
    # Failed calls, and how often a list lost live instances, by channel.
    failures: dict = dataclasses.field(default_factory=lambda: {"call": 0, "push": 0, "http": 0, "dns": 0})
    sdk_failures: int = 0
    returns: int = 0
    rollbacks: int = 0
    # In a control: the table cells that say how long the killed providers stayed listed.
    listed_for: list = dataclasses.field(default_factory=list)
    errors: list = dataclasses.field(default_factory=list)

    def passed(self) -> bool:
        return self.calls > 0 and not any([*self.failures.values(), self.returns, self.rollbacks, self.errors])


class Judge:
    """Tracks views. A view is (observer, channel, service), where the observer is an application or a node."""

    def __init__(self):
        self.result = Result()
        self.lock = threading.Lock()
        self.live = collections.defaultdict(set)
        self.deregistered = collections.defaultdict(set)
        self.dead = set()
        self.lists = {}
        self.hidden = collections.defaultdict(set)
        self.changed_at = {}
        self.samples = collections.Counter()
        self.versions = collections.Counter()
        # Each entry has the Unix time, the channel, and the live instances that were missed.
        self.failures = []
        # Nothing counts while the applications start.
        self.counting = False
        self.hold_ends_at = math.inf
        # If providers lose their own connections, Trine promises only that no service becomes empty.
        self.allows_partial_lists = False
        # Nodes whose lists may be wrong until the final comparison.
        self.excused = set()

    def begin_fault(self) -> None:
        log("the fault begins")
        self.counting = True
        self.hold_ends_at = time.monotonic() + COMPLETE_LISTS_S

    def end_fault(self) -> None:
        log("the fault ends")
        self.hold_ends_at = math.inf

    def expect_registration(self, service: str, ip: str) -> None:
        with self.lock:
            self.live[service].add(ip)

    def expect_deregistration(self, service: str, ip: str) -> None:
        log(f"{ip} deregisters from {service}")
        with self.lock:
            self.live[service].remove(ip)
            self.deregistered[service].add(ip)

    def on_call(self, observer: str, service: str, ip: str, outcome: str) -> None:
        with self.lock:
            self.samples[observer, "call", service] += 1
            if not self.counting:
                return
            if ip in self.dead or self.live[service] <= self.dead:
                self.result.calls_to_dead += outcome != "ok"
                return
            self.result.calls += 1
            if outcome != "ok":
                self.failures.append((time.time(), "call", set(self.live[service])))
                log(f"FAILED CALL of {observer} to {service} at {ip}: {outcome}")

    def on_list(self, observer: str, channel: str, service: str, ips: set[str]) -> None:
        view = (observer, channel, service)
        with self.lock:
            self.samples[view] += 1
            previous = self.lists.get(view, set())
            if ips == previous:
                return
            self.changed_at[view] = time.monotonic()
            self.lists[view] = ips
            if self.counting:
                self.check_change(view, added=ips - previous, removed=previous - ips)

    def check_change(self, view: tuple, added: set[str], removed: set[str]) -> None:
        observer, channel, service = view
        log(f"{view} added {sorted(added)}, removed {sorted(removed)}")
        lost = (removed & self.live[service]) - self.dead
        returned = added & self.deregistered[service]
        if time.monotonic() > self.hold_ends_at and not self.dead:
            # A node may now hide instances, and list them again as a fallback. It cannot know which ones have left.
            self.hidden[view] |= removed
            returned -= self.hidden[view]
            if self.lists[view]:
                lost = set()
        if observer in self.excused or (self.allows_partial_lists and self.lists[view]):
            lost = set()
        if lost:
            self.failures.append((time.time(), channel, lost))
            log(f"LOST a live instance: {view}")
        if returned:
            self.result.returns += 1
            log(f"RETURNED after its deregistration: {view}")

    def on_config(self, observer: str, content: str) -> None:
        # A config that is reported as deleted has gone back, too.
        version = int(content) if content.isdigit() else 0
        with self.lock:
            if version < self.versions[observer]:
                self.result.rollbacks += 1
                log(f"ROLLBACK of the config at {observer} from {self.versions[observer]} to {version}")
            self.versions[observer] = version

    def attribute_failures(self, disconnects: list[tuple[str, float]]) -> None:
        """A failure counts against Trine, unless the provider's SDK had just closed a working connection."""
        with self.lock:
            self.counting = False
            for failed_at, channel, missed in self.failures:
                disconnected = {ip for ip, closed_at in disconnects if 0 <= failed_at - closed_at <= REREGISTER_S}
                if missed <= disconnected:
                    self.result.sdk_failures += 1
                else:
                    self.result.failures[channel] += 1
