"""Plants marked texts and files in every way, erases some in every way, and searches everywhere for them.

`XMPP_SEEDS=0..100` plays those seeds, and `XMPP_ERASURE_STORE=postgresql` chooses that store. Each fourth seed has three members,
of which one may be absent. The others have one member, which may be restored from a backup. Each third seed begins with the last
release, and upgrades half way. A file must last exactly as long as its messages, and each announced amount must be that of the effect.
"""

import os
import random
from contextlib import ExitStack
from pathlib import Path

import pytest

from conftest import binaries
from erasing import Company
from harness import TOLERANT, Cluster
from installation import last_release
from postgres import postgres
from seeds import seeded
from test_postgresql import arrive, move

pytestmark = pytest.mark.harms

LENGTH = 36
WAYS_IN = {"say": 3, "share": 3, "share_with_caption": 2, "share_in_two": 2, "forward": 4, "correct": 2, "post": 2, "publish": 1}
WAYS_OUT = {
    "retract": 3, "retract_item": 1, "moderate": 1, "delete": 2, "clear": 2, "limit_room": 1, "limit_all": 1, "remove_old": 1, "remove": 2,
    "destroy_own_room": 1,
}
MEANWHILE = {"rename": 1, "sleep_or_wake": 3, "import_again": 2, "lose_member_or_restore": 1}
USUAL_SEEDS = [0, 1, 2]


def steps(seed: int) -> list[str]:
    weights = WAYS_IN | WAYS_OUT | MEANWHILE
    chosen = random.Random(seed).choices(list(weights), list(weights.values()), k=LENGTH)
    return chosen[: LENGTH // 2] + ["upgrade"] * (seed % 3 == 2) + chosen[LENGTH // 2 :]


def test_the_usual_seeds_take_every_step() -> None:
    assert {it for seed in USUAL_SEEDS for it in steps(seed)} == {*WAYS_IN, *WAYS_OUT, *MEANWHILE, "upgrade"}


@pytest.mark.ceiling(300)
@seeded(USUAL_SEEDS)
async def test_what_was_erased_is_nowhere_and_all_else_is_still_there(seed: int, tmp_path: Path) -> None:
    has_database = os.environ.get("XMPP_ERASURE_STORE") == "postgresql"
    size = 3 if seed % 4 == 0 or has_database else 1
    is_former = "upgrade" in steps(seed)
    with ExitStack() as stack:
        cluster = stack.enter_context(Cluster.temporary(last_release() if is_former else binaries(), size=size, settings=[TOLERANT])).form()
        node = cluster.nodes[0]
        node.printed("room serve")
        node.printed("chat enable --with pubsub --upload-url", "https://{}:{}".format(*node.websocket))
        if has_database:
            server = stack.enter_context(postgres(cluster.port + 10))
            server.create("chat")
            move(cluster, server)
            arrive(cluster, "postgresql")

        company = Company(cluster, random.Random(seed), tmp_path, is_former=is_former)
        await company.begin()
        for step in steps(seed):
            print(step)
            await getattr(company, step)()
            if step in WAYS_OUT or step in ("import_again", "upgrade"):
                await company.settle()
        await company.search_everywhere()
