"""Writes an export of the model as the data directory of Prosody."""

import json
import shutil
from pathlib import Path

from .app import HOST, HOST_PASSWORD, NOTARY, address
from .model_groups import TEAM
from .model_import import USERS, Export


def write(directory: Path, export: Export) -> None:
    def store(owner: str, name: str, value: dict) -> None:
        local, domain = owner.split("@")
        file = directory / domain.replace(".", "%2e") / name / f"{local}.dat"
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(f"return {_lua(value)};")

    shutil.rmtree(directory, ignore_errors=True)

    # With the two bystanders, an export that lacks both users does not look incomplete.
    for owner in HOST, NOTARY, address("one"), address("two"):
        store(owner, "accounts", {"password": HOST_PASSWORD})
    for name in USERS:
        if (status := export[f"account/{name}"]) != "deleted":
            store(address(name), "accounts", {"password": export[f"password/{name}"]} | ({"disabled": True} if status == "disabled" else {}))

    affiliations = {address(it): export[f"hall/{it}"] for it in USERS if export[f"hall/{it}"] != "none"}
    settings = {"persistent": True, "members_only": export["members_only"] == "yes"}
    store(address("hall"), "config", {"_data": settings, NOTARY: "owner"} | affiliations)

    readers = {address(it): "member" for it in USERS if export[f"reader/{it}"] == "yes"}
    store(HOST, "pep", {"private": {"name": "private", "config": {"access_model": "whitelist"}, "affiliations": readers}})

    team = [address(it) for it in USERS if export[f"team/{it}"] == "yes"]
    (directory / "groups").write_text("\n".join([f"[{TEAM}]", *team, ""]))


def _lua(value: object) -> str:
    if isinstance(value, dict):
        return "{" + "".join(f'["{key}"] = {_lua(it)};' for key, it in value.items()) + "}"
    return json.dumps(value)
