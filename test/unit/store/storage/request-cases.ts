// Conformance cases for the guarantees that the API server needs from ranges, transactions and compaction. The error
// messages are etcd's (api/v3rpc/rpctypes), because clients compare them.

import {
  type CaseScope,
  compare,
  del,
  get,
  kv,
  put,
  range,
  rejectedWith,
  type StorageCase,
  scriptedCase,
  succeedsWith,
  txn,
  write
} from './harness.js'

const none = { kvs: [], count: 0, more: false }

const ranges: readonly StorageCase[] = [
  scriptedCase('reading a missing key returns an empty result', ({ key, all, revision: r }) => [
    [range(key('a')), succeedsWith({ ...none, revision: r })],
    [range(all.key, { end: all.end }), succeedsWith({ ...none, revision: r })]
  ]),
  scriptedCase(
    "each put creates one revision, and updates the key's create revision, mod revision and version",
    ({ key, revision: r }) => [
      [write(put(key('a'), '1')), succeedsWith({ succeeded: true, revision: r + 1 })],
      [
        range(key('a')),
        succeedsWith({ kvs: [kv(key('a'), '1', r + 1, r + 1, 1)], count: 1, more: false, revision: r + 1 })
      ],
      [write(put(key('a'), '2')), succeedsWith({ succeeded: true, revision: r + 2 })],
      [range(key('a')), succeedsWith({ kvs: [kv(key('a'), '2', r + 1, r + 2, 2)] })],
      [write(del(key('a'))), succeedsWith({ revision: r + 3 })],
      [range(key('a')), succeedsWith({ ...none, revision: r + 3 })],
      [write(put(key('a'), '3')), succeedsWith({ revision: r + 4 })],
      [range(key('a')), succeedsWith({ kvs: [kv(key('a'), '3', r + 4, r + 4, 1)] })]
    ]
  ),
  scriptedCase(
    'a range returns keys in byte order, including its start and excluding its end',
    ({ key, all, revision: r }) => {
      const at = r + 1
      const b = kv(key('b'), '1', at, at, 1)
      const b0 = kv(`${key('b')}\0`, '2', at, at, 1)
      const bang = kv(key('b!'), '3', at, at, 1)
      const high = kv(key('b\u00ff'), '4', at, at, 1)
      const c = kv(key('c'), '5', at, at, 1)
      return [
        [write(...[c, high, b, bang, b0].map(({ key, value }) => put(key, value))), succeedsWith({ revision: at })],
        [range(all.key, { end: all.end }), succeedsWith({ kvs: [b, b0, bang, high, c], count: 5, more: false })],
        [range(key('b'), { end: key('c') }), succeedsWith({ kvs: [b, b0, bang, high], count: 4 })],
        [range(key('b')), succeedsWith({ kvs: [b], count: 1 })],
        [range(key('b!'), { end: all.end }), succeedsWith({ kvs: [bang, high, c] })],
        [range(key('c'), { end: key('b') }), succeedsWith(none)]
      ]
    }
  ),
  scriptedCase(
    'a limit truncates the results but not the count, and the next page starts after the last key',
    ({ key, all, revision: r }) => [
      [write(put(key('a')), put(key('b')), put(key('c'))), succeedsWith({ revision: r + 1 })],
      [
        range(all.key, { end: all.end, limit: 2 }),
        succeedsWith({
          kvs: [kv(key('a'), 'v', r + 1, r + 1, 1), kv(key('b'), 'v', r + 1, r + 1, 1)],
          count: 3,
          more: true
        })
      ],
      [
        range(`${key('b')}\0`, { end: all.end, limit: 2 }),
        succeedsWith({ kvs: [kv(key('c'), 'v', r + 1, r + 1, 1)], count: 1, more: false })
      ],
      [range(all.key, { end: all.end, limit: 3 }), succeedsWith({ count: 3, more: false })],
      [range(all.key, { end: all.end, countOnly: true }), succeedsWith(counted(3, r + 1))],
      [
        range(all.key, { end: all.end, limit: 1, keysOnly: true }),
        succeedsWith({ kvs: [kv(key('a'), '', r + 1, r + 1, 1)], count: 3, more: true })
      ]
    ]
  ),
  scriptedCase('a read at an uncompacted revision is not affected by later writes', ({ key, all, revision: r }) => [
    [write(put(key('a'), '1'), put(key('b'), '1')), succeedsWith({ revision: r + 1 })],
    [write(put(key('a'), '2')), succeedsWith({ revision: r + 2 })],
    [write(del(key('b'))), succeedsWith({ revision: r + 3 })],
    [
      range(all.key, { end: all.end, revision: r + 1 }),
      succeedsWith({
        kvs: [kv(key('a'), '1', r + 1, r + 1, 1), kv(key('b'), '1', r + 1, r + 1, 1)],
        count: 2,
        revision: r + 3
      })
    ],
    [
      range(all.key, { end: all.end, revision: r + 2, limit: 1 }),
      succeedsWith({ kvs: [kv(key('a'), '2', r + 1, r + 2, 2)], count: 2, more: true })
    ],
    [
      range(all.key, { end: all.end, revision: r + 3 }),
      succeedsWith({ kvs: [kv(key('a'), '2', r + 1, r + 2, 2)], count: 1 })
    ],
    [range(all.key, { end: all.end, revision: 0 }), succeedsWith({ count: 1 })]
  ]),
  scriptedCase('a read at a future revision is rejected', ({ key, revision: r }) => [
    [
      range(key('a'), { revision: r + 1 }),
      rejectedWith('future revision', 'etcdserver: mvcc: required revision is a future revision')
    ],
    [write(put(key('a'))), succeedsWith({ revision: r + 1 })],
    [range(key('a'), { revision: r + 1 }), succeedsWith({ count: 1 })]
  ]),
  {
    name: 'a value can contain any bytes, and can be empty or large',
    async run(t, storage, { key }) {
      const every = Uint8Array.from({ length: 256 }, (_, at) => at)
      const large = new Uint8Array(1 << 20).fill(7)
      for (const value of [every, large, new Uint8Array(0)]) {
        const put = { type: 'put', key: key('a'), value }
        t.hasStrict(await storage.ask('txn', { compares: [], success: [put], failure: [] }), { ok: true })
        const read = await storage.ask('range', { key: key('a') })
        t.ok(
          read.ok && Buffer.from(read.value.kvs[0].value).equals(value),
          `a value of ${value.length} bytes is read back unchanged`
        )
      }
    }
  }
]

const counted = (count: number, revision: number) => ({ kvs: [], count, revision })

/**
 * Comparisons for a key that was put twice, so that its version and revisions differ. Each row has a comparison and
 * whether it holds.
 */
const comparisons = ({ key, revision: r }: CaseScope) => {
  const a = key('a')
  const absent = key('absent')
  return [
    [compare(a, 'version', 'equal', 2), true],
    [compare(a, 'version', 'greater', 2), false],
    [compare(a, 'version', 'less', 3), true],
    [compare(a, 'version', 'notEqual', 2), false],
    [compare(a, 'create', 'equal', r + 1), true],
    [compare(a, 'create', 'greater', r), true],
    [compare(a, 'mod', 'equal', r + 2), true],
    [compare(a, 'mod', 'less', r + 2), false],
    [compare(a, 'mod', 'notEqual', r + 1), true],
    [compare(a, 'lease', 'equal', 0), true],
    [compare(a, 'value', 'equal', 'two'), true],
    [compare(a, 'value', 'equal', 'tw'), false],
    [compare(a, 'value', 'greater', 'tw'), true],
    [compare(a, 'value', 'less', 'u'), true],
    [compare(a, 'value', 'notEqual', 'one'), true],
    [compare(absent, 'version', 'equal', 0), true],
    [compare(absent, 'create', 'equal', 0), true],
    [compare(absent, 'mod', 'equal', 0), true],
    [compare(absent, 'mod', 'greater', 0), false],
    [compare(absent, 'create', 'less', 1), true],
    [compare(absent, 'value', 'equal', ''), false],
    [compare(absent, 'value', 'notEqual', 'x'), false]
  ] as const
}

const txns: readonly StorageCase[] = [
  scriptedCase('every kind of comparison works on existing and on missing keys', scope => [
    [write(put(scope.key('a'), 'one')), succeedsWith({ succeeded: true })],
    [write(put(scope.key('a'), 'two')), succeedsWith({ succeeded: true })],
    ...comparisons(scope).map(
      ([comparison, holds]) =>
        [txn([comparison], []), succeedsWith({ succeeded: holds, revision: scope.revision + 2 })] as const
    )
  ]),
  scriptedCase('a transaction runs its failure branch unless all comparisons hold', ({ key, revision: r }) => [
    [write(put(key('a'), '1')), succeedsWith({ revision: r + 1 })],
    [
      txn(
        [compare(key('a'), 'mod', 'equal', r + 1), compare(key('b'), 'mod', 'greater', 0)],
        [put(key('a'), '2')],
        [get(key('a'))]
      ),
      succeedsWith({
        succeeded: false,
        revision: r + 1,
        results: [{ type: 'range', kvs: [kv(key('a'), '1', r + 1, r + 1, 1)], count: 1, more: false }]
      })
    ],
    [
      txn([compare(key('a'), 'mod', 'equal', r + 1)], [put(key('a'), '2')], [del(key('a'))]),
      succeedsWith({ succeeded: true, revision: r + 2 })
    ],
    [range(key('a')), succeedsWith({ kvs: [kv(key('a'), '2', r + 1, r + 2, 2)] })],
    [
      txn([compare(key('a'), 'mod', 'equal', r + 1)], [put(key('a'), '3')], [put(key('b'), 'else')]),
      succeedsWith({ succeeded: false, revision: r + 3 })
    ],
    [range(key('b')), succeedsWith({ kvs: [kv(key('b'), 'else', r + 3, r + 3, 1)] })]
  ]),
  scriptedCase(
    'a transaction creates one revision, and each operation sees the earlier ones',
    ({ key, all, revision: r }) => [
      [
        write(
          put(key('a'), '1'),
          put(key('b'), '1'),
          get(all.key, { end: all.end, limit: 1 }),
          del(key('c')),
          get(key('b'))
        ),
        succeedsWith({
          revision: r + 1,
          results: [
            { type: 'put' },
            { type: 'put' },
            { type: 'range', kvs: [kv(key('a'), '1', r + 1, r + 1, 1)], count: 2, more: true },
            { type: 'delete', deleted: 0, prevs: [] },
            { type: 'range', kvs: [kv(key('b'), '1', r + 1, r + 1, 1)], count: 1, more: false }
          ]
        })
      ],
      [range(key('b')), succeedsWith({ kvs: [kv(key('b'), '1', r + 1, r + 1, 1)] })]
    ]
  ),
  scriptedCase(
    'a delete returns the number of deleted keys, and their previous values on request',
    ({ key, all, revision: r }) => {
      const a = kv(key('a'), '1', r + 1, r + 1, 1)
      const b = kv(key('b'), '2', r + 1, r + 1, 1)
      return [
        [write(put(key('a'), '1'), put(key('b'), '2'), put(key('c'), '3')), succeedsWith({ revision: r + 1 })],
        [write(del(key('c'))), succeedsWith({ revision: r + 2, results: [{ type: 'delete', deleted: 1, prevs: [] }] })],
        [
          write(del(all.key, { end: all.end, prevKv: true })),
          succeedsWith({ revision: r + 3, results: [{ type: 'delete', deleted: 2, prevs: [a, b] }] })
        ],
        [range(all.key, { end: all.end }), succeedsWith({ ...none, revision: r + 3 })],
        [range(all.key, { end: all.end, revision: r + 2 }), succeedsWith({ count: 2 })]
      ]
    }
  ),
  scriptedCase('a transaction that changes nothing creates no revision', ({ key, revision: r }) => [
    [write(del(key('a'))), succeedsWith({ revision: r, results: [{ type: 'delete', deleted: 0, prevs: [] }] })],
    [write(get(key('a'))), succeedsWith({ succeeded: true, revision: r })],
    [write(), succeedsWith({ succeeded: true, revision: r, results: [] })]
  ]),
  scriptedCase(
    'a transaction with a duplicate or empty key is rejected without any effect',
    ({ key, all, revision: r }) => [
      [
        write(put(key('a')), put(key('b')), put(key('a'))),
        rejectedWith('duplicate key', 'etcdserver: duplicate key given in txn request')
      ],
      [write(put(key('b')), del(all.key, { end: all.end })), rejectedWith('duplicate key')],
      [write(put(key('a')), put('')), rejectedWith('empty key', 'etcdserver: key is not provided')],
      [range(''), rejectedWith('empty key')],
      [range(all.key, { end: all.end }), succeedsWith({ ...none, revision: r })]
    ]
  ),
  scriptedCase('a transaction can have at most 128 operations', ({ key, all, revision: r }) => {
    const puts = (count: number) => Array.from({ length: count }, (_, at) => put(key(String(at))))
    return [
      [write(...puts(129)), rejectedWith('too many ops', 'etcdserver: too many operations in txn request')],
      [write(...puts(128)), succeedsWith({ revision: r + 1 })],
      [range(all.key, { end: all.end, countOnly: true }), succeedsWith(counted(128, r + 1))]
    ]
  }),
  {
    name: 'concurrent compare-and-swap increments each apply exactly once',
    async run(t, storage, { key, revision }) {
      const counter = key('counter')
      let conflicts = 0
      const increments = async (count: number): Promise<void> => {
        for (let done = 0; done < count;) {
          const read = await storage.ask('range', { key: counter })
          if (!read.ok) throw new Error(JSON.stringify(read.error))
          const { modRevision = 0, value } = read.value.kvs[0] ?? {}
          const next = Number(value === undefined ? 0 : Buffer.from(value).toString()) + 1
          const [type, body] = txn([compare(counter, 'mod', 'equal', modRevision)], [put(counter, String(next))])
          const wrote = await storage.ask(type, body)
          if (!wrote.ok) throw new Error(JSON.stringify(wrote.error))
          if (wrote.value.succeeded) done++
          else conflicts++
        }
      }
      await Promise.all([increments(5), increments(5), increments(5), increments(5)])
      const read = await storage.ask('range', { key: counter })
      t.hasStrict(read.ok && read.value.kvs[0], {
        version: 20,
        createRevision: revision + 1,
        modRevision: revision + 20
      })
      t.equal(
        read.ok && Buffer.from(read.value.kvs[0].value).toString(),
        '20',
        `the counter is exact after ${conflicts} conflicts`
      )
    }
  },
  {
    name: 'the current revision is that of the latest acknowledged write, and never decreases',
    async run(t, storage, { key, revision: r }) {
      let last = r
      for (let at = 1; at <= 10; at++) {
        const [type, body] = write(put(key('a'), String(at)))
        const outcomes = await Promise.all([storage.ask(type, body), storage.ask('revision')])
        const now = await storage.ask('revision')
        if (!outcomes[0].ok || !outcomes[1].ok || !now.ok) throw new Error(JSON.stringify([outcomes, now]))
        t.equal(now.value.revision, r + at)
        t.ok(
          outcomes[1].value.revision >= last && outcomes[1].value.revision <= r + at,
          'a concurrent read returns the revision before or after the write'
        )
        last = now.value.revision
      }
    }
  }
]

const compaction: readonly StorageCase[] = [
  scriptedCase('compaction removes only the history before its revision', ({ key, revision: r }) => [
    [write(put(key('a'), '1')), succeedsWith({ revision: r + 1 })],
    [write(put(key('a'), '2'), put(key('b'), '1')), succeedsWith({ revision: r + 2 })],
    [write(del(key('b'))), succeedsWith({ revision: r + 3 })],
    [['compact', { revision: r + 2 }], succeedsWith({ revision: r + 3 })],
    [
      range(key('a'), { revision: r + 1 }),
      rejectedWith('compacted', 'etcdserver: mvcc: required revision has been compacted')
    ],
    [range(key('a'), { revision: r + 2 }), succeedsWith({ kvs: [kv(key('a'), '2', r + 1, r + 2, 2)] })],
    [range(key('b'), { revision: r + 2 }), succeedsWith({ count: 1 })],
    [range(key('a')), succeedsWith({ kvs: [kv(key('a'), '2', r + 1, r + 2, 2)], revision: r + 3 })],
    [['compact', { revision: r + 1 }], rejectedWith('compacted')],
    [['compact', { revision: r + 2 }], rejectedWith('compacted')],
    [['compact', { revision: r + 4 }], rejectedWith('future revision')],
    [['compact', { revision: r + 3 }], succeedsWith({ revision: r + 3 })],
    [write(put(key('a'), '3')), succeedsWith({ revision: r + 4 })]
  ])
]

export const requestCases: readonly StorageCase[] = [...ranges, ...txns, ...compaction]
