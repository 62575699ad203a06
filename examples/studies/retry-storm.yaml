question: The API server stops for 20 s. Does it recover while its clients retry?
cluster: { nodes: 0, stores: 1, cpus: 1 }
vary:
  steps[clients].fault.backoff: [0s, 30s]
series:
  successful lists: { metric: rest_client_requests_total, parts: flooder, labels: { code: 2* } }
  attempts: { metric: rest_client_requests_total, parts: flooder }
steps:
  - name: create 1,000 pods, which no scheduler places
    apply:
      apiVersion: apps/v1
      kind: ReplicaSet
      metadata: { name: load }
      spec:
        replicas: 1000
        selector: { matchLabels: { app: load } }
        template:
          metadata: { labels: { app: load } }
          spec: { schedulerName: none, containers: [{ name: main, image: nginx }] }
  - { wait: 190s, jitter: 10s } # Flow control counts the pods only every one to two minutes.
  - name: clients
    fault: { action: flood, id: lists, targets: [apiserver], request: list pods, rate: 10, timeout: 1s, retries: 100 }
  - wait: 20s
  - fault: { action: pause, targets: [apiserver], for: 20s }
  - wait: 100s
