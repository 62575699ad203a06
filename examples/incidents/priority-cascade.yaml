# A new default priority preempts a whole production service
#
# A new PriorityClass became the default, while the running ingesters still had no priority. The pod of a new
# Deployment did not fit, and preempted an ingester. Its replacement got the new default too, and preempted
# the next one, until all had been stopped.
#
# Reported by Grafana Labs in
# https://grafana.com/blog/2019/07/24/how-a-production-outage-was-caused-using-kubernetes-pod-priorities/
# Left out: the ingesters' data in memory, which made their loss an outage.
#
#   kabuki chaos run examples/incidents/priority-cascade.yaml --sim
#   kabuki playground '#incident=priority-cascade'
question: One pod with a new default priority does not fit. How many running pods does that cost?
answer: All of them. Each replacement has the new priority too, and preempts the next old pod.
cluster: { nodes: 3, stores: 1 }
manifests:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: { name: ingester }
    spec:
      replicas: 3
      selector: { matchLabels: { app: ingester } }
      template:
        metadata: { labels: { app: ingester } }
        spec:
          containers: [{ name: main, image: nginx, resources: { requests: { cpu: 5 } } }]
steps:
  - apply:
      - {
          apiVersion: scheduling.k8s.io/v1,
          kind: PriorityClass,
          metadata: { name: medium },
          value: 1000,
          globalDefault: true,
        }
  - wait: 1s
  - apply:
      - apiVersion: apps/v1
        kind: Deployment
        metadata: { name: newcomer }
        spec:
          replicas: 1
          selector: { matchLabels: { app: newcomer } }
          template:
            metadata: { labels: { app: newcomer } }
            spec:
              containers: [{ name: main, image: nginx, resources: { requests: { cpu: 5 } } }]
  - name: "symptom: none of the three original ingesters is left"
    wait: { get: pods, selector: app=ingester, where: { spec.priority: 0 }, count: 0 }
  - why: deployment/ingester
    contains: [created PriorityClass medium, "had a higher priority, 1000 against 0, from PriorityClass medium"]
  - delete: deployment/newcomer
