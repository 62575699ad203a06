# One bad link causes a storm of elections
#
# A switch failed in part, so that one of three etcd members lost its leader while both still reached the third.
# That member kept campaigning, the cluster held one election after another, and it took no writes meanwhile.
#
# Reported by Cloudflare in https://blog.cloudflare.com/a-byzantine-failure-in-the-real-world/
# Left out: the databases whose failovers depended on that etcd, and the unbroken outage. Unlike in the report, the
# store does not stop taking writes while the link is down: it keeps its leader, because the third member ignores
# candidates while it hears from that leader. Only the writes that the API server sends to the cut-off member fail,
# about a third. So here the link comes and goes, and all writes fail during the elections that follow each return.
# Pre-vote is etcd's remedy, and not a fix that the report names.
#
#   kabuki chaos run examples/incidents/flapping-link.yaml --sim
#   kabuki playground '#incident=flapping-link&view=raft&at=5000'
question: The link between the store's leader and one follower keeps failing. Does the healthy majority keep its leader?
answer: Not without pre-vote. The follower raises its term while it is cut off, and deposes the leader each time it returns. Some writes fail while the link is down, and all of them during each election.
cluster: { nodes: 0, preVote: false }
probes:
  - { call: api/write, timeout: 500ms, answered: { atMost: 70% }, longestOutage: { atLeast: 300ms } }
steps:
  - fault: { action: partition, targets: [store:leader, store:follower], for: 2500ms }
  - name: "symptom: the store loses its leader"
    wait: { parts: store, where: { leads: true }, count: 0 }
    within: 5s
  - name: wait until the leader has two followers
    wait: { parts: store, where: { standing: follower }, count: 2 }
  - wait: { calls: 5 }
  - fault: { action: partition, targets: [store:leader, store:follower], for: 2500ms }
  - name: "symptom: it loses the next leader too"
    wait: { parts: store, where: { leads: true }, count: 0 }
    within: 5s
  - name: wait until the leader has two followers
    wait: { parts: store, where: { standing: follower }, count: 2 }
  - wait: { calls: 5 }
  - fault: { action: partition, targets: [store:leader, store:follower], for: 2500ms }
  - name: "symptom: it loses a third leader"
    wait: { parts: store, where: { leads: true }, count: 0 }
    within: 5s
  - name: wait until the leader has two followers
    wait: { parts: store, where: { standing: follower }, count: 2 }
  - wait: { calls: 5 }
  - why: store
    contains: [without a pre-vote, partition]
