// The simulator confirms the causes that `kabuki why` names. `counterfactuals.ts` describes the experiment.

import '../../slow.js'
import t from 'tap'
import { isLong } from '../../long.js'
import { checkSeed } from './counterfactuals.js'

const answersMin = isLong ? 500 : 8
const confirmedShareMin = 0.95
/** The first seeds were used to develop the explanations. */
const firstSeed = 101

t.test('a change needs the faults that its answer names, and no others', { timeout: 3_000_000 }, async t => {
  const verdicts = []
  for (let seed = firstSeed; verdicts.length < answersMin; seed++) verdicts.push(...checkSeed(seed))
  const refuted = verdicts.filter(({ isNecessary, isSufficient }) => !isNecessary || !isSufficient)
  for (const { seed, change, when, faults, text } of refuted)
    t.comment(`seed ${seed}, ${change}, ${when}: ${JSON.stringify(faults)}\n${text}`)
  const confirmed = verdicts.length - refuted.length
  t.ok(confirmed >= confirmedShareMin * verdicts.length, `${confirmed} of ${verdicts.length} answers are confirmed`)
})
