"""Requests to the cluster of $KUBECONFIG, which must be JSON. A client library would take a second to load, in every plan."""

import base64
import http.client
import json
import os
import ssl

PREFIXES = {"databases": "/apis/example.com/v1", "statefulsets": "/apis/apps/v1"}

with open(os.environ["KUBECONFIG"]) as file:
    config = json.load(file)
cluster, user = config["clusters"][0]["cluster"], config["users"][0]["user"]
tls = ssl.create_default_context(cadata=base64.b64decode(cluster["certificate-authority-data"]).decode())
if "client-key-data" in user:
    import tempfile

    with tempfile.NamedTemporaryFile() as file:
        file.write(b"\n".join(base64.b64decode(user[field]) for field in ("client-certificate-data", "client-key-data")))
        file.flush()
        tls.load_cert_chain(file.name)


class ApiError(Exception):
    def __init__(self, status):
        super().__init__(f"{status['code']} {status['message']}")
        self.code = status["code"]


def path_of(resource, namespace=None, name=None):
    return "/".join(filter(None, [PREFIXES.get(resource, "/api/v1"), namespace and f"namespaces/{namespace}", resource, name]))


class Connection:
    """A connection to the API server, for use by a single thread."""

    def __init__(self):
        self.http = http.client.HTTPSConnection(cluster["server"].removeprefix("https://"), context=tls)

    def send(self, method, path, body=None, content_type="application/json"):
        headers = {"Content-Type": content_type} | ({"Authorization": f"Bearer {user['token']}"} if "token" in user else {})
        try:
            self.http.request(method, path, body and json.dumps(body).encode(), headers)
            response = self.http.getresponse()
        except (OSError, http.client.HTTPException):
            self.http.close()
            raise
        if response.status >= 300:
            raise ApiError(json.load(response))
        return response

    def ask(self, *request):
        return json.load(self.send(*request))

    def watch(self, resource, version):
        """Returns when the server ends the watch, and raises when it breaks or has expired."""
        try:
            for line in self.send("GET", f"{path_of(resource)}?watch=true&resourceVersion={version}"):
                event = json.loads(line)
                if event["type"] == "ERROR":
                    raise ApiError(event["object"])
                yield event["type"], event["object"]
        finally:
            self.http.close()
