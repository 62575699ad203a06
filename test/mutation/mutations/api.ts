// Planted bugs in the API server: its watch cache, lists, watches and preconditions.

import type { Mutation } from '../mutation.js'

export const apiMutations: readonly Mutation[] = [
  {
    name: 'the watch cache advances to the store’s revision before it receives the events',
    modelledOn:
      'etcd [#15220](https://github.com/etcd-io/etcd/issues/15220), which breaks consistent reads from the watch cache',
    file: 'lib/kubernetes/apiserver/storage/watch-cache/reflector.ts',
    replace: [
      [
        '      this.#observeRevision(revision, cachedRevision)\n',
        '      if (this.ready) for (const shard of this.#cache.shards) shard.revision = Math.max(shard.revision, revision)\n'
      ]
    ],
    workload: 'apiservers',
    caught: { seeds: 20, of: 20 },
    seedsMax: 10,
    caughtBy: [
      'once all faults have ended, the cluster becomes what was asked for',
      'a list and the watch from it miss nothing',
      'a read without a resourceVersion sees everything that anybody was told of before it was asked for'
    ]
  },
  {
    name: 'the cache resumes its watch one revision late',
    modelledOn:
      'Kubernetes [#123072](https://github.com/kubernetes/kubernetes/issues/123072), the watch cache lost events',
    file: 'lib/kubernetes/apiserver/storage/watch-cache/shard-watch.ts',
    replace: [['this.#shard.revision + 1', 'this.#shard.revision + 2']],
    workload: 'cluster',
    caught: { seeds: 3, of: 6 },
    seedsMax: 20,
    caughtBy: [
      'once all faults have ended, the cluster becomes what was asked for',
      'once a majority of the stores has healed, the cluster becomes what was asked for, whatever the others do'
    ]
  },
  {
    name: 'a delete event carries the revision of the previous change',
    modelledOn:
      'Kubernetes [#58545](https://github.com/kubernetes/kubernetes/issues/58545), delete notifications carried an old resource version',
    file: 'lib/kubernetes/apiserver/storage/watch-cache/watch-cache.ts',
    replace: [['entry: prev.atRevision(revision).packIfLarge(),', 'entry: prev,']],
    workload: 'apiservers',
    caught: { seeds: 6, of: 6 },
    seedsMax: 10,
    caughtBy: [
      'an object at one resourceVersion is one state, whoever is shown it',
      'a watch tells a change once',
      'a watch tells changes in the order of their resourceVersions, from the one it was given on'
    ]
  },
  {
    name: 'a watch starts at the latest revision instead of the requested one',
    modelledOn:
      'Kubernetes [#49956](https://github.com/kubernetes/kubernetes/issues/49956), events between a list and its watch were missed',
    file: 'lib/kubernetes/apiserver/verbs/watch.ts',
    replace: [
      [
        '? call.cacher.revision : parseRevision(options.version)',
        '? call.cacher.revision : Math.max(call.cacher.revision, parseRevision(options.version))'
      ]
    ],
    workload: 'apiservers',
    caught: { seeds: 6, of: 6 },
    seedsMax: 10,
    caughtBy: [
      'a list and the watch from it miss nothing',
      'once all faults have ended, the cluster becomes what was asked for',
      'nothing at or before a bookmark’s resourceVersion is still to come'
    ]
  },
  {
    name: 'a watch from an expired revision gets no error',
    modelledOn:
      'Kubernetes [#123072](https://github.com/kubernetes/kubernetes/issues/123072), events lost between a watch and the next',
    file: 'lib/kubernetes/apiserver/storage/watch-cache/watch-cache.ts',
    replace: [
      ['count <= this.historyCapacity', 'count <= 8'],
      ['    this.#resizeHistoryIfFull(event.atMs)\n', ''],
      ['    if (revision < this.historyStartRevision) return undefined\n', '    if (revision < 0) return undefined\n']
    ],
    workload: 'apiservers',
    caught: { seeds: 6, of: 6 },
    seedsMax: 10,
    caughtBy: ['a list and the watch from it miss nothing', 'a watch that is open while nothing fails catches up']
  },
  {
    name: 'a watch that resumes repeats the last event',
    modelledOn: 'etcd [#17247](https://github.com/etcd-io/etcd/issues/17247), a watch event twice',
    file: 'lib/kubernetes/apiserver/storage/watch-cache/watch-cache.ts',
    replace: [
      [
        'if ((history[middle] as CacheEvent).revision <= revision) low',
        'if ((history[middle] as CacheEvent).revision < revision) low'
      ]
    ],
    workload: 'apiservers',
    caught: { seeds: 6, of: 6 },
    seedsMax: 10,
    caughtBy: [
      'a watch tells a change once',
      'a watch tells changes in the order of their resourceVersions, from the one it was given on',
      'a watch that is open while nothing fails catches up'
    ]
  },
  {
    name: 'the API server reports an indeterminate write as a definite failure',
    modelledOn:
      '[Jepsen: jetcd 0.8.2](https://jepsen.io/analyses/jetcd-0.8.2): a transaction appeared to fail and took effect',
    file: 'lib/kubernetes/apiserver/storage/store-client.ts',
    replace: [['uncertain ||= !outcome.error.definite', 'uncertain ||= false']],
    workload: 'interruptedWrites',
    caught: { seeds: 4, of: 4 },
    seedsMax: 20,
    caughtBy: [
      'every change of an object is one that somebody asked for and was not refused',
      'a watch that is open while nothing fails catches up'
    ]
  },
  {
    name: 'a consistent read is served from the cache without checking the store’s revision',
    modelledOn:
      'Kubernetes [#97294](https://github.com/kubernetes/kubernetes/issues/97294), a watch cache out of date for long',
    file: 'lib/kubernetes/apiserver/storage/watch-cache/reflector.ts',
    replace: [
      [
        '    this.#requests.push(request)\n',
        '    if (this.ready) return this.#ctx.reply(request.reply, { revision: this.#cache.revision })\n    this.#requests.push(request)\n'
      ]
    ],
    workload: 'apiservers',
    caught: { seeds: 5, of: 6 },
    seedsMax: 12,
    caughtBy: [
      'a read without a resourceVersion sees everything that anybody was told of before it was asked for',
      'for one client, consistent reads never go back'
    ]
  },
  {
    name: 'a consistent read does not wait for a watch cache that is behind',
    modelledOn:
      'Kubernetes [#60478](https://github.com/kubernetes/kubernetes/pull/60478), a watch cache that is behind after its member of etcd failed',
    file: 'lib/kubernetes/apiserver/storage/watch-cache/revision-waiters.ts',
    replace: [['revision > 0 && revision >= target.revision', 'revision > 0']],
    workload: 'apiservers',
    caught: { seeds: 8, of: 16 },
    seedsMax: 10,
    caughtBy: [
      'a read without a resourceVersion sees everything that anybody was told of before it was asked for',
      'for one client, consistent reads never go back'
    ]
  },
  {
    name: 'a bookmark is ahead of the events',
    modelledOn: 'etcd [#15220](https://github.com/etcd-io/etcd/issues/15220), as bookmarks of the API',
    file: 'lib/kubernetes/apiserver/verbs/watch.ts',
    replace: [
      [
        '    resourceVersion: String(revision),\n    creationTimestamp',
        '    resourceVersion: String(revision + 1),\n    creationTimestamp'
      ]
    ],
    workload: 'apiservers',
    caught: { seeds: 6, of: 6 },
    seedsMax: 10,
    caughtBy: [
      'a write has a resourceVersion above all that were seen before it was asked for',
      'nothing at or before a bookmark’s resourceVersion is still to come',
      'a read without a resourceVersion sees everything that anybody was told of before it was asked for'
    ]
  },
  {
    name: 'a later page of a list uses a newer revision than the first page',
    modelledOn:
      'Kubernetes [KEP-365](https://github.com/kubernetes/enhancements/tree/master/keps/sig-api-machinery/365-paginated-lists): all pages of a list are of one revision',
    file: 'lib/kubernetes/apiserver/verbs/list-pagination.ts',
    replace: [
      ['if (cacher.lastRevision <= revision) return readPageFromCache(', 'if (revision > 0) return readPageFromCache(']
    ],
    workload: 'apiservers',
    caught: { seeds: 6, of: 12 },
    seedsMax: 20,
    caughtBy: [
      'a list is what there was at its resourceVersion: all of it, once, and nothing else',
      'a watch that is open while nothing fails catches up'
    ]
  },
  {
    name: 'an update with a stale resourceVersion overwrites the newer object',
    modelledOn: '[Sieve](https://github.com/sieve-project/sieve/blob/main/docs/bugs.md): stale states written back',
    file: 'lib/kubernetes/apiserver/verbs/update.ts',
    replace: [
      [
        '  } else if (expected !== String(revision)) throw errors.conflict(resource.groupResource, target.name)',
        '  } else meta.resourceVersion = String(revision)'
      ]
    ],
    workload: 'apiservers',
    caught: { seeds: 6, of: 6 },
    seedsMax: 10,
    caughtBy: [
      'an increment adds to all increments before it',
      'an update that names a resourceVersion succeeds only on the object at that resourceVersion',
      'a write takes effect at most once'
    ]
  },
  {
    name: 'a delete ignores its UID precondition',
    modelledOn:
      '[Sieve](https://github.com/sieve-project/sieve/blob/main/docs/bugs.md): time traveling, where an object is deleted in place of an earlier one with the same name',
    file: 'lib/kubernetes/apiserver/resources/deletion-rules.ts',
    replace: [
      ['if (uid !== undefined && uid !== actualUid) {', "if (uid !== undefined && uid === '' && uid !== actualUid) {"]
    ],
    workload: 'sharedObjects',
    caught: { seeds: 10, of: 10 },
    seedsMax: 10,
    caughtBy: ['a write that names a uid succeeds only on the object of that uid']
  },
  {
    name: 'a delete succeeds despite a stale resourceVersion precondition',
    modelledOn:
      'Kubernetes [#73648](https://github.com/kubernetes/kubernetes/issues/73648), a deletion misses a concurrent update that should have prevented it',
    file: 'lib/kubernetes/apiserver/resources/deletion-rules.ts',
    replace: [
      [
        'if (resourceVersion !== undefined && resourceVersion !== String(revision)) {',
        'if (resourceVersion !== undefined && Number(resourceVersion) > revision) {'
      ]
    ],
    workload: 'sharedObjects',
    caught: { seeds: 9, of: 10 },
    seedsMax: 10,
    caughtBy: ['an update that names a resourceVersion succeeds only on the object at that resourceVersion']
  }
]
