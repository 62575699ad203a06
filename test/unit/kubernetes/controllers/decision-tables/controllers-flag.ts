import t from 'tap'
import { select } from '../../../../../lib/kubernetes/controllers/controllers-flag.js'

const controllerNames = [
  'garbage-collector',
  'job-controller',
  'replication-controller',
  'endpointslicemirroring-controller'
]
const all = controllerNames.map(name => ({ name }))

t.test('the --controllers flag enables and disables controllers by name', async t => {
  const rows: readonly (readonly [wanted: string, found: readonly string[]])[] = [
    ['*', controllerNames],
    ['', []],
    ['job-controller', ['job-controller']],
    ['*,-job-controller', controllerNames.filter(name => name !== 'job-controller')],
    ['-job-controller,*', controllerNames.filter(name => name !== 'job-controller')],
    ['-job-controller', []],
    // Upstream's names for the controllers are also accepted.
    ['garbage-collector-controller', ['garbage-collector']],
    ['replicationcontroller-controller,endpointslice-mirroring-controller', controllerNames.slice(2)]
  ]
  for (const [flagValue, expected] of rows) {
    const selection = select(all, flagValue === '' ? [] : flagValue.split(','))
    t.strictSame(selection.ok && selection.selected.map(({ name }) => name), expected, flagValue)
  }
  t.match(select(all, ['*', '-nope']), {
    ok: false,
    problem: /no controller is called -nope; there are endpointslicemirroring-controller, garbage/
  })
})
