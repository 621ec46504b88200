"""The command line where nobody thinks of it: streams that take nothing, an interrupt at a question. No node runs."""

import json
import os
import pty
import select
import signal
import socket
import subprocess
import termios

import pytest

from conftest import binaries
from harness import CEILING, wait_until


@pytest.fixture
def node(tmp_path):
    """A directory with a domain and a bridge."""
    environment = {**os.environ, "XMPP_NODE": str(tmp_path / "node")}
    for line in ("domain example.test --name xmpp1", "callbridge add cb1"):
        subprocess.run([binaries() / "xmpp", *line.split()], env=environment, check=True, capture_output=True)
    return environment


def xmpp(node, line, **streams):
    return subprocess.run([binaries() / "xmpp", *line.split()], env=node, timeout=CEILING, text=True, **streams)


def test_an_answer_that_cannot_be_written_is_no_success(node):
    with open("/dev/full", "w") as full:
        done = xmpp(node, "callbridge list --reveal", stdout=full, stderr=subprocess.PIPE)
    assert done.returncode == 1 and "cannot be written" in done.stderr and "Fix: " in done.stderr, done


def test_whoever_reads_no_more_has_read_enough(node):
    read, write = os.pipe()
    os.close(read)
    done = xmpp(node, "callbridge list", stdout=write, stderr=subprocess.PIPE)
    os.close(write)
    assert (done.returncode, done.stderr) == (0, "")


def test_what_is_said_beside_the_answer_need_not_arrive(node, tmp_path):
    pasted = tmp_path / "pasted"
    pasted.write_text("Callbridge : cb1\nDomain : a.test\nSecret : s3cr3t\n")
    with open("/dev/full", "w") as full:
        done = xmpp(node, f"import {pasted}", stdout=subprocess.PIPE, stderr=full)
    assert done.returncode == 0 and "kind: XmppCluster" in done.stdout, done


def asked(node, line, stderr=None):
    """A process that asks at a terminal, which shows nothing that is typed any more; the terminal's other end, too."""
    controller, terminal = pty.openpty()
    process = subprocess.Popen(
        [binaries() / "xmpp", *line.split()],
        env=node,
        stdin=terminal,
        stdout=terminal,
        stderr=stderr or terminal,
        preexec_fn=lambda: (os.setsid(), os.close(os.open(os.ttyname(0), os.O_RDWR))),
    )
    return process, controller, terminal


def echoes(terminal):
    return bool(termios.tcgetattr(terminal)[3] & termios.ECHO)


def test_an_interrupt_at_a_question_leaves_a_terminal_that_shows_what_is_typed(node):
    process, controller, terminal = asked(node, "callbridge add-secret cb2")
    shown = b""
    while b"Enter callbridge secret" not in shown:
        assert select.select([controller], [], [], CEILING)[0], shown
        shown += os.read(controller, 1024)
    assert not echoes(terminal)
    os.write(controller, b"s3cr\x03")
    code = process.wait(timeout=CEILING)
    assert code in (130, -signal.SIGINT) and echoes(terminal), code
    assert "cb2" not in xmpp(node, "callbridge list", stdout=subprocess.PIPE).stdout
    os.close(controller)
    os.close(terminal)


@pytest.mark.parametrize(
    "pasted, said",
    [("one\ntwo\n", "2 lines"), ("one\ntwo", "2 lines"), ("one\u200btwo\n", "U+200B"), ("\u200eone\n", "U+200E")],
)
def test_a_pasted_secret_is_not_changed(node, pasted, said):
    process, controller, terminal = asked(node, "callbridge add-secret cb2", stderr=subprocess.PIPE)
    wait_until(lambda: not echoes(terminal), "it asks")
    os.write(controller, pasted.encode())
    _, errors = process.communicate(timeout=CEILING)
    assert process.returncode == 2 and said in errors.decode(), errors
    os.close(controller)
    os.close(terminal)


def test_a_question_that_nobody_sees_can_still_be_answered(node):
    with open("/dev/full", "w") as full:
        process, controller, terminal = asked(node, "callbridge add-secret cb2", stderr=full)
    wait_until(lambda: not echoes(terminal), "it asks")
    os.write(controller, b"s3cr3t\n")
    assert process.wait(timeout=CEILING) == 0
    os.close(controller)
    os.close(terminal)


@pytest.mark.parametrize(
    "line, said",
    [
        ("xmpp callbridge lst -o json", "a similar subcommand exists: 'list'"),
        ("xmpp -o yaml callbridge add", "<NAME>"),
        ("xmpp callbridge list --revael -o json", "a similar argument exists: '--reveal'"),
        ("xmpp --output=json cluster", "a command is missing"),
        ("pki inspct xmpp.crt -o json", "'inspect'"),
        ("kubectl-xmpp stauts -o json", "similar subcommands exist: 'abuse', 'status'"),
    ],
)
def test_a_program_that_mistypes_gets_an_error_like_any_other(node, line, said):
    program, *words = line.split()
    done = subprocess.run([binaries() / program, *words], env=node, timeout=CEILING, text=True, capture_output=True)
    assert (done.returncode, done.stdout) == (2, ""), done
    if "yaml" in line:
        assert done.stderr.startswith("code: invalid\nmessage: ") and "\nfix: " in done.stderr, done
    else:
        error = json.loads(done.stderr)
        assert said in error["message"] and error["fix"], error


def test_kubectl_xmpp_says_what_it_waits_for(tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        config = {
            "apiVersion": "v1",
            "kind": "Config",
            "current-context": "c",
            "contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}],
            "clusters": [{"name": "c", "cluster": {"server": "http://127.0.0.1:%d" % silent.getsockname()[1]}}],
            "users": [{"name": "u", "user": {}}],
        }
        file = tmp_path / "kubeconfig"
        file.write_text(json.dumps(config))
        controller, terminal = pty.openpty()
        process = subprocess.Popen([binaries() / "kubectl-xmpp", "status", "--kubeconfig", file], stderr=terminal)
        os.close(terminal)
        try:
            assert select.select([controller], [], [], CEILING)[0], "it says nothing"
            assert os.read(controller, 1024).startswith(b"waiting for the API server")
        finally:
            process.kill()
            process.wait()
            os.close(controller)
