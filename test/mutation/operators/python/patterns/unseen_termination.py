"""This operator deletes a member's claim only if it observes the member's pod terminating. If the pod is gone before the next reconcile,
the claim leaks. The fixed version deletes every claim beyond the number of members."""

from controller import CONTAINER, MENDED, ordinal_of

OWNS = ["statefulsets", "pods", "persistentvolumeclaims"]


def reconcile(db):
    db.confirm()
    # A member takes a moment to hand over its data.
    db.ensure_set(db.spec["replicas"], CONTAINER | {"lifecycle": {"preStop": {"sleep": {"seconds": 1}}}})
    for claim in db.cached_names("persistentvolumeclaims", f"data-{db.name}-"):
        pod = db.cached("pods", claim.removeprefix("data-"))
        is_leaving = pod is not None and "deletionTimestamp" in pod["metadata"]
        if ordinal_of(claim) >= db.spec["replicas"] and (is_leaving or MENDED):
            db.delete("persistentvolumeclaims", claim)
