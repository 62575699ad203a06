// Tests that the comparison of each incident with its twin names the mechanism that the public report gives.

import t from 'tap'
import { reportLines } from '../../../../../lib/tools/study/index.js'
import { compare, readIncident } from './compare.js'

const mechanisms = {
  'dead-aggregated-api': /cannot tell what Namespace shop holds, because it cannot discover custom.metrics/,
  'dead-webhook': /could not call the webhook policy.example.com.* gave up Lease/,
  'flapping-link': /stepped down, because \S+ had reached term \d+ in elections without a pre-vote/,
  'kubelet-gets-old-list': /had listed it from a stale cache/,
  'nodes-lose-control-plane': /not ready, because its node was unreachable.* without a ready endpoint/,
  'out-of-cpu-storm': /rejected pod \S+ because node didn't have enough resource.* replicaset-controller created pod/,
  'priority-cascade': /scheduler deleted pod ingester.* had a higher priority/,
  'slow-store-costs-lease': /slowed the disk.* gave up Lease/,
  'slow-store-disk': /slowed the disk.* became the leader for term 2, because it had not heard from/,
  'statefulset-on-dead-node': /stays Terminating until worker-1's kubelet confirms/,
  'store-out-of-space': /cannot create pods for Job reports: .* database space exceeded/
}

/** With one seed, a Job's pod that starts a second later by luck would be the first difference. */
const seedCounts = { 'store-out-of-space': 2 }

for (const [name, mechanism] of Object.entries(mechanisms))
  t.test(`the comparison of ${name} with its twin names the mechanism`, async t => {
    const report = compare(readIncident(name), readIncident(`${name}-fixed`), [], seedCounts[name] ?? 1)
    t.match(reportLines(report, 400).join(' ').replace(/\s+/g, ' '), mechanism)
  })
