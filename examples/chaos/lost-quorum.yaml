question: Two of the store's three members die. What do the users of a Service see?
answer: >-
  Nothing. API reads and writes fail, but pods and kube-proxies keep running with their
  last known state. The control plane is needed only to change things.
cluster: { nodes: 3 }
manifests: manifests/web.yaml
probes:
  - call: service/web
    answered: { atLeast: 100% }
  - call: api/write
    longestOutage: { atLeast: 10s }
  - call: api/read
    longestOutage: { atLeast: 10s }
always:
  - { get: pods, selector: app=web, condition: Ready, count: 3 }
steps:
  - fault: { action: kill, targets: ["control-1/store,control-2/store"], for: 15s }
  - wait: 16s
