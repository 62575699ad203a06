import t from 'tap'
import { select } from '../../../../lib/kubernetes/controllers/selection.js'

const named = ['garbage-collector', 'job-controller', 'replication-controller', 'endpointslicemirroring-controller']
const all = named.map(name => ({ name }))

t.test('the --controllers flag enables and disables controllers by name', async t => {
  const rows: readonly (readonly [wanted: string, found: readonly string[]])[] = [
    ['*', named],
    ['', []],
    ['job-controller', ['job-controller']],
    ['*,-job-controller', named.filter(name => name !== 'job-controller')],
    ['-job-controller,*', named.filter(name => name !== 'job-controller')],
    ['-job-controller', []],
    // Upstream's names for the controllers are also accepted.
    ['garbage-collector-controller', ['garbage-collector']],
    ['replicationcontroller-controller,endpointslice-mirroring-controller', named.slice(2)]
  ]
  for (const [wanted, found] of rows) {
    const selection = select(all, wanted === '' ? [] : wanted.split(','))
    t.strictSame(selection.ok && selection.selected.map(({ name }) => name), found, wanted)
  }
  t.match(select(all, ['*', '-nope']), {
    ok: false,
    problem: /no controller is called -nope; there are endpointslicemirroring-controller, garbage/
  })
})
