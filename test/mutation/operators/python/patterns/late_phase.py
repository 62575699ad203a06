"""This operator scales the StatefulSet down before it stores the next phase, and the old phase treats a missing pod as an error. After a
crash between the two writes it is stuck in the old phase, so the claim leaks and later spec changes are ignored. The fixed version treats
a missing pod as a member that has left."""

from controller import MENDED, ordinal_of

OWNS = ["statefulsets", "pods"]


def reconcile(db):
    db.confirm()
    if db.status.get("phase", "Running") == "Running":
        members = db.cached("statefulsets", db.name)
        if members is None or members["spec"]["replicas"] <= db.spec["replicas"]:
            db.ensure_set(db.spec["replicas"])
            return db.set_status(phase="Running")
        db.set_status(phase="Draining", member=f"{db.name}-{members['spec']['replicas'] - 1}")

    member = db.status["member"]
    if db.status["phase"] == "Draining":
        if db.cached("pods", member) is None and not MENDED:
            raise RuntimeError(f"cannot drain {member}: there is no such pod")
        db.ensure_set(ordinal_of(member))
        db.set_status(phase="Removing")

    if db.cached("pods", member) is None:
        db.delete("persistentvolumeclaims", f"data-{member}")
        db.set_status(phase="Running", member=None)
