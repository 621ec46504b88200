"""The story of `test_upgrade`, from release 0.4.0. It has its own file because each file gets one namespace."""

import pytest
from test_upgrade import Release, cluster, operator, pytestmark, test_an_upgrade_waits_for_approval_and_keeps_all_chat_data  # noqa: F401


@pytest.fixture(scope="module")
def previous() -> Release:
    return Release("0.4.0", level=6, has_new_fields=False)
