"""Uses `trine dev` and the client commands on any system, with the official Nacos SDK and redis-py. See README.md."""

import asyncio
import json
import os
import shlex
import socket
import subprocess
import sys
import tempfile
import tomllib
import unittest
import urllib.request
from pathlib import Path

import redis
from v2 import nacos

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "launcher"))
import launcher

EMULATOR = shlex.split(os.environ.get("TRINE_EMULATOR", ""))
TRINE = [*EMULATOR, launcher.trine_binary()]
IS_WINDOWS = TRINE[-1].endswith(".exe")
WAIT_SECONDS_MAX = 120
GROUP = "DEFAULT_GROUP"
# A cluster that is still forming or failing over answers with these.
CLUSTER_ERRORS = (redis.RedisError, redis.exceptions.RedisClusterException)


class Commands(unittest.TestCase):
    """Gives the tests of a class a folder, which is also their home directory."""

    @classmethod
    def setUpClass(cls):
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True)))
        inherited = {name: value for name, value in os.environ.items() if not name.startswith(("TRINE_", "XDG_"))}
        cls.environment = {**inherited, "HOME": str(cls.folder), "USERPROFILE": str(cls.folder)}

    @classmethod
    def start_dev(cls, *options):
        cls.dev = launcher.Process(cls.folder, [*EMULATOR, *launcher.trine_command("dev", *options)])
        cls.dev.spawn()
        cls.addClassCleanup(cls.stop_dev)
        message = cls.dev.await_ready()
        cls.nodes = message["nodes"]
        cls.redis_address = message["redis"]
        cls.environment["TRINE_SERVER"] = cls.nodes[0]["api"]

    @classmethod
    def stop_dev(cls):
        cls.dev.kill(launcher.INTERRUPT)
        assert cls.dev.process.returncode == 0, f"no graceful shutdown:\n{cls.dev.log()}"

    def trine(self, line, *more, code=0):
        """Runs a command, checks its exit code, and returns both of its outputs."""
        result = subprocess.run(
            [*TRINE, *line.split(), *more],
            cwd=self.folder,
            env=self.environment,
            input="",
            capture_output=True,
            encoding="utf-8",
            timeout=WAIT_SECONDS_MAX,
        )
        self.assertEqual(result.returncode, code, f"trine {line}: {result.stderr}")
        return result.stdout + result.stderr

    def assert_private_or_noted(self, file, output):
        self.assertEqual("inherits the permissions of its folder" in output, IS_WINDOWS, output)
        if not IS_WINDOWS:
            self.assertEqual((self.folder / file).stat().st_mode & 0o777, 0o600)

    def cache(self, client=redis.Redis):
        url = f"redis://{self.redis_address}"
        return self.enterContext(client.from_url(url, socket_timeout=WAIT_SECONDS_MAX))


class DefaultCluster(Commands):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.start_dev()

    def sdk_settings(self, node):
        folder = tempfile.mkdtemp(dir=self.folder)
        builder = nacos.ClientConfigBuilder().server_address(self.nodes[node]["api"])
        return builder.log_dir(folder).cache_dir(folder).build()

    def test_instance_is_pushed_to_a_subscriber_on_another_node(self):
        async def exchange():
            provider = await nacos.NacosNamingService.create_naming_service(self.sdk_settings(0))
            consumer = await nacos.NacosNamingService.create_naming_service(self.sdk_settings(2))
            pushes = asyncio.Queue()
            await consumer.subscribe(nacos.SubscribeServiceParam(service_name="orders", subscribe_callback=pushes.put))
            await provider.register_instance(nacos.RegisterInstanceParam(service_name="orders", ip="10.0.0.1", port=80))
            while not (instances := await pushes.get()):
                pass
            self.assertEqual([instance.ip for instance in instances], ["10.0.0.1"])
            self.assertIn("10.0.0.1:80", await asyncio.to_thread(self.trine, "instance list orders"))
            await provider.shutdown()
            await consumer.shutdown()

        asyncio.run(asyncio.wait_for(exchange(), WAIT_SECONDS_MAX))

    def test_config_is_pushed_to_a_listener_on_another_node(self):
        async def exchange():
            client = await nacos.NacosConfigService.create_config_service(self.sdk_settings(1))
            pushes = asyncio.Queue()
            await client.add_listener("app", GROUP, lambda _namespace, _group, _id, content: pushes.put(content))
            await client.publish_config(nacos.ConfigParam(data_id="app", group=GROUP, content="first"))
            self.assertEqual(await pushes.get(), "first")
            content = "greeting=你好\r\n"
            (self.folder / "app").write_bytes(content.encode())
            await asyncio.to_thread(self.trine, "config put app app")
            self.assertEqual(await pushes.get(), content)
            await client.shutdown()

        asyncio.run(asyncio.wait_for(exchange(), WAIT_SECONDS_MAX))
        self.assertIn("你好", self.trine("config get app"))

    def test_cache_returns_a_value_larger_than_socket_buffers(self):
        cache = self.cache()
        value = os.urandom(8 << 20)
        cache.set("large", value)
        self.assertTrue(cache.getdel("large") == value)

    def test_cache_expires_keys(self):
        cache = self.cache()
        cache.set("brief", 1, px=50)
        self.dev.wait_for("the expiry", lambda: not cache.exists("brief"))

    def test_script_errors_unwind_the_interpreter(self):
        cache = self.cache()
        for script in ("error('no')", "return redis.call('INCRBY', 'count', 'x')"):
            with self.assertRaises(redis.ResponseError):
                cache.eval(script, 0)
        recursion = "local function f() string.gsub('a', 'a', f) end return tostring(pcall(f))"
        self.assertEqual(cache.eval(recursion, 0), b"false")
        self.assertEqual(cache.eval("return redis.call('INCRBY', KEYS[1], 2)", 1, "count"), 2)

    def test_scripts_convert_large_numbers_as_on_linux(self):
        script = "return {string.format('%d', 2^40), tostring(1e15), tonumber('10000000000', 16)}"
        self.assertEqual(self.cache().eval(script, 0), [b"1099511627776", b"1e+15", 2**40])

    def test_console_is_served(self):
        with urllib.request.urlopen(f"http://{self.nodes[0]['api']}/", timeout=WAIT_SECONDS_MAX) as page:
            self.assertIn(b"<title>", page.read())

    def test_backup_replaces_its_file(self):
        (self.folder / "backup").write_text("old")
        self.assert_private_or_noted("backup", self.trine("backup create backup"))
        self.trine("backup verify backup")

    def test_lock_run_returns_the_exit_code_and_releases_the_lock(self):
        shell = "cmd /c" if IS_WINDOWS else "sh -c"
        for code in (42, 0):
            self.trine(f"lock run job -- {shell}", f"exit {code}", code=code)

    def test_lock_run_stops_its_command_when_the_lock_is_lost(self):
        # The shell runs for as long as its input stays open.
        command = [*TRINE, "lock", "run", "lost", "--ttl=15s", "--", "cmd" if IS_WINDOWS else "sh"]
        pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
        with subprocess.Popen(command, cwd=self.folder, env=self.environment, **pipes) as job:
            self.dev.wait_for("the lock", lambda: job.poll() is not None or "lost" in self.trine("lock list"))
            if job.returncode is not None:
                self.fail(job.stderr.read())
            self.trine("lock release lost --force")
            self.assertEqual(job.wait(WAIT_SECONDS_MAX), 5)


class ShardedCache(Commands):
    def test_replicas_take_over_the_keys_of_a_killed_node(self):
        self.start_dev("--demo", "--cache-cluster=auto")
        keys = [f"key{number}" for number in range(20)]

        def is_replicated():
            cluster = self.cache(redis.RedisCluster)
            for key in keys:
                primary = cluster.get_node_from_key(key).redis_connection
                if primary.pipeline(transaction=False).set(key, key).wait(1, 1000).execute()[1] < 1:
                    return False
            return True

        def read_all():
            return self.cache(redis.RedisCluster).mget_nonatomic(keys)

        self.dev.wait_for("replicas", is_replicated, CLUSTER_ERRORS)
        self.trine("lab kill n2")
        self.assertEqual(self.dev.wait_for("the failover", read_all, CLUSTER_ERRORS), [key.encode() for key in keys])
        self.trine("lab start n2")
        self.dev.await_ready()


class Login(Commands):
    def test_login_is_stored_for_later_commands(self):
        self.start_dev("--nodes=1", "--auth=on", "--admin-password-file=password")
        self.assert_private_or_noted(".config/trine/token", self.trine("login nacos --password-file password"))
        self.assertIn("nacos", self.trine("whoami"))
        self.trine("logout")


class WithoutCluster(Commands):
    def test_init_writes_paths_for_linux_nodes(self):
        self.assert_private_or_noted("cluster/ca.key", self.trine("init --dir cluster --tls n1 n2 n3"))
        settings = tomllib.loads((self.folder / "cluster/n1/trine.toml").read_text())
        self.assertIn("/etc/trine/cluster-secret", json.dumps(settings))

    def test_busy_port_is_not_shared(self):
        with socket.create_server(("127.0.0.1", 0)) as other:
            command = launcher.trine_command("dev", "--nodes=1", f"--listen-api=127.0.0.1:{other.getsockname()[1]}")
            self.assertIn("is another server running?", self.trine(*command[1:], code=1))

    @unittest.skipUnless(IS_WINDOWS, "other systems have data directories")
    def test_windows_rejects_data_directories(self):
        for command, code in {"server": 2, "dev": 2, "backup restore file": 4, "user reset": 4}.items():
            self.assertIn("cannot keep a data directory", self.trine(f"{command} --data data", code=code))
            self.assertFalse((self.folder / "data").exists())


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
