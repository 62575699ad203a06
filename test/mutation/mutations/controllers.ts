// Planted bugs in informers, controllers and the binding of pods to nodes.

import type { Mutation } from '../mutation.js'

export const controllerMutations: readonly Mutation[] = [
  {
    name: 'a controller’s status update overwrites a concurrent write by a user',
    modelledOn:
      'Kubernetes [API conventions](https://github.com/kubernetes/community/blob/master/contributors/devel/sig-architecture/api-conventions.md#concurrency-control-and-consistency): an update includes the resourceVersion at which the object was read',
    file: 'lib/kubernetes/controllers/deployment/deployment-rollout.ts',
    replace: [
      [
        'updateStatus(resources.deployments, next)',
        'updateStatus(resources.deployments, { ...next, metadata: { ...next.metadata, resourceVersion: undefined as unknown as string } })'
      ]
    ],
    workload: 'rollouts',
    caught: { seeds: 9, of: 10 },
    seedsMax: 10,
    caughtBy: ['a write takes effect at most once']
  },
  {
    name: 'an informer misses deletions when it relists',
    modelledOn:
      'Kubernetes [#115658](https://github.com/kubernetes/kubernetes/issues/115658), an informer that misses deletions on a relist',
    file: 'lib/kubernetes/client/informer.ts',
    replace: [['if (!listed.has(key)) this.#remove', 'if (listed.size < 0) this.#remove']],
    workload: 'informers',
    caught: { seeds: 2, of: 4 },
    seedsMax: 10,
    caughtBy: [
      'once all faults have ended, what an informer holds and has told its handlers is what there is',
      'once all faults have ended, the cluster becomes what was asked for'
    ]
  },
  {
    name: 'an informer reports unchanged objects as added when it relists',
    modelledOn:
      'client-go’s [informers](https://pkg.go.dev/k8s.io/client-go/tools/cache#SharedInformer): a client’s handlers are notified of the states of an object in order',
    file: 'lib/kubernetes/client/informer.ts',
    replace: [
      ['else this.#reportUnchanged(old)', 'else for (const handler of this.#handlers) handler.add?.(old, false)']
    ],
    workload: 'informers',
    caught: { seeds: 4, of: 4 },
    seedsMax: 10,
    caughtBy: ['an informer tells its handlers of the changes of an object in their order, each once']
  },
  {
    name: 'a controller does not wait for its own writes to reach its cache',
    modelledOn:
      'KubeRay [#715](https://github.com/ray-project/kuberay/issues/715), more pods than asked for, from a cache that was behind',
    file: 'lib/kubernetes/client/expectations.ts',
    replace: [
      ['unobserved === undefined || this.#prune(unobserved)', 'unobserved === undefined || unobserved.length >= 0']
    ],
    workload: 'rollouts',
    caught: { seeds: 4, of: 4 },
    seedsMax: 20,
    caughtBy: ['a replica set never has more pods than were asked for, creations in doubt aside']
  },
  {
    name: 'a pod that is bound is bound again',
    modelledOn: 'Kubernetes [#1139](https://github.com/kubernetes/kubernetes/issues/1139), pods scheduled twice',
    file: 'lib/kubernetes/apiserver/subresources/binding.ts',
    replace: [['if (pod.spec.nodeName) throw conflict(', "if (pod.spec.nodeName === '') throw conflict("]],
    workload: 'schedulers',
    caught: { seeds: 10, of: 10 },
    seedsMax: 10,
    caughtBy: ['a pod is bound to one node, once']
  },
  {
    name: 'one wrong owner reference makes the garbage collector treat the owner as deleted for all dependents',
    modelledOn:
      'Kubernetes [#65200](https://github.com/kubernetes/kubernetes/issues/65200) and [#88097](https://github.com/kubernetes/kubernetes/issues/88097), dependents of an existing owner were deleted because another object had a wrong reference to it',
    file: 'lib/kubernetes/controllers/garbage-collector/garbage-collector.ts',
    replace: [['JSON.stringify([apiVersion, kind, namespace, name, uid])', 'JSON.stringify([uid])']],
    workload: 'ownerReferences',
    caught: { seeds: 10, of: 10 },
    seedsMax: 10,
    caughtBy: ['nothing is deleted whose owner lives']
  },
  {
    name: 'the garbage collector waits until it has listed every kind',
    modelledOn:
      'a kabuki bug in which a custom resource that could not be listed blocked the garbage collector forever; [upstream](https://github.com/kubernetes/kubernetes/blob/v1.34.3/pkg/controller/garbagecollector/garbagecollector.go) continues without such kinds',
    file: 'lib/kubernetes/controllers/garbage-collector/garbage-collector.ts',
    replace: [['this.#scope.optionalInformer(', 'this.#scope.informer(']],
    workload: 'customResources',
    caught: { seeds: 6, of: 8 },
    seedsMax: 10,
    caughtBy: ['once all faults have ended, the cluster becomes what was asked for']
  }
]
