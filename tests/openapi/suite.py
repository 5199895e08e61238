"""A client that `openapi-python-client` generates from the document of a real server."""

import importlib
import io
import json
import pkgutil
import re
import subprocess
import sys
import tempfile
import unittest
import urllib.request
from pathlib import Path
from types import ModuleType
from typing import Any

from launcher import PASSWORD, Process, trine_command

PACKAGE = "trine_client"
# These two routes also offer `application/octet-stream`, which the generator uses instead.
EXPECTED_WARNINGS = ["Unsupported content type application/zip", "Unsupported content type text/plain"]
CONTENT = "greeting: 你好\n"


def generated(name: str) -> ModuleType:
    return importlib.import_module(f"{PACKAGE}.{name}")


def generate(document: bytes, directory: Path) -> str:
    """Writes the package into a directory, and returns the generator's messages."""
    (directory / "openapi.json").write_bytes(document)
    # The hooks only format the code.
    (directory / "settings.json").write_text(json.dumps({"post_hooks": []}))
    options = ["--path=openapi.json", "--config=settings.json", "--meta=none", f"--output-path={PACKAGE}"]
    command = [sys.executable, "-m", "openapi_python_client", "generate", *options]
    result = subprocess.run(command, cwd=directory, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if result.returncode != 0:
        raise RuntimeError(result.stdout)
    return result.stdout


class GeneratedClient(unittest.TestCase):
    document: dict[str, Any]
    messages: str
    client: Any

    @classmethod
    def setUpClass(cls) -> None:
        directory = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        server = Process(directory / "server", trine_command("server", "--memory"))
        cls.addClassCleanup(server.kill)
        server.spawn()
        url = f"http://{server.await_ready()['nodes'][0]['api']}"
        with urllib.request.urlopen(f"{url}/v1/openapi.json") as response:
            document = response.read()
        cls.document = json.loads(document)
        cls.messages = generate(document, directory)
        sys.path.insert(0, str(directory))

        credentials = generated("models").PostLoginBody(username="nacos", password=PASSWORD)
        with generated("client").Client(url) as anonymous:
            login = generated("api.login.post_login").sync(client=anonymous, body=credentials)
        cls.client = cls.enterClassContext(generated("client").AuthenticatedClient(url, token=login.token))

    def call(self, operation: str, *arguments: Any, **options: Any) -> Any:
        response = generated(f"api.{operation}").sync_detailed(*arguments, client=self.client, **options)
        self.assertEqual(response.status_code, 200, response.content)
        return response.parsed

    def publish(self, data_id: str, **options: Any) -> None:
        body = generated("types").File(io.BytesIO(CONTENT.encode()))
        self.call("configs.put_config", data_id, body=body, **options)

    def test_nothing_is_left_out(self) -> None:
        warnings = re.findall(r"^(?:Unsupported|Unable|Cannot|Invalid).*", self.messages, re.MULTILINE)
        self.assertEqual(sorted(warnings), EXPECTED_WARNINGS, self.messages)
        self.assertEqual(self.messages.count("WARNING"), len(EXPECTED_WARNINGS), self.messages)
        modules = pkgutil.walk_packages(generated("api").__path__, f"{PACKAGE}.api.")
        functions = [importlib.import_module(module.name).sync_detailed for module in modules if not module.ispkg]
        self.assertEqual(len(functions), sum(map(len, self.document["paths"].values())))

    def test_config_is_published_and_read(self) -> None:
        self.publish("app.yaml", group="shop", type_="yaml")
        config = self.call("configs.get_config", "app.yaml", group="shop")
        self.assertEqual((config.content, config.type_), (CONTENT, "yaml"))
        explanation = self.call("configs.get_config_explain", "app.yaml", group="shop")
        self.assertEqual(explanation.cause.values.md5, config.md5)

    def test_error_has_a_code(self) -> None:
        problem = generated("api.configs.get_config").sync("missing", client=self.client)
        self.assertEqual(problem.code, "not-found")

    def test_archive_is_exported_and_imported(self) -> None:
        self.publish("archived", group="archive")
        archive = self.call("config_archive.get_config_archive", group="archive")
        self.call("configs.delete_config", "archived", group="archive")
        self.assertEqual(self.call("config_archive.post_config_archive", body=archive).published, 1)
        self.assertEqual(self.call("configs.get_config", "archived", group="archive").content, CONTENT)


if __name__ == "__main__":
    unittest.main()
