"""The official command line of Nacos, `@nacos-group/cli`, against a running server.

The contract (environment, steps, output) is in ../README.md.
"""

import json
import os
import pathlib
import re
import subprocess
import sys
import zipfile

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent))
import apps
from apps import Unmet, until, want

PROGRAM = HERE / "node_modules/.bin/nacos-cli"
HOME = apps.SCRATCH / f"home-{apps.RUN}"
GROUP, SKILL = f"group-{apps.RUN}", f"skill-{apps.RUN}"
CONTENT = 'greeting: "你好" & more\nlimit: 100%\n'
SCRIPT = "#!/bin/sh\necho hello\n"


def execute(*arguments: str, profile: str, text: str = "") -> subprocess.CompletedProcess:
    """Runs a command. Credentials must come from the profile: with `--username`, the program ignores the profile and
    connects to a public server."""
    command = [PROGRAM, *arguments, *(["--profile", profile] if profile else [])]
    variables = {"PATH": os.environ["PATH"], "HOME": str(HOME)}
    return subprocess.run(command, input=text, capture_output=True, encoding="utf-8", cwd=HOME, env=variables, timeout=60)


def cli(*arguments: str, profile: str = "first", text: str = "") -> str:
    """Output of a command that must succeed."""
    result = execute(*arguments, profile=profile, text=text)
    if result.returncode != 0:
        raise Unmet(f"{arguments[0]} ended with {result.returncode}: {result.stderr}")
    return result.stdout


def want_error(parts: list[str], *arguments: str, profile: str = "first", text: str = "") -> None:
    """The command fails with exactly one error, which contains all these parts."""
    result = execute(*arguments, profile=profile, text=text)
    errors = [line for line in result.stderr.splitlines() if line.startswith("Error:")]
    if result.returncode == 0 or len(errors) != 1 or not all(part in errors[0] for part in parts):
        raise Unmet(f"{arguments[0]} ended with {result.returncode} and {result.stderr!r}, wanted one error with {parts}")


def set_profile(name: str, address: str, *settings: str) -> None:
    login = ["auth-type=nacos", f"username={apps.USER}", f"password={apps.PASSWORD}"] if apps.USER else ["auth-type=none"]
    cli("profile", "set", name, f"server={address}", *login, *settings, profile="")


def want_config(data_id: str, content: str, profile: str = "second") -> None:
    until(lambda: want(cli("config-get", data_id, GROUP, profile=profile).split("═\n")[-1], content + "\n"))


def listed(*filters: str, profile: str = "second") -> list[str]:
    return re.findall(r"^\d+ +(\S+)", cli("config-list", "--group", GROUP, *filters, profile=profile), re.MULTILINE)


def skill_files(description: str, name: str = SKILL) -> dict[str, str]:
    return {"SKILL.md": f"---\nname: {name}\ndescription: {description}\n---\nGreets.\n", "scripts/greet": SCRIPT}


def write_skill(directory: pathlib.Path, files: dict[str, str]) -> str:
    for name, content in files.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(content)
    return str(directory)


def files_in(directory: pathlib.Path) -> dict[str, str]:
    return {str(path.relative_to(directory)): path.read_text() for path in directory.glob("**/*") if path.is_file()}


def profile() -> None:
    HOME.mkdir(parents=True)
    set_profile("first", apps.ADDRESS)
    set_profile("second", apps.CHECK_ADDRESS)
    cli("profile", "switch", "second", profile="")
    want(cli("profile", "get", "server", profile="").strip(), apps.CHECK_ADDRESS)
    want(listed(profile=""), [])


def login() -> None:
    if not apps.USER:
        raise apps.NotOffered("authentication is off")
    set_profile("wrong", apps.ADDRESS, "password=wrong")
    want_error(["login failed"], "config-set", "refused", GROUP, profile="wrong", text="a")
    set_profile("anonymous", apps.ADDRESS, "auth-type=none")
    want_error(["403"], "config-set", "refused", GROUP, profile="anonymous", text="a")
    set_profile("token", apps.ADDRESS, "auth-type=token", f"token={apps.token()['accessToken']}")
    want(listed(profile="token"), [])


def config() -> None:
    cli("config-set", "app.yaml", GROUP, text="first")
    want_config("app.yaml", "first")
    (HOME / "app.yaml").write_text(CONTENT, encoding="utf-8")
    cli("config-set", "app.yaml", GROUP, "--file", "app.yaml")
    want_config("app.yaml", CONTENT)
    want_error(["20004"], "config-get", "absent", GROUP)


def config_list() -> None:
    for data_id in ("db-1", "db-2"):
        apps.publish(data_id, GROUP, "a")
    want(sorted(listed()), ["app.yaml", "db-1", "db-2"])
    want(sorted(listed("--data-id", "db-*")), ["db-1", "db-2"])
    want(listed("--size", "2") + listed("--size", "2", "--page", "2"), listed())


def namespace() -> None:
    name = f"space-{apps.RUN}"
    form = {"namespaceId": name, "namespaceName": name, **apps.token()}
    apps.http(f"http://{apps.ADDRESS}/nacos/v3/admin/core/namespace", form)
    set_profile("space", apps.ADDRESS, f"namespace={name}")
    cli("config-set", "app.yaml", GROUP, profile="space", text="other")
    want(listed(profile="space"), ["app.yaml"])
    want_config("app.yaml", "other", profile="space")
    want_config("app.yaml", CONTENT)


def terminal() -> None:
    output = cli("interactive", text=f"config-get app.yaml {GROUP}\nquit\n")
    if CONTENT not in output:
        raise Unmet(f"the content is not in {output!r}")


def skill_upload() -> None:
    cli("skill-upload", write_skill(HOME / "source" / SKILL, skill_files("first")))
    with zipfile.ZipFile(HOME / "skill.zip", "w") as archive:
        for name, content in skill_files("second").items():
            archive.writestr(f"other-folder/{name}", content)
    cli("skill-upload", "skill.zip")
    for name in (f"all-{SKILL}-a", f"all-{SKILL}-b"):
        write_skill(HOME / "all" / name, skill_files("one of two", name))
    cli("skill-upload", "--all", "all")


def skill_list() -> None:
    page = json.loads(cli("skill-list", "--name", f"all-{SKILL}", "--output", "json", profile="second"))
    want([item["name"] for item in page["pageItems"]], [f"all-{SKILL}-a", f"all-{SKILL}-b"])
    skill = json.loads(cli("skill-describe", SKILL, "--output", "json", profile="second"))
    want((skill["description"], skill["labels"]), ("second", {"latest": "0.0.2"}))
    want((skill["enable"], skill.get("onlineCnt")), (True, 2))
    want(sorted((each["version"], each["status"]) for each in skill["versions"]), [("0.0.1", "online"), ("0.0.2", "online")])


def skill_get() -> None:
    for number, (options, description) in enumerate([([], "second"), (["--version", "0.0.1"], "first"), (["--label", "latest"], "second")]):
        cli("skill-get", SKILL, "--output", f"out-{number}", *options, profile="second")
        want(files_in(HOME / f"out-{number}" / SKILL), skill_files(description))
    want_error(["not found"], "skill-get", "absent")


def skill_sync() -> None:
    linked = HOME / ".skills" / SKILL
    linked.parent.mkdir(exist_ok=True)
    cli("skill-sync", "add", SKILL, "--non-interactive", profile="second")
    want(files_in(linked), skill_files("second"))
    cli("skill-sync", "start", "--non-interactive", "--no-auto-upload", "--interval", "5s", profile="second")
    try:
        cli("skill-upload", write_skill(HOME / "source" / SKILL, skill_files("third")))
        until(lambda: want(files_in(linked), skill_files("third")))
    finally:
        cli("skill-sync", "stop", profile="second")


def refused() -> None:
    source, version = str(HOME / "source" / SKILL), ["--version", "0.0.1"]
    skills = {"review": [], "release": version, "online": [], "offline": [], "scope": ["--scope", "PUBLIC"], "tags": ["--tags", "a"]}
    for verb, options in skills.items():
        want_error(["501", "online at once"], f"skill-{verb}", SKILL, *options)
    want_error(["501", "online at once"], "skill-publish", source)
    specs = {"list": [], "get": ["a"], "describe": ["a"], "review": ["a"], "release": ["a", *version], "upload": [source], "publish": [source]}
    for verb, options in specs.items():
        want_error(["501", "no prompts, other agent APIs, agent specs"], f"agentspec-{verb}", *options)


STEPS = [profile, login, config, config_list, namespace, terminal, skill_upload, skill_list, skill_get, skill_sync, refused]
sys.exit(apps.run(STEPS, []))
