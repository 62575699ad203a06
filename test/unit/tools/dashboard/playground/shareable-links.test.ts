// Tests that playground links round-trip, and that invalid links and links from a newer version are rejected with an
// explanation.

import t from 'tap'
import { formatLink, readLink } from '../../../../../lib/tools/dashboard/playground/index.js'

const at = (atUs, action) => ({ atUs, deed: action })
const specialCharacters = 'a: "b, c:d&e=f" # 100 %\n- ~ + \u{1f600} <script>\r\n\t|>'

const links = [
  {
    text: 'seed=7&deeds=1:edit:configmaps/default/a:%7B%22data%22%3A%7B%22a%22%3Anull%2C%22b%22%3A%22c%3Dd%22%7D%7D',
    link: {
      seed: 7,
      deeds: [at(1000, { action: 'edit', key: 'configmaps/default/a', patch: { data: { a: null, b: 'c=d' } } })]
    }
  },
  {
    text: 'seed=7&deeds=1:scale:deployments/shop/web:0,2:restart:daemonsets/default/agent',
    link: {
      seed: 7,
      deeds: [
        at(1000, { action: 'scale', key: 'deployments/shop/web', replicas: 0 }),
        at(2000, { action: 'restart', key: 'daemonsets/default/agent' })
      ]
    }
  },
  {
    text: 'seed=7&schedulers=2',
    link: { seed: 7, deeds: [], replicas: { apiservers: 1, controllerManagers: 1, schedulers: 2 } }
  },
  {
    text: 'seed=7&apiservers=3&controller-managers=2&schedulers=3',
    link: { seed: 7, deeds: [], replicas: { apiservers: 3, controllerManagers: 2, schedulers: 3 } }
  },
  { text: 'seed=7', link: { seed: 7, deeds: [] } },
  {
    text: 'seed=0&at=25.187&span=8&view=messages',
    link: { seed: 0, deeds: [], at: { atUs: 25_187 }, spanUs: 8_000, view: 'messages' }
  },
  {
    text: 'seed=7&deeds=2500:kill:control-0:power,2500:kill:control-1/store:down,9000.001:cut:worker-2&at=9020.5',
    link: {
      seed: 7,
      deeds: [
        at(2_500_000, { action: 'kill', targets: ['control-0'], power: true }),
        at(2_500_000, { action: 'kill', targets: ['control-1/store'], stayDown: true }),
        at(9_000_001, { action: 'cut', targets: ['worker-2'] })
      ],
      at: { atUs: 9_020_500 }
    }
  },
  {
    text: 'seed=7&deeds=2000:cut:worker-2,put+/registry/pods%3A:kill:control-0,9000:heal&at=scheduler+status+409',
    link: {
      seed: 7,
      deeds: [
        at(2_000_000, { action: 'cut', targets: ['worker-2'] }),
        { words: 'put /registry/pods:', deed: { action: 'kill', targets: ['control-0'] } },
        at(9_000_000, { action: 'heal', targets: [], all: true })
      ],
      at: { words: 'scheduler status 409' }
    }
  },
  {
    text: 'seed=1&deeds=1:slow:a:50:b,2:slow:a:0.5,3:pause:a,4:resume:a,5:heal,6:heal:a:b,7:remove:pods/default/web',
    link: {
      seed: 1,
      deeds: [
        at(1000, { action: 'slow', targets: ['a', 'b'], delayMs: 50 }),
        at(2000, { action: 'slow', targets: ['a'], delayMs: 0.5 }),
        at(3000, { action: 'pause', targets: ['a'] }),
        at(4000, { action: 'resume', targets: ['a'] }),
        at(5000, { action: 'heal', targets: [], all: true }),
        at(6000, { action: 'heal', targets: ['a', 'b'] }),
        at(7000, { action: 'remove', key: 'pods/default/web' })
      ]
    }
  },
  {
    text: 'seed=7&deeds=1:timeout:a/store:b/store,2:drop:a/store:b/store:message=812,3:drop:b/store:a/store',
    link: {
      seed: 7,
      deeds: [
        at(1000, { action: 'timeout', targets: ['a/store', 'b/store'] }),
        at(2000, { action: 'drop', targets: ['a/store', 'b/store'], message: 812 }),
        at(3000, { action: 'drop', targets: ['b/store', 'a/store'] })
      ]
    }
  },
  {
    text: 'seed=7&deeds=1:apply:kind%3A+Pod~spec%3A~++a%3A+%7E',
    link: { seed: 7, deeds: [at(1000, { action: 'apply', text: 'kind: Pod\nspec:\n  a: ~' })] }
  },
  {
    text: 'seed=7&deeds=1:cut:store%3Aleader:a%2Cb:one-way=true:for=10s,2:kill:pod/app%3Dweb:pick=50%25:seed=3,3:shutdown:a:grace=0%3D5s,4:heal:all=false',
    link: {
      seed: 7,
      deeds: [
        at(1000, { action: 'cut', targets: ['store:leader', 'a,b'], oneWay: true, forMs: 10_000 }),
        at(2000, { action: 'kill', targets: ['pod/app=web'], pick: '50%', seed: 3 }),
        at(3000, { action: 'shutdown', targets: ['a'], graces: [{ priority: 0, seconds: 5 }] }),
        at(4000, { action: 'heal', targets: [] })
      ]
    }
  },
  { text: 'sim=kubernetes:7', link: { sim: { workload: 'kubernetes', seed: 7, options: {} } } },
  {
    text: 'sim=kv:12&for=5000&faults=none&strikes=1,5&clients=2&watchers=0&operations=9&at=1&view=raft',
    link: {
      sim: {
        workload: 'kv',
        seed: 12,
        options: { forMs: 5000, faults: [], strikes: [1, 5], clients: 2, watchers: 0, operations: 9 }
      },
      atUs: 1000,
      view: 'raft'
    }
  }
]

t.test('formatting and parsing a link returns the original run', async t => {
  for (const { text, link } of links) {
    t.equal(formatLink(link), text)
    t.strictSame(readLink(`#${text}`), link, text)
  }
  const written = { seed: 7, deeds: [at(1, { action: 'apply', text: specialCharacters })] }
  t.strictSame(readLink(formatLink(written)), written, 'arbitrary text round-trips')
  t.match(formatLink(written), /^[\x21-\x7e]+$/, 'a link contains only printable ASCII characters')
  t.strictSame(readLink(''), { seed: 7, deeds: [] }, 'an empty link selects the default seed')
})

t.test('an invalid link is rejected with a specific error message', async t => {
  const rows = [
    ['seed=x', /invalid: seed must be a whole number/],
    ['seed=4294967296', /invalid: seed/],
    ['schedulers=0', /invalid: schedulers must be a whole number from 1 to 3/],
    ['apiservers=4', /invalid: apiservers must be/],
    ['seed=-1', /invalid: seed/],
    ['seed=7&seed=8', /invalid: seed appears twice/],
    ['seed', /invalid: "seed" is not a name=value pair/],
    ['seed=7&at=1e9', /invalid: times/],
    ['seed=7&at=3600001', /invalid: times.*up to one hour/],
    ['seed=7&view=%3Cscript%3E', /invalid: view/],
    ['seed=7&deeds=kill', /invalid: each action needs a time and a name/],
    ['seed=7&deeds=-1:heal', /invalid: times/],
    ['seed=7&deeds=1:kill', /invalid: kill needs a target/],
    ['seed=7&deeds=1:kill:%', /invalid: it contains a bad percent escape/],
    ['seed=7&deeds=2:pause:a,1:pause:a', /invalid: its actions are not in time order/],
    ['seed=7&deeds=2:pause:a,lost:heal,1:pause:a', /invalid: its actions are not in time order/],
    ['seed=7&deeds=1:slow:a:9999999999', /invalid: delayMs: expected at most/],
    [`seed=7&deeds=${Array.from({ length: 201 }, () => '1:heal').join(',')}`, /invalid: it has more than 200 actions/],
    [`seed=7&deeds=1:apply:${'a'.repeat(20_000)}`, /invalid: it is longer/],
    ['seed=7&deeds=1:pause:a:for=soon', /invalid: for: expected a duration/],
    ['seed=7&deeds=1:timeout', /invalid: timeout takes 1 to 9 store members/],
    ['seed=7&deeds=1:timeout:a:for=1s', /invalid: timeout has no option for/],
    ['seed=7&deeds=1:drop:a:a', /invalid: drop takes two store members/],
    ['seed=7&deeds=1:drop:a:b:message=x', /invalid: drop takes a message number/],
    ['seed=7&deeds=1:burn:a', /newer version.*does not support the action "burn"/],
    ['seed=7&colour=red', /newer version.*does not support "colour"/],
    ['sim=kubernetes', /invalid: the seed/],
    ['sim=<b>:7', /invalid: sim must name a workload/],
    ['sim=kv:7&deeds=1:heal', /newer version.*does not support "deeds"/]
  ]
  for (const [text, expectedError] of rows) {
    const link = readLink(text)
    t.type(link, 'string', text.slice(0, 60))
    t.match(link, expectedError)
  }
})

t.test('no link is produced for a run that exceeds the limits', async t => {
  const deeds = Array.from({ length: 201 }, () => at(1000, { action: 'heal', targets: [], all: true }))
  t.equal(formatLink({ seed: 7, deeds }), undefined)
  t.equal(formatLink({ seed: 7, deeds: [at(1, { action: 'apply', text: 'é'.repeat(5_000) })] }), undefined)
  t.equal(formatLink({ seed: 7, deeds: [], at: { atUs: 3_600_000_001 } }), undefined)
  t.equal(formatLink({ sim: { workload: 'kv', seed: 7, options: { forMs: 3_600_001 } } }), undefined)
})
