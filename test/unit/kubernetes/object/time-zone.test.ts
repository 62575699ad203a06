// Tests that time zone names are validated like Go's time.LoadLocation on Linux.

import t from 'tap'
import { checkZoneName, zoneOffsetMinutes } from '../../../../lib/kubernetes/object/index.js'
import { zoneNamesByDirectory } from '../../../../lib/kubernetes/object/time-zone-names.js'

t.test('every valid time zone name has an offset on this version of Node', async t => {
  const listed = Object.entries(zoneNamesByDirectory).flatMap(([directory, names]) =>
    names.split(/\s+/).map(name => (directory === '' ? name : `${directory}/${name}`))
  )
  const zones = [...listed, '', 'Local', 'posixrules', 'posix/Europe/Berlin']
  t.strictSame(
    zones.filter(zone => checkZoneName(zone) !== undefined || zoneOffsetMinutes(zone, 0) === undefined),
    []
  )
})

t.test("an invalid time zone name is rejected with Go's error", async t => {
  for (const zone of [
    'PST',
    'IST',
    'utc',
    'america/new_york',
    '+0100',
    'SystemV/EST5',
    'US/Pacific-New',
    'constructor'
  ])
    t.equal(checkZoneName(zone), `unknown time zone ${zone}`)
  t.strictSame(['America', 'UTC/x', 'a..b'].map(checkZoneName), [
    'is a directory',
    'not a directory',
    'time: invalid location name'
  ])
})
