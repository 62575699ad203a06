// Tests that readFault accepts both ways to write a fault, and reports the path of each invalid field.

import t from 'tap'
import { catalogue, type FieldPath, faultOptionsOf, formatFault, readFault } from '../../../lib/faults/index.js'

t.test('readFault accepts human-readable and normalized options, and formatFault prints them as a command', async t => {
  const table: [object, object, string][] = [
    [
      { action: 'slow', targets: ['a'], by: '1.5s', for: '2m' },
      { delayMs: 1500, forMs: 120_000 },
      'slow a --by 1500ms --for 2m'
    ],
    [{ action: 'slow', targets: ['a'] }, { delayMs: 50 }, 'slow a --by 50ms'],
    [
      { action: 'pause', targets: ['w*'], stayDown: false, pick: '50%', seed: '7' },
      { pick: '50%', seed: 7 },
      "pause 'w*' --pick 50% --seed 7"
    ],
    [{ action: 'cut', targets: ['a,b', 'c'], oneWay: true, forMs: undefined }, { oneWay: true }, 'cut a,b c --one-way'],
    [
      { action: 'shutdown', targets: ['a'], grace: '0=1m' },
      { graces: [{ priority: 0, seconds: 60 }] },
      'shutdown a --grace 0=60s'
    ],
    [{ action: 'heal', all: true }, { all: true }, 'heal --all']
  ]
  for (const [input, options, command] of table) {
    const { action, targets: _, ...read } = readFault(input)
    t.strictSame(read, options, action)
    t.equal(formatFault(readFault(input)), command)
    t.strictSame(readFault(readFault(input)), readFault(input))
  }
})

t.test('readFault reports the reason and the field path for an invalid fault', async t => {
  const kill = { action: 'kill', targets: ['a'] }
  const table: [unknown, FieldPath, RegExp][] = [
    [null, [], /a fault must be an object/],
    [{}, [], /needs an action: kill/],
    [{ action: 'constructor' }, ['action'], /there is no fault "constructor"/],
    [{ action: 'kill' }, ['targets'], /kill needs a target/],
    [{ action: 'kill', targets: 'a' }, ['targets'], /a list of names/],
    [{ action: 'kill', targets: ['a', 'b'] }, ['targets', 1], /one target at most/],
    [{ action: 'cut', targets: ['a', 7] }, ['targets', 1], /cut needs a target/],
    [{ action: 'kill', targets: ['a,'] }, ['targets', 0], /is not a valid target/],
    [{ action: 'kill', targets: ['a'.repeat(5000)] }, ['targets', 0], /at most 4096 characters/],
    [{ action: 'kill', targets: ['pod/a,b'] }, ['targets', 0], /mixes pods/],
    [{ action: 'kill', targets: ['pod/a=(b'] }, ['targets', 0], /not a valid label selector/],
    [{ action: 'shutdown', targets: ['pod/a'] }, ['targets', 0], /name the node/],
    [{ action: 'exhaust', targets: ['a', 'cpu'] }, ['targets', 1], /memory, disk, pids/],
    [{ ...kill, colour: 'red' }, ['colour'], /kill has no option colour: it has stayDown/],
    [{ ...kill, colour: false }, ['colour'], /no option/],
    [{ ...kill, for: 10 }, ['for'], /a duration such as/],
    [{ ...kill, forMs: '10s' }, ['forMs'], /a number of milliseconds/],
    [{ ...kill, forMs: -1 }, ['forMs'], /a duration such as/],
    [{ ...kill, for: '30d' }, ['for'], /at most 24 days/],
    [{ ...kill, for: '1s', forMs: 1 }, ['forMs'], /are the same option/],
    [{ ...kill, power: 'yes' }, ['power'], /true or false/],
    [{ ...kill, pick: '200%' }, ['pick'], /a percentage such as 50%/],
    [{ ...kill, seed: 1 }, ['seed'], /add pick/],
    [{ ...kill, id: 'a b' }, ['id'], /letters, digits/],
    [{ action: 'shutdown', targets: ['a'], graces: [null] }, ['graces'], /priorities with durations/],
    [{ action: 'heal', targets: ['a'], all: true }, ['all'], /not both/]
  ]
  for (const [value, path, message] of table) {
    let error: any
    try {
      readFault(value)
    } catch (thrown) {
      error = thrown
    }
    t.match(error?.message, message)
    t.strictSame(error?.path, path)
  }
})

t.test('every fault accepts a duration, and each option has the same type in all faults', async t => {
  const types = new Map<string, string>()
  for (const kind of catalogue) {
    t.equal('forMs' in faultOptionsOf(kind), kind.endsFaults !== true, kind.name)
    for (const [field, { type }] of Object.entries(faultOptionsOf(kind))) {
      t.equal(
        types.get(field) ?? type,
        type,
        `the option ${field} of ${kind.name} has the same type as in other faults`
      )
      types.set(field, type)
    }
  }
})
