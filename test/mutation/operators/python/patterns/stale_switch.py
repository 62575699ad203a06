"""This operator deletes the TLS keys when the cached database has TLS off. If the cache is stale, keys that are in use are deleted and
recreated. The fixed version checks with the API server first."""

import base64
import os

from controller import MENDED

OWNS = ["secrets"]


def reconcile(db):
    if MENDED:
        db.confirm()
    for name in (f"{db.name}-server-tls", f"{db.name}-client-tls"):
        secret = db.cached("secrets", name)
        if db.spec["tls"]:
            key = (secret or {}).get("data", {}).get("key") or base64.b64encode(os.urandom(32)).decode()
            db.ensure("secrets", name, data={"key": key})
        elif secret:
            db.delete("secrets", name)
    db.set_status(tls=db.spec["tls"])
