// Conformance cases for the parts of etcd's API, and of `StorageProtocol`, that the API server does not use: sorted and
// bounded ranges, comparisons over ranges, puts that keep the existing value, nested transactions and watch filters.

import {
  type CaseScope,
  compare,
  del,
  get,
  kv,
  mustSucceed,
  put,
  range,
  rejectedWith,
  type ScriptStep,
  type StorageCase,
  scriptedCase,
  succeedsWith,
  txn,
  waitForEvents,
  write
} from './harness.js'

/**
 * Writes three keys whose order depends on whether they are sorted by name, value, version, create revision or mod
 * revision.
 */
const threeKeys = ({ key, revision: r }: CaseScope) => {
  const steps: ScriptStep[] = [
    [write(put(key('b'), 'x')), succeedsWith({ revision: r + 1 })],
    [write(put(key('a'), 'x')), succeedsWith({ revision: r + 2 })],
    [write(put(key('b'), 'z')), succeedsWith({ revision: r + 3 })],
    [write(put(key('c'), 'y')), succeedsWith({ revision: r + 4 })],
    [write(put(key('c'), 'y')), succeedsWith({ revision: r + 5 })],
    [write(put(key('c'), 'y')), succeedsWith({ revision: r + 6 })]
  ]
  const a = kv(key('a'), 'x', r + 2, r + 2, 1)
  const b = kv(key('b'), 'z', r + 1, r + 3, 2)
  const c = kv(key('c'), 'y', r + 4, r + 6, 3)
  return { steps, a, b, c }
}

const ranges: readonly StorageCase[] = [
  scriptedCase('a range can be sorted by each target, ascending or descending', scope => {
    const { steps, a, b, c } = threeKeys(scope)
    const sorted = (sortTarget: string, sortOrder: string, more: object = {}) =>
      range(scope.all.key, { end: scope.all.end, sortTarget, sortOrder, ...more })
    return [
      ...steps,
      [sorted('key', 'descend'), succeedsWith({ kvs: [c, b, a], count: 3, more: false })],
      [sorted('key', 'ascend'), succeedsWith({ kvs: [a, b, c] })],
      [sorted('version', 'descend'), succeedsWith({ kvs: [c, b, a] })],
      [sorted('create', 'ascend'), succeedsWith({ kvs: [b, a, c] })],
      [sorted('mod', 'descend'), succeedsWith({ kvs: [c, b, a] })],
      [sorted('value', 'ascend'), succeedsWith({ kvs: [a, c, b] })],
      [sorted('value', 'descend', { limit: 2 }), succeedsWith({ kvs: [b, c], count: 3, more: true })],
      [sorted('create', 'ascend', { limit: 1 }), succeedsWith({ kvs: [b], count: 3, more: true })]
    ]
  }),
  scriptedCase("revision bounds filter a range's results but not its count", scope => {
    const { steps, a, b, c } = threeKeys(scope)
    const { revision: r, all } = scope
    const bounded = (more: object) => range(all.key, { end: all.end, ...more })
    return [
      ...steps,
      [bounded({ minModRevision: r + 3 }), succeedsWith({ kvs: [b, c], count: 3 })],
      [bounded({ maxModRevision: r + 3 }), succeedsWith({ kvs: [a, b], count: 3 })],
      [bounded({ minCreateRevision: r + 2, maxCreateRevision: r + 2 }), succeedsWith({ kvs: [a], count: 3 })],
      [bounded({ minModRevision: r + 7 }), succeedsWith({ kvs: [], count: 3 })]
    ]
  })
]

const txns: readonly StorageCase[] = [
  scriptedCase('a comparison over a range must hold for every existing key', ({ key, all, revision: r }) => {
    const over = (target: 'version' | 'create', result: 'equal' | 'greater', operand: number) => ({
      ...compare(all.key, target, result, operand),
      end: all.end
    })
    return [
      [txn([over('version', 'equal', 0)], []), succeedsWith({ succeeded: true })],
      [txn([over('version', 'greater', 0)], []), succeedsWith({ succeeded: false })],
      [write(put(key('a')), put(key('b'))), succeedsWith({ revision: r + 1 })],
      [txn([over('version', 'equal', 1)], []), succeedsWith({ succeeded: true })],
      [write(put(key('b'))), succeedsWith({ revision: r + 2 })],
      [txn([over('version', 'equal', 1)], []), succeedsWith({ succeeded: false })],
      [txn([over('create', 'greater', r)], []), succeedsWith({ succeeded: true })]
    ]
  }),
  scriptedCase('a put can return the previous value, or keep the existing value', ({ key, revision: r }) => {
    const ignoring = { type: 'put', key: key('a'), value: new Uint8Array(0), ignoreValue: true } as const
    const first = kv(key('a'), '1', r + 1, r + 1, 1)
    return [
      [write(ignoring), rejectedWith('key not found', 'etcdserver: key not found')],
      [
        write({ ...put(key('a'), '1'), prevKv: true } as never),
        succeedsWith({ revision: r + 1, results: [{ type: 'put' }] })
      ],
      [
        write({ ...put(key('a'), '2'), prevKv: true } as never),
        succeedsWith({ revision: r + 2, results: [{ type: 'put', prev: first }] })
      ],
      [write(ignoring), succeedsWith({ revision: r + 3 })],
      [range(key('a')), succeedsWith({ kvs: [kv(key('a'), '2', r + 1, r + 3, 3)] })],
      [
        write({ ...put(key('a'), '3'), ignoreValue: true } as never),
        rejectedWith('value provided', 'etcdserver: value is provided')
      ],
      [
        write({ ...put(key('a'), '3'), lease: 77 } as never),
        rejectedWith('lease not found', 'etcdserver: requested lease not found')
      ],
      [range(key('a')), succeedsWith({ kvs: [kv(key('a'), '2', r + 1, r + 3, 3)], revision: r + 3 })]
    ]
  }),
  scriptedCase(
    'a nested transaction compares against the state before the outer one, and runs its branch in place',
    ({ key, revision: r }) => {
      const nested = (value: string) => ({
        type: 'txn' as const,
        compares: [compare(key('a'), 'value', 'equal', '1')],
        success: [put(key('b'), `yes ${value}`)],
        failure: [put(key('b'), `no ${value}`), get(key('a'))]
      })
      return [
        [write(put(key('a'), '1')), succeedsWith({ revision: r + 1 })],
        [
          write(put(key('a'), '2'), nested('x')),
          succeedsWith({
            revision: r + 2,
            results: [{ type: 'put' }, { type: 'txn', succeeded: true, results: [{ type: 'put' }] }]
          })
        ],
        [range(key('b')), succeedsWith({ kvs: [kv(key('b'), 'yes x', r + 2, r + 2, 1)] })],
        [
          write(nested('y'), del(key('a'))),
          succeedsWith({
            revision: r + 3,
            results: [
              {
                type: 'txn',
                succeeded: false,
                results: [
                  { type: 'put' },
                  { type: 'range', kvs: [kv(key('a'), '2', r + 1, r + 2, 2)], count: 1, more: false }
                ]
              },
              { type: 'delete', deleted: 1 }
            ]
          })
        ],
        [write(put(key('b'), 'w'), nested('z')), rejectedWith('duplicate key')],
        [range(key('b')), succeedsWith({ kvs: [kv(key('b'), 'no y', r + 2, r + 3, 2)], revision: r + 3 })]
      ]
    }
  )
]

const watches: readonly StorageCase[] = [
  {
    name: 'a watch can filter out puts or deletes',
    async run(t, storage, { key, all, revision: r }) {
      await storage.watch('deletes', { ...all, startRevision: r + 1, noPut: true })
      await storage.watch('puts', { ...all, startRevision: r + 1, noDelete: true })
      for (const op of [put(key('a'), '1'), del(key('a')), put(key('a'), '2'), put(key('b'), '3'), del(key('b'))]) {
        const [type, body] = write(op)
        await mustSucceed(storage, type, body)
      }
      t.strictSame(await waitForEvents(storage, 'deletes', 2), [
        `delete ${key('a')} @${r + 2}`,
        `delete ${key('b')} @${r + 5}`
      ])
      t.strictSame(await waitForEvents(storage, 'puts', 3), [
        `put ${key('a')} 1 @${r + 1}`,
        `put ${key('a')} 2 @${r + 3}`,
        `put ${key('b')} 3 @${r + 4}`
      ])
    }
  }
]

export const featureCases: readonly StorageCase[] = [...ranges, ...txns, ...watches]
