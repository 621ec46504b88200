"""What must not lose a message: the loss of all pods at once, and an operator that is not there."""

import pytest
from clusters import Cluster
from traffic import traffic

from bed import eventually, ready

#: Messages a second while something is done to the cluster.
RATE = 200
#: A change of members, seconds.
CHANGE = 120


@pytest.fixture(scope="module")
def cluster(bed, served, examples):
    """The example for bridges that are machines outside."""
    cluster = Cluster(bed, served)
    bed.create(served, "-f", examples / "exposed.yaml")
    cluster.becomes_whole(3)
    return cluster


@pytest.fixture(autouse=True)
def whole(cluster):
    """Each story begins with all members, also after one that failed half-way."""
    cluster.becomes_whole(3)


def all_ready(cluster, uids):
    """Whether each member has another pod than it had, and that one is ready."""
    pods = [cluster.pod(name) for name in uids]
    return all(pod["metadata"]["uid"] != uids[pod["metadata"]["name"]] and ready(pod) for pod in pods)


def test_all_pods_deleted_at_once_lose_no_message_and_no_member(cluster, ends):
    before, uids = cluster.identities(), cluster.uids()
    with traffic(*ends, RATE) as flow:
        cluster.delete_pod(*uids)
        eventually(lambda: all_ready(cluster, uids) and cluster.whole(3), "all are back", within=CHANGE)
        flow.flows()
        eventually(cluster.tells_what_members_say, "the status says what the members say", within=CHANGE)
    assert cluster.identities() == before
    assert cluster.group() == set(before.values()), "there is no ghost"


def test_all_programs_killed_at_once_lose_no_message_and_no_member(bed, cluster, ends):
    before = cluster.identities()

    def containers():
        """Node and container of each member."""
        pods = [cluster.pod(name) for name in before]
        return {
            (pod["spec"]["nodeName"], status["containerID"].partition("://")[2])
            for pod in pods
            for status in pod["status"]["containerStatuses"]
            if status["ready"]
        }

    killed = containers()
    assert len(killed) == 3
    with traffic(*ends, RATE) as flow:
        bed.kill_containers(killed)
        eventually(
            lambda: len(containers() - killed) == 3 and cluster.whole(3), "all were started again", within=CHANGE
        )
        flow.flows()
    assert cluster.identities() == before
    assert cluster.group() == set(before.values()), "there is no ghost"


def test_without_the_operator_the_data_path_goes_on_and_pods_come_back(operator, cluster, ends):
    before = cluster.identities()
    with traffic(*ends, RATE) as flow:
        operator.remove()
        flow.flows()
        for role in ("Follower", "Leader"):
            victim = next(name for name, member in cluster.members().items() if member["role"] == role)
            uids = {victim: cluster.uids()[victim]}
            cluster.delete_pod(victim)
            eventually(lambda uids=uids: all_ready(cluster, uids), f"{victim} is back", within=CHANGE)
        flow.flows()
        uids = cluster.uids()
        # With a new generation, the status that the last operator left no longer counts.
        cluster.change(drainSeconds=2)
        operator.install()
        cluster.becomes_whole(3)
        assert cluster.uids() == uids, "nothing was restarted"
    assert cluster.identities() == before


def test_an_operator_killed_while_members_come_and_go_is_followed_by_one_that_goes_on(operator, cluster, ends):
    before = cluster.identities()
    with traffic(*ends, RATE):
        for replicas, step in ((5, "Join"), (3, "RemoveMember")):
            changed = cluster.change(replicas=replicas, drainSeconds=2)
            cluster.takes_step(step, since=changed)
            operator.kill()
            cluster.becomes_whole(replicas)
            assert len(cluster.members()) == replicas
    assert cluster.identities() == before
    assert cluster.group() == set(before.values()), "there is no ghost"
