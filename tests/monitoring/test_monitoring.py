"""What other programs read of ours: Prometheus the alerts, Grafana the dashboard, Argo CD the health of a resource.

`make monitoring` runs it with promtool, prometheus and lua5.4 from Debian. The queries see three real nodes of the demo, and what a
real operator once served (testdata/operator.txt). No Grafana and no Argo CD is asked.
"""

import functools
import http.server
import json
import os
import re
import shutil
import socket
import subprocess
import threading
import time
import urllib.parse
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from condition_table import cases, unobserved

HERE = Path(__file__).parent
ROOT = HERE.parents[1]
FILES = ROOT / "charts/xmpp-operator/files"
DASHBOARD = json.loads((FILES / "dashboard.json").read_text())
#: What stands for the variables of the dashboard while "All" is chosen.
ALL = {"$__rate_interval": "10s", "$namespace": ".*", "$cluster": ".*", "$operator": ".*"}
#: Series that a cluster has only after a fault, or after days: their queries must be right, but may find nothing.
RARE = {"xmpp_rejects_total", "xmpp_capacity_days_left"}
#: The demo has no user directory, no ACME and no certificate of a domain. Tests in tests/system read these metrics from real nodes.
UNUSED = {"xmpp_directory_failing", "xmpp_acme_failing", "xmpp_acme_certificate_expiry_seconds", "xmpp_domain_certificate_expiry_seconds"}
UNUSED |= {"xmpp_acme_certificate_lifetime_seconds", "xmpp_domain_certificate_lifetime_seconds"}
#: Nor has it backups.
UNUSED |= {"xmpp_backup_deadline_timestamp_seconds", "xmpp_backup_failing"}
#: Nor webhooks and approval hooks.
UNUSED |= {"xmpp_webhook_oldest_event_age_seconds", "xmpp_approval_checks_total", "xmpp_approval_seconds_bucket"}
#: Nor app servers for push.
UNUSED |= {"xmpp_push_failing"}
#: The recording of the operator lacks these. Its own tests check them.
UNUSED |= {"xmpp_operator_condition", "xmpp_operator_certificate_warning_timestamp_seconds", "xmpp_operator_watch_errors_total"}
#: Jitsi is set up in the demo, and none of its programs runs.
FIRING = {"XmppJicofoMissing"}
#: Ceiling of the start of demo and Prometheus, seconds.
START = 120


def tool(name: str) -> str:
    path = shutil.which(name)
    assert path, f"{name} is missing: apt-get install prometheus lua5.4"
    return path


def rules() -> list[tuple[str, str]]:
    """Name and expression of each alert. Each has them on lines of their own."""
    text = (FILES / "alerts.yaml").read_text()
    return re.findall(r"- alert: (\w+)\n +expr: (.+)\n", text)


def queries() -> list:
    asked = [(panel["title"], target) for panel in DASHBOARD["panels"] for target in panel.get("targets", [])]
    return [pytest.param(target["expr"], id=f"{title}, {target['legendFormat']}") for title, target in asked]


def test_each_alert_fires_when_it_should() -> None:
    checked = subprocess.run([tool("promtool"), "test", "rules", HERE / "alerts.yaml"], capture_output=True, text=True)
    assert checked.returncode == 0, checked.stdout + checked.stderr


@pytest.mark.parametrize("alert", [name for name, _ in rules()])
def test_each_alert_has_a_test_and_a_runbook(alert: str) -> None:
    fires = re.compile(rf"alertname: {alert}\n +exp_alerts:")
    assert fires.search((HERE / "alerts.yaml").read_text())
    assert f"\n### {alert}\n" in (ROOT / "docs/how-to/monitoring.md").read_text()
    assert f"runbook_url: how-to/monitoring.md#{alert.lower()}\n" in (FILES / "alerts.yaml").read_text()


def free_port() -> int:
    with socket.socket() as found:
        found.bind(("127.0.0.1", 0))
        return found.getsockname()[1]


def wait_for(condition: Callable[[], object], process: subprocess.Popen) -> object:
    """The first true value of `condition()`, which may raise until then."""
    end = time.monotonic() + START
    while True:
        assert process.poll() is None, f"{process.args[0]} ended"
        try:
            if value := condition():
                return value
        except (OSError, ValueError):
            pass
        assert time.monotonic() < end, f"{process.args[0]} did not come up"
        time.sleep(0.2)


def set_up_jitsi(demo: Path) -> bool:
    """Whether the cluster has taken the settings. The command itself fails, since the demo has no port for Jitsi's proxy."""
    node = json.loads((demo / "demo.json").read_text())["nodes"][0]
    command = [Path(os.environ["XMPP_BIN"]) / "xmpp", "--socket", node["socket"], "-o", "json", "jitsi", "setup", "--env", "-"]
    done = subprocess.run(command, input="JICOFO_AUTH_PASSWORD=one\nJVB_AUTH_PASSWORD=two\n", capture_output=True, text=True)
    return json.loads(done.stdout)["applied"]


def enable_federation(demo: Path) -> None:
    """With an empty allow list, so that the cluster contacts nobody."""
    node = json.loads((demo / "demo.json").read_text())["nodes"][0]
    command = [Path(os.environ["XMPP_BIN"]) / "xmpp", "--socket", node["socket"], "federation", "enable", "--mode", "list"]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.fixture(scope="module")
def ask(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[[str], list[dict]]]:
    """Asks a Prometheus that scrapes a demo cluster; the answer is the list of series."""
    folder = tmp_path_factory.mktemp("monitoring")
    demo = [Path(os.environ["XMPP_BIN"]) / "xmpp-demo", "--for", "30m", "--rate", "50", "--chat", "--port-offset", "9000"]
    started = [subprocess.Popen([*demo, "--dir", folder / "demo"], stdout=subprocess.DEVNULL)]
    recorded = functools.partial(Recorded, directory=HERE / "testdata")
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), recorded)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    try:
        nodes = wait_for(lambda: re.findall(r'"metrics": "(.+)"', (folder / "demo/demo.json").read_text()), started[0])
        wait_for(lambda: set_up_jitsi(folder / "demo"), started[0])
        enable_federation(folder / "demo")
        member = {"namespace": "calls", "xmpp_cluster": "xmpp"}
        jobs = [
            {"job_name": "members", "static_configs": [{"targets": nodes, "labels": member}]},
            {
                "job_name": "operator",
                "metrics_path": "/operator.txt",
                "static_configs": [{"targets": [f"127.0.0.1:{server.server_port}"], "labels": {"namespace": "operator"}}],
            },
        ]
        # JSON is YAML.
        config = {"global": {"scrape_interval": "1s"}, "rule_files": [str(FILES / "alerts.yaml")], "scrape_configs": jobs}
        (folder / "prometheus.yml").write_text(json.dumps(config))
        address = f"127.0.0.1:{free_port()}"
        command = [tool("prometheus"), f"--config.file={folder}/prometheus.yml", f"--storage.tsdb.path={folder}/data"]
        with (folder / "prometheus.log").open("w") as log:
            started.append(subprocess.Popen([*command, f"--web.listen-address={address}"], stderr=log))

        def query(expression: str) -> list[dict]:
            asked = urllib.parse.urlencode({"query": expression})
            with urllib.request.urlopen(f"http://{address}/api/v1/query?{asked}", timeout=10) as answer:
                return json.load(answer)["data"]["result"]

        # A rate needs several scrapes of each.
        wait_for(lambda: len(query("count_over_time(up[1m]) > 5 and up == 1")) == len(nodes) + 1, started[-1])
        yield query
    finally:
        for process in reversed(started):
            process.terminate()
            process.wait()
        server.shutdown()


class Recorded(http.server.SimpleHTTPRequestHandler):
    """Serves what an operator said, as the operator does."""

    extensions_map = {".txt": "application/openmetrics-text; version=1.0.0; charset=utf-8"}

    def log_message(self, *_: object) -> None:
        pass


@pytest.mark.parametrize("expression", queries())
def test_each_query_of_the_dashboard_finds_something(ask: Callable[[str], list[dict]], expression: str) -> None:
    for variable, value in ALL.items():
        expression = expression.replace(variable, value)
    assert ask(expression) or any(name in expression for name in RARE)


@pytest.mark.parametrize(("alert", "expression"), rules())
def test_each_alert_asks_for_metrics_that_there_are_and_is_silent(ask: Callable[[str], list[dict]], alert: str, expression: str) -> None:
    for name in set(re.findall(r"xmpp_[a-z_]+(?=[ )\[{]|$)", expression)) - {"xmpp_cluster", *UNUSED}:
        assert ask(name), name
    assert bool(ask(expression)) == (alert in FIRING)


def lua(value: object) -> str:
    """A value of JSON as Lua writes it."""
    match value:
        case dict():
            return "{" + ", ".join(f"[{lua(key)}] = {lua(entry)}" for key, entry in value.items()) + "}"
        case list():
            return "{" + ", ".join(map(lua, value)) + "}"
        case None:
            return "nil"
        case str():
            # Lua knows no \u: the bytes go in as they are.
            return '"' + value.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n") + '"'
        case _:
            return json.dumps(value)


def recorded() -> list:
    """Resources as a real operator left them, by the health that Argo CD should show."""
    paths = sorted((HERE / "testdata").glob("*.json"))
    return [pytest.param(json.loads(path.read_text()), path.stem.split("-")[0], id=path.stem) for path in paths]


@pytest.mark.parametrize(("resource", "health"), recorded())
def test_argo_cd_shows_the_health_of_a_resource(resource: dict, health: str) -> None:
    script = (ROOT / "deploy/argocd" / ("bridge-health.lua" if resource.get("kind") == "XmppBridge" else "health.lua")).read_text()
    program = f"obj = {lua(resource)}\nlocal said = (function()\n{script}\nend)()\nprint(said.status)\nprint(said.message)\n"
    done = subprocess.run([tool("lua5.4"), "-"], input=program, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    status, message = done.stdout.splitlines()
    assert status.lower() == health
    assert message != "nil"


@pytest.mark.parametrize(
    ("observed", "status", "reason", "health"),
    [
        (None, "Unknown", "NotServed", "Progressing"),
        (1, "True", "Accepted", "Progressing"),
        (2, "True", "Accepted", "Healthy"),
        (2, "False", "NameTaken", "Degraded"),
        (2, "Unknown", "ClusterPaused", "Suspended"),
    ],
)
def test_argo_cd_shows_the_health_of_a_bridge(observed: int | None, status: str, reason: str, health: str) -> None:
    conditions = [{"type": "Ready", "status": status, "reason": reason, "message": "why"}, {"type": "Connected", "status": "False"}]
    seen = {"observedGeneration": observed} if observed else {}
    resource = {"metadata": {"generation": 2}, "status": {"conditions": conditions} | seen}

    script = (ROOT / "deploy/argocd/bridge-health.lua").read_text()
    program = f"obj = {lua(resource)}\nprint((function()\n{script}\nend)().status)\n"
    assert subprocess.check_output([tool("lua5.4"), "-"], input=program, text=True).strip() == health


@pytest.mark.parametrize(("resource", "health"), [pytest.param(it.resource, it.state.argo, id=it.name) for it in cases()])
def test_argo_cd_judges_each_condition(resource: dict, health: str) -> None:
    test_argo_cd_shows_the_health_of_a_resource(resource, health.lower())


def test_argo_cd_waits_for_the_operator() -> None:
    for resource in unobserved():
        test_argo_cd_shows_the_health_of_a_resource(resource, "progressing")
        test_argo_cd_shows_the_health_of_a_resource(resource | {"status": None}, "progressing")


def test_each_condition_causes_its_alert_and_no_other(tmp_path: Path) -> None:
    series, firing = [], []
    for case in cases():
        for it in case.resource["status"]["conditions"]:
            labels = {"kind": case.resource["kind"], "xmpp_namespace": "calls", "name": case.name}
            labels |= {key: it[key] for key in ("type", "status", "reason")}
            labels["effect"] = case.effect if it["type"] == case.type else "none"
            text = ",".join(f'{key}="{value}"' for key, value in labels.items())
            series.append({"series": f"xmpp_operator_condition{{{text}}}", "values": "1x15"})

        alert = "XmppResourceNeedsAttention" if case.effect == "warning" else case.state.alert
        if alert != "-":
            firing.append({"labels": f'{{alertname="{alert}",name="{case.name}"}}', "value": 1})

    check = {"expr": 'count by (alertname, name) (ALERTS{alertstate="firing"})', "eval_time": "70m", "exp_samples": firing}
    test = {"interval": "5m", "input_series": series, "promql_expr_test": [check]}
    path = tmp_path / "test.yaml"
    path.write_text(json.dumps({"rule_files": [str(FILES / "alerts.yaml")], "evaluation_interval": "5m", "tests": [test]}))

    checked = subprocess.run([tool("promtool"), "test", "rules", path], capture_output=True, text=True)
    assert checked.returncode == 0, checked.stdout + checked.stderr
