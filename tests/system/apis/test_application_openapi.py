"""Third-party tools on the OpenAPI file for applications: a generated client, and generated requests."""

from pathlib import Path

import pytest

from admin_api import call
from application_api import OPENAPI, SCOPES, BackEnd, python_with_judges
from foreign import run
from harness import DOMAIN, Cluster

pytestmark = [pytest.mark.slow, pytest.mark.ceiling(900)]

CLUSTER_SIZE = 1
FOLDER = Path(__file__).parents[1] / "interop/bots/openapi"


@pytest.fixture(scope="module")
def python() -> Path:
    return python_with_judges()


@pytest.fixture(scope="module")
def shop(shared_cluster: Cluster) -> BackEnd:
    """Federation stays off, so that no generated address is contacted."""
    node = shared_cluster.nodes[0]
    call(node, "set_chat")
    call(node, "serve_rooms")
    return BackEnd.add(node, "shop", scopes=SCOPES, events=["message.created"])


@pytest.mark.judge("openapi-python-client")
def test_a_generated_client_needs_no_correction(python: Path, shop: BackEnd, tmp_path: Path) -> None:
    (tmp_path / "config.yaml").write_text("post_hooks: []")
    options = "--meta", "none", "--config", "config.yaml", "--output-path", "generated", "--fail-on-warning"
    run(python, "-m", "openapi_python_client", "generate", "--path", OPENAPI, *options, cwd=tmp_path)

    printed = run(python, FOLDER / "shop.py", shop.url, shop.token, shop.node.ca, env={"PYTHONPATH": str(tmp_path)})
    assert printed.split() == [f"ann@{DOMAIN}", "unknown_user", "shipped", "message.created"]


@pytest.mark.judge("schemathesis")
def test_generated_requests_get_the_published_answers(python: Path, shop: BackEnd, tmp_path: Path) -> None:
    # With an event to read, no generated request waits for one.
    shop.ask("send_message", to="shop", text="Hello")

    target = "--url", shop.url, "--tls-verify", shop.node.ca, "--header", f"Authorization: Bearer {shop.token}"
    # The schemas have the types of the fields, but not rules such as that of an address.
    checks = "--checks", "all", "--exclude-checks", "positive_data_acceptance"
    effort = "--phases", "coverage,fuzzing", "--max-examples", "25", "--generation-deterministic", "--request-timeout", "90"
    print(run(python, "-m", "schemathesis.cli", "run", OPENAPI, *target, *checks, *effort, cwd=tmp_path, env={"NO_PROXY": "*"}))
