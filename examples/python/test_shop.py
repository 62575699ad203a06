"""Tests the manifests with the official Python client, which reads KUBECONFIG. Run it with:

pip install kubernetes pytest
npx --no-install kabuki up -- pytest
"""

import time
from pathlib import Path
from urllib.error import URLError
from urllib.request import urlopen

from kubernetes import client, config, utils, watch

MANIFESTS = Path(__file__).parent.parent / "shop.yaml"


def visit(url):
    """Retries, because a Service's rules follow a moment after its pods are ready."""
    deadline = time.monotonic() + 60
    while True:
        try:
            with urlopen(url) as page:
                return page.read()
        except URLError:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.2)


def test_shop_responds_on_its_node_port():
    config.load_kube_config()
    utils.create_from_yaml(client.ApiClient(), str(MANIFESTS))

    deployments = watch.Watch().stream(client.AppsV1Api().list_namespaced_deployment, "default", timeout_seconds=60)
    assert any(event["object"].status.ready_replicas == 2 for event in deployments)

    service = client.CoreV1Api().read_namespaced_service("shop", "default")
    assert visit(f"http://127.0.0.1:{service.spec.ports[0].node_port}") == b"open, with tea and biscuits"
