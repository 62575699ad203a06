// Planted bugs in the handling of disruption budgets, Jobs, volumes, StatefulSets and addresses.

import type { Mutation } from '../mutation.js'

export const managedKindMutations: readonly Mutation[] = [
  {
    name: 'the disruption controller ignores evictions that have not reached its cache',
    modelledOn:
      'Kubernetes [disruptedPods](https://pkg.go.dev/k8s.io/api/policy/v1#PodDisruptionBudgetStatus): pods whose eviction was processed and not yet observed by the controller',
    file: 'lib/kubernetes/controllers/disruption/budget-plan.ts',
    replace: [['endMs !== undefined && endMs >= nowMs)', 'endMs !== undefined && endMs < 0)']],
    workload: 'evictions',
    caught: { seeds: 4, of: 4 },
    seedsMax: 10,
    caughtBy: ['evictions leave as many healthy pods as their budget asks for']
  },
  {
    name: 'an eviction does not decrement disruptionsAllowed',
    modelledOn:
      'Kubernetes [disruptionsAllowed](https://pkg.go.dev/k8s.io/api/policy/v1#PodDisruptionBudgetStatus): the number of disruptions that are currently allowed',
    file: 'lib/kubernetes/apiserver/subresources/eviction.ts',
    replace: [['const disruptionsAllowed = status.disruptionsAllowed - 1', 'const { disruptionsAllowed } = status']],
    workload: 'evictions',
    caught: { seeds: 4, of: 4 },
    seedsMax: 10,
    caughtBy: ['evictions leave as many healthy pods as their budget asks for']
  },
  {
    name: 'a Job counts a succeeded pod twice',
    modelledOn:
      'Kubernetes [KEP-2307](https://github.com/kubernetes/enhancements/tree/master/keps/sig-apps/2307-job-tracking-without-lingering-pods): a pod is noted by its uid, and counted once',
    file: 'lib/kubernetes/controllers/job/finished-pod-accounting.ts',
    replace: [['succeeded.push(uidOf(pod))', "succeeded.push(uidOf(pod), 'again')"]],
    workload: 'jobsAndDaemonSets',
    caught: { seeds: 2, of: 3 },
    seedsMax: 10,
    caughtBy: ['a job counts each pod that succeeded once, and is complete when enough have']
  },
  {
    name: 'a finished Job is deleted before its TTL expires',
    modelledOn:
      'Kubernetes [TTL-after-finished](https://kubernetes.io/docs/concepts/workloads/controllers/ttlafterfinished/): a Job is eligible to be cleaned up some seconds after it finishes',
    file: 'lib/kubernetes/controllers/job/ttl-after-finished.ts',
    replace: [['finishedMs + seconds * 1000', 'finishedMs']],
    workload: 'jobsAndDaemonSets',
    caught: { seeds: 3, of: 3 },
    seedsMax: 10,
    caughtBy: ['a job that is over stays for as long as it says']
  },
  {
    name: 'the Job controller does not wait for created pods to reach its cache',
    modelledOn:
      'KubeRay [#715](https://github.com/ray-project/kuberay/issues/715), as a Job: more pods than asked for, from a cache that was behind',
    file: 'lib/kubernetes/controllers/pods/owned-pods.ts',
    replace: [['scope.informer(', "scope[options.kind === 'Job' ? 'optionalInformer' : 'informer']("]],
    workload: 'jobsAndDaemonSets',
    caught: { seeds: 1, of: 3 },
    seedsMax: 20,
    caughtBy: ['a job never has more pods at once than it may, creations in doubt aside']
  },
  {
    name: 'the DaemonSet controller does not wait for created pods to reach its cache',
    modelledOn:
      'KubeRay [#715](https://github.com/ray-project/kuberay/issues/715), as a DaemonSet: two pods on a node, from a cache that was behind',
    file: 'lib/kubernetes/controllers/daemon-set/daemon-set.ts',
    replace: [['this.#expectations.areMet(', 'Boolean(']],
    workload: 'jobsAndDaemonSets',
    caught: { seeds: 2, of: 9 },
    seedsMax: 25,
    caughtBy: ['a daemon set never has two pods on a node, creations in doubt aside']
  },
  {
    name: 'pods on an unreachable node are force-deleted',
    modelledOn:
      'Kubernetes [force deletion](https://kubernetes.io/docs/tasks/run-application/force-delete-stateful-set-pod/) of StatefulSet pods: at most one pod with a given identity runs at any time',
    file: 'lib/kubernetes/controllers/nodes/taint-eviction.ts',
    replace: [
      [
        "{ preconditions: { uid: pod.metadata.uid ?? '' } }",
        "{ gracePeriodSeconds: 0, preconditions: { uid: pod.metadata.uid ?? '' } }"
      ]
    ],
    workload: 'nodeOutages',
    caught: { seeds: 3, of: 5 },
    seedsMax: 15,
    caughtBy: ['a pod of a stateful set is gone only once its containers have ended, or its node is gone']
  },
  {
    name: 'pods on existing nodes are garbage-collected as orphans',
    modelledOn:
      'Kubernetes [pod garbage collection](https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle/#pod-garbage-collection): orphans are those bound to a node which no longer exists',
    file: 'lib/kubernetes/controllers/pod-gc/pod-gc.ts',
    replace: [['this.#missingNodes.get(name)?.gone === true', 'this.#missingNodes.get(name)?.gone !== true']],
    workload: 'nodeOutages',
    caught: { seeds: 4, of: 4 },
    seedsMax: 10,
    caughtBy: ['a pod is collected as an orphan only if its node is gone']
  },
  {
    name: 'a later claim overwrites a volume’s claimRef',
    modelledOn:
      'Kubernetes [binding](https://kubernetes.io/docs/concepts/storage/persistent-volumes/#binding): a PVC to PV binding is a one-to-one mapping',
    file: 'lib/kubernetes/controllers/storage/binder.ts',
    replace: [
      [
        'withAnnotations({ ...volume, spec: { ...volume.spec, claimRef } }, boundByController)',
        "withAnnotations({ ...volume, metadata: { ...volume.metadata, resourceVersion: '' }, spec: { ...volume.spec, claimRef } }, boundByController)"
      ]
    ],
    workload: 'volumeClaims',
    caught: { seeds: 1, of: 4 },
    seedsMax: 30,
    caughtBy: ['a claim is bound to one volume, and a volume to one claim']
  },
  {
    name: 'a Service IP is allocated from the cache without a check in the store',
    modelledOn:
      'Kubernetes [KEP-1880](https://github.com/kubernetes/enhancements/tree/master/keps/sig-network/1880-multiple-service-cidrs): the IPAddress object makes that no two Services have one address',
    file: 'lib/kubernetes/apiserver/admission/services/allocation.ts',
    replace: [["keys.map(key => ({ key, target: 'create', result: 'equal', operand: 0 }) as const)", '[]']],
    workload: 'serviceAddresses',
    caught: { seeds: 4, of: 4 },
    seedsMax: 10,
    caughtBy: ['no two services have the same address']
  }
]
