"""This operator records a member with two writes, and only in the reconcile that creates its pod. After a crash before the second write,
the member never counts as joined and is never removed. The fixed version records members in every reconcile, and removes pods that it has
no record of."""

from controller import CONTAINER, MENDED, ordinal_of

OWNS = ["pods"]


def reconcile(db):
    db.confirm()
    for ordinal in range(db.spec["replicas"]):
        name = f"{db.name}-{ordinal}"
        is_new = db.cached("pods", name) is None
        db.ensure("pods", name, spec={"containers": [CONTAINER]})
        if is_new or MENDED:
            db.set_status(members=sorted({*db.status.get("members", []), name}))
            db.set_status(joined=sorted({*db.status.get("joined", []), name}))

    known = {*db.status.get("members", []), *db.cached_names("pods", f"{db.name}-")} if MENDED else db.status.get("joined", [])
    for name in known:
        if ordinal_of(name) >= db.spec["replicas"]:
            db.delete("pods", name)
            db.set_status(**{field: [one for one in db.status.get(field, []) if one != name] for field in ("members", "joined")})
