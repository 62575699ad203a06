// Tests the systems of the search benchmark. The correct version of each passes, and no planted bug shows without
// faults.

import { readFileSync } from 'node:fs'
import t from 'tap'
import { bugs } from '../../../../bench/protocols/index.js'
import { isLong } from '../../../support/long.js'
import { loadSource, simulateSeed } from './fixture-run-user-files.js'

const correctVersionSeeds = isLong ? 50 : 1

const load = (protocol: string, bug?: string) =>
  loadSource(`import { systemOf } from './protocol.js'; export default systemOf(${JSON.stringify(bug)})`, {
    'protocol.ts': readFileSync(`bench/protocols/${protocol}.ts`, 'utf8')
  })

const problemOf = ({ verdict }: ReturnType<typeof simulateSeed>): string | undefined =>
  verdict.failure?.guarantee ?? verdict.unknown

for (const protocol of new Set(bugs.map(({ protocol }) => protocol)))
  t.test(protocol, async t => {
    const correctVersion = await load(protocol)
    for (let seed = 1; seed <= correctVersionSeeds; seed++)
      t.equal(problemOf(simulateSeed(correctVersion, seed)), undefined, `the correct version passes seed ${seed}`)
    for (const { bug } of bugs.filter(row => row.protocol === protocol))
      t.equal(
        problemOf(simulateSeed(await load(protocol, bug), 1, { faults: [] })),
        undefined,
        `the bug ${bug} does not show without a fault`
      )
  })
