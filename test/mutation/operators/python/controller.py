"""The bug-free code that all Python patterns share: the caches, the work queue, and writes to child objects."""

import queue
import sys
import threading
import time

from api import ApiError, Connection, path_of

# Whether to run the fixed version of the pattern.
MENDED = "--mended" in sys.argv
CONTAINER = {"name": "database", "image": "example.com/database:1"}
RETRY_MIN_SECONDS, RETRY_MAX_SECONDS = 0.02, 1

ask = Connection().ask
caches = {}
changes = queue.SimpleQueue()


def run(pattern):
    """A pattern has OWNS, the kinds that it watches, and reconcile(database)."""
    listed = {resource: threading.Event() for resource in ["databases", *pattern.OWNS]}
    for item in listed.items():
        threading.Thread(target=inform, args=item, daemon=True).start()
    for event in listed.values():
        event.wait()
    delays = {}
    while True:
        keys = {changes.get()}
        while not changes.empty():
            keys.add(changes.get())
        for key in keys:
            try:
                stored = caches["databases"].get(key)
                if stored and "deletionTimestamp" not in stored["metadata"]:
                    pattern.reconcile(Database(stored))
                delays.pop(key, None)
            except Exception as error:
                print(f"{'/'.join(key)}: {error}", flush=True)
                delays[key] = min(2 * delays.get(key, RETRY_MIN_SECONDS / 2), RETRY_MAX_SECONDS)
                threading.Timer(delays[key], changes.put, [key]).start()


def key_of(stored):
    return stored["metadata"]["namespace"], stored["metadata"]["name"]


def inform(resource, listed):
    def changed(stored):
        namespace, name = key_of(stored)
        owners = [owner["name"] for owner in stored["metadata"].get("ownerReferences", [])]
        for database in [name] if resource == "databases" else owners:
            changes.put((namespace, database))

    # As in client-go, the first list may be stale, and later lists are consistent.
    query = "?resourceVersion=0"
    while True:
        try:
            connection = Connection()
            answer = connection.ask("GET", path_of(resource) + query)
            before, query, version = caches.get(resource, {}), "", answer["metadata"]["resourceVersion"]
            cache = caches[resource] = {key_of(item): item for item in answer["items"]}
            for stored in [*before.values(), *answer["items"]]:
                changed(stored)
            listed.set()
            while True:
                for change, stored in connection.watch(resource, version):
                    version = stored["metadata"]["resourceVersion"]
                    if change == "DELETED":
                        cache.pop(key_of(stored), None)
                    else:
                        cache[key_of(stored)] = stored
                    changed(stored)
                time.sleep(RETRY_MIN_SECONDS)
        except Exception as error:
            print(f"watch of {resource}: {error}", flush=True)
            time.sleep(10 * RETRY_MIN_SECONDS)


def has(actual, wanted):
    if isinstance(wanted, dict):
        return isinstance(actual, dict) and all(has(actual.get(key), one) for key, one in wanted.items())
    if isinstance(wanted, list):
        return isinstance(actual, list) and all(any(has(item, one) for item in actual) for one in wanted)
    return actual == wanted


class Database:
    def __init__(self, stored):
        self.stored, self.spec, self.status = stored, stored["spec"], stored.get("status", {})
        self.namespace, self.name = key_of(stored)
        self.path = path_of("databases", self.namespace, self.name)
        self.owner = {"apiVersion": "example.com/v1", "kind": "Database", "name": self.name, "uid": stored["metadata"]["uid"]}

    def confirm(self):
        """Raises if the cached database is out of date."""
        if ask("GET", self.path)["metadata"]["resourceVersion"] != self.stored["metadata"]["resourceVersion"]:
            raise RuntimeError("the cache is behind")

    def set_status(self, **fields):
        """A field that is None is removed."""
        status = {key: value for key, value in (self.status | fields).items() if value is not None}
        if status != self.status:
            self.stored = ask("PUT", f"{self.path}/status", self.stored | {"status": status})
            self.status = status

    def cached(self, resource, name):
        return caches[resource].get((self.namespace, name))

    def cached_names(self, resource, prefix):
        return [name for namespace, name in list(caches[resource]) if namespace == self.namespace and name.startswith(prefix)]

    def ensure(self, resource, name, **wanted):
        """Creates the child object, or restores the fields that differ."""
        child = self.cached(resource, name)
        metadata = {"name": name, "labels": {"database": self.name}, "ownerReferences": [self.owner | {"controller": True}]}
        if child is None:
            ask("POST", path_of(resource, self.namespace), wanted | {"metadata": metadata})
        elif "deletionTimestamp" in child["metadata"] or not has(child["metadata"].get("ownerReferences"), [self.owner]):
            raise RuntimeError(f"waiting for the old {resource}/{name}")
        elif not has(child, wanted | {"metadata": metadata}):
            patch = wanted | {"metadata": metadata | {"resourceVersion": child["metadata"]["resourceVersion"]}}
            ask("PATCH", path_of(resource, self.namespace, name), patch, "application/strategic-merge-patch+json")

    def ensure_set(self, replicas, container=CONTAINER):
        """The database also owns the claims, so they are deleted with it."""
        labels = {"database": self.name}
        claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": self.spec["storage"]}}}
        spec = {
            "replicas": replicas,
            "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": {"containers": [container]}},
            "volumeClaimTemplates": [{"metadata": {"name": "data", "ownerReferences": [self.owner]}, "spec": claim}],
        }
        self.ensure("statefulsets", self.name, spec=spec)

    def delete(self, resource, name):
        try:
            ask("DELETE", path_of(resource, self.namespace, name))
        except ApiError as error:
            if error.code != 404:
                raise


def ordinal_of(name):
    return int(name.rpartition("-")[2])
