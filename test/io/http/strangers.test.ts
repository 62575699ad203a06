import t from 'tap'
import { Strangers } from '../../../lib/io/http/node/strangers.js'

const limits = {
  connectionsMax: 4,
  connectionsOfOneMax: 3,
  arrivalsPerSecondMax: 5,
  ageMsMax: 10_000,
  bytesOfOneMax: 100,
  bytesMax: 150,
  knownOfOneMax: 7
}

/** Connections have names such as `a1`, where the letter is the client's address. */
function door() {
  const strangers = new Strangers(limits)
  const ended: string[] = []
  const come = (name: string, nowMs = 0) => {
    const connection = { bytesRead: 0, destroy: () => ended.push(name) }
    strangers.arrived(connection, name[0] as string, nowMs)
    return connection
  }
  return { strangers, ended, come }
}

t.test('at a connection limit, the address with the most connections loses its oldest', async t => {
  const table: [come: string, ended: string][] = [
    ['a1 a2 a3 b1', ''],
    ['b1 a1 a2 a3 a4', 'a1'],
    ['b1 a1 a2 a3 c1 d1', 'a1 a2'],
    ['a1 a2 a3 a4 a5 a6', 'a1 a2 a6'] // The last connection exceeds the per-second limit.
  ]
  for (const [names, wanted] of table) {
    const { come, ended } = door()
    for (const name of names.split(' ')) come(name)
    t.equal(ended.join(' '), wanted, names)
  }
})

t.test('an authenticated connection only counts towards the total for its address', async t => {
  const { strangers, come, ended } = door()
  const known = [1, 2, 3, 4, 5, 6, 7].map(number => {
    const connection = come(`a${number}`)
    strangers.proved(connection)
    return connection
  })
  for (const connection of known) strangers.charge(connection, 1000)
  strangers.sweep(60_000)
  t.strictSame(ended, [])
  const surplus = come('a8')
  for (const connection of [surplus, ...known.slice(0, 1)]) strangers.closed(connection, 'a')
  come('a9')
  t.strictSame(ended, ['a8'])
})

t.test('unauthenticated connections are closed when they exceed the age or byte limits', async t => {
  const { strangers, come, ended } = door()
  const [small, first, second, large] = [come('b1'), come('a1', 5000), come('a2', 5000), come('c1', 5000)]
  large.bytesRead = 60
  strangers.charge(large, 41)
  t.strictSame(ended, ['c1'], 'the per-connection byte limit is enforced')
  Object.assign(small, { bytesRead: 70 })
  for (const connection of [first, second]) connection.bytesRead = 50
  strangers.sweep(6000)
  t.strictSame(ended, ['c1', 'a1'], 'the total byte limit is enforced')
  strangers.sweep(10_001)
  t.strictSame(ended, ['c1', 'a1', 'b1'])
})
