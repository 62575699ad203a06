// Tests that `kabuki check` reaches the same verdict on the files of `kabuki sim --out`. `chaos run` uses the same
// clients and format.

import t from 'tap'
import { runSeed as runCluster } from '../../../../lib/hosts/simulator/node/cluster-seed.js'
import { runSeed as runStore } from '../../../../lib/hosts/simulator/node/store-seed.js'
import { checkHistory, decodeHistory } from '../../../../lib/tools/checkers/index.js'
import { historyFiles } from '../../../../lib/tools/sim-command/search/history-files.js'
import { workloads } from '../../../../lib/tools/sim-command/workloads/index.js'
import { skipUnlessLong } from '../../../support/long.js'

for (const [workload, { scope }] of Object.entries(workloads))
  t.test(workload, { skip: scope === 'store' && skipUnlessLong }, async t => {
    const result = (scope === 'store' ? runStore : runCluster)(1, {
      workload,
      options: { forMs: 4_000 },
      history: true
    })
    t.strictSame(result.violations, [])
    const [[, text]] = historyFiles({ title: workload, ...result })
    const decoded = decodeHistory(text.split('\n'))
    t.equal(typeof decoded === 'string' ? decoded : checkHistory(decoded).verdict, 'passed')
  })
