#!/usr/bin/env python3
"""Prints what a released operator writes for the specs of an earlier file in this folder. It needs PyYAML.

Usage: record.py PROGRAM VERSION EARLIER.yaml

The operator talks to a mock API server, because a real one would add its defaults to the objects.
"""

import json
import subprocess
import sys
import tempfile
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import yaml

Object = dict[str, Any]

SECRETS = {"jitsi-jitsi-meet-jicofo-secret": "JICOFO_AUTH_PASSWORD", "jitsi-jitsi-meet-jvb-secret": "JVB_AUTH_PASSWORD"}


class Api(ThreadingHTTPServer):
    """The objects of all namespaces, by resource and name."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.objects: dict[tuple[str, str], Object] = {}

    def put(self, resource: str, name: str, change: Object) -> Object:
        metadata = {"name": name, "namespace": "calls", "uid": f"uid-of-{name}", "generation": 1, "resourceVersion": "1"}
        self.objects[resource, name] = merged(self.objects.get((resource, name), {"metadata": metadata}), change)
        return self.objects[resource, name]

    def written(self, resource: str, name: str) -> Object:
        deadline = time.monotonic() + 60
        while (resource, name) not in self.objects:
            assert time.monotonic() < deadline, f"the operator does not write {resource}/{name}"
            time.sleep(0.1)
        return self.objects[resource, name]


class Handler(BaseHTTPRequestHandler):
    server: Api

    def target(self) -> list[str]:
        """The resource, and the name or an empty text."""
        path = self.path.partition("?")[0].partition("/namespaces/")[2]
        return f"{path}//".split("/")[1:3]

    def do_GET(self) -> None:
        resource, name = self.target()
        if self.path == "/version":
            self.answer(200, {"major": "1", "minor": "33", "gitVersion": "v1.33.0"})
        elif self.path == "/apis":
            self.answer(200, {"groups": []})
        elif "watch=true" in self.path:
            # A watch reports nothing, and ends with its connection.
            self.rfile.read()
        elif resource and not name:
            items = [it for key, it in self.server.objects.copy().items() if key[0] == resource]
            selected = [it for it in items if "labelSelector" not in self.path or "labels" in it["metadata"]]
            self.answer(200, {"metadata": {"resourceVersion": "1"}, "items": selected})
        elif found := self.server.objects.get((resource, name)):
            self.answer(200, found)
        else:
            self.answer(404, {"kind": "Status", "status": "Failure", "reason": "NotFound", "message": "not found", "code": 404})

    def do_POST(self) -> None:
        resource, name = self.target()
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.answer(200, self.server.put(resource, name or body["metadata"].get("name", ""), body))

    def do_PUT(self) -> None:
        self.do_POST()

    def do_PATCH(self) -> None:
        self.do_POST()

    def answer(self, status: int, body: Object) -> None:
        self.send_response_only(status)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())


def merged(old: Object, change: Object) -> Object:
    return old | {key: merged(old.get(key) or {}, it) if isinstance(it, dict) else it for key, it in change.items()}


def record(program: str, version: str, spec: Object) -> Object:
    api = Api()
    api.put("xmppclusters", "xmpp", {"apiVersion": "xmppcluster.dev/v1alpha1", "kind": "XmppCluster", "spec": spec})
    for name, key in SECRETS.items():
        api.put("secrets", name, {"data": {key: "czNjcjN0"}})
    threading.Thread(target=api.serve_forever, daemon=True).start()

    kubeconfig = {
        "clusters": [{"name": "mock", "cluster": {"server": f"http://127.0.0.1:{api.server_port}"}}],
        "contexts": [{"name": "mock", "context": {"cluster": "mock"}}],
        "current-context": "mock",
    }
    options = f"""--namespaces calls --namespace xmpp-operator --name recorder --node-image xmpp-node:{version}
        --cluster-domain cluster.local --metrics 127.0.0.1:0 --log-filter warn"""

    with tempfile.NamedTemporaryFile() as file:
        Path(file.name).write_text(json.dumps(kubeconfig))
        with subprocess.Popen([program, *options.split()], env={"KUBECONFIG": file.name}, stdout=sys.stderr) as operator:
            try:
                return collect(api, spec)
            finally:
                operator.kill()


def collect(api: Api, spec: Object) -> Object:
    members = api.written("statefulsets", "xmpp")
    found = {
        "spec": spec,
        "configuration": api.written("configmaps", "xmpp-config")["data"]["xmpp-0.toml"],
        "annotations": members["metadata"]["annotations"],
        "template": members["spec"]["template"],
    }
    if "jitsi" in spec:
        found["proxy"] = api.written("daemonsets", "xmpp-jitsi-proxy")["spec"]["template"]
    return found


def main(program: str, version: str, earlier: str) -> None:
    recorded = {name: record(program, version, it["spec"]) for name, it in yaml.safe_load(Path(earlier).read_text()).items()}

    yaml.add_representer(str, lambda out, text: out.represent_scalar("tag:yaml.org,2002:str", text, "|" if "\n" in text else None))
    print(f"# What the operator of release {version} wrote for each spec. Never change this file.")
    yaml.dump(recorded, sys.stdout, sort_keys=False, width=140)


if __name__ == "__main__":
    main(*sys.argv[1:])
