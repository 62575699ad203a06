import t from 'tap'
import { UnauthenticatedConnections } from '../../../../lib/io/http/node/unauthenticated-connections.js'

const limits = {
  connectionsMax: 4,
  connectionsPerAddressMax: 3,
  arrivalsPerSecondMax: 5,
  ageMsMax: 10_000,
  bytesPerConnectionMax: 100,
  bytesMax: 150,
  totalPerAddressMax: 7
}

/** Connections have names such as `a1`, where the letter is the client's address. */
function setUp() {
  const tracker = new UnauthenticatedConnections(limits)
  const ended: string[] = []
  const connect = (name: string, nowMs = 0) => {
    const connection = { bytesRead: 0, destroy: () => ended.push(name) }
    tracker.register(connection, name[0] as string, nowMs)
    return connection
  }
  return { tracker, ended, connect }
}

t.test('at a connection limit, the address with the most connections loses its oldest', async t => {
  const table: [come: string, ended: string][] = [
    ['a1 a2 a3 b1', ''],
    ['b1 a1 a2 a3 a4', 'a1'],
    ['b1 a1 a2 a3 c1 d1', 'a1 a2'],
    ['a1 a2 a3 a4 a5 a6', 'a1 a2 a6'] // The last connection exceeds the per-second limit.
  ]
  for (const [names, expected] of table) {
    const { connect, ended } = setUp()
    for (const name of names.split(' ')) connect(name)
    t.equal(ended.join(' '), expected, names)
  }
})

t.test('an authenticated connection is subject only to the limit on total connections per address', async t => {
  const { tracker, connect, ended } = setUp()
  const authenticated = [1, 2, 3, 4, 5, 6, 7].map(number => {
    const connection = connect(`a${number}`)
    tracker.markAuthenticated(connection)
    return connection
  })
  for (const connection of authenticated) tracker.charge(connection, 1000)
  tracker.sweep(60_000)
  t.strictSame(ended, [])
  const surplus = connect('a8')
  for (const connection of [surplus, ...authenticated.slice(0, 1)]) tracker.unregister(connection, 'a')
  connect('a9')
  t.strictSame(ended, ['a8'])
})

t.test('unauthenticated connections are closed when they exceed the age or byte limits', async t => {
  const { tracker, connect, ended } = setUp()
  const [small, first, second, large] = [connect('b1'), connect('a1', 5000), connect('a2', 5000), connect('c1', 5000)]
  large.bytesRead = 60
  tracker.charge(large, 41)
  t.strictSame(ended, ['c1'], 'the per-connection byte limit is enforced')
  Object.assign(small, { bytesRead: 70 })
  for (const connection of [first, second]) connection.bytesRead = 50
  tracker.sweep(6000)
  t.strictSame(ended, ['c1', 'a1'], 'the total byte limit is enforced')
  tracker.sweep(10_001)
  t.strictSame(ended, ['c1', 'a1', 'b1'])
})
