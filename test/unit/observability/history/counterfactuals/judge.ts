// Checks the answers of `kabuki why` by experiment. A seed injects faults, and asks why of every pod, node, leader,
// Service, workload and Job that fails. The same cluster then runs again without the faults that an answer names, and
// with only those.

import { isHarmless } from './plan.js'

export const runSeconds = 170

/**
 * Returns a verdict for each answer. `run` resolves to the observed changes, and with `asks` also to the answers about
 * them. It resolves to undefined if a fault was rejected, because another one had taken away the API or its target.
 */
export async function judgePlan(seed: number, { faults }, run) {
  const first = await run(faults, { asks: true })
  if (first === undefined) return []
  const runs = new Map([[faults.map(({ fault }) => fault.id).join(), Promise.resolve(first)]])
  const happens = async (change: string, keeps: (id: string) => boolean) => {
    const kept = faults.filter(({ fault }) => keeps(fault.id))
    const key = kept.map(({ fault }) => fault.id).join()
    if (!runs.has(key)) runs.set(key, run(kept, { asks: false }))
    return (await runs.get(key))?.changes.has(change)
  }
  const judge = async ({ when, change, answer }) => {
    const [without, only] = await Promise.all([
      happens(change, id => !answer.faults.includes(id)),
      happens(change, id => answer.faults.includes(id))
    ])
    const shown = [...answer.steps, ...answer.waiting.flatMap(({ steps }) => steps)]
    return {
      change,
      holds: without === false && only === true,
      namesHarmlessFault: shown.some(({ fault = '' }) => isHarmless(fault)),
      deniesFault: shown.some(({ gap = '' }) => gap.includes('No recorded fault')),
      report: `seed ${seed}, ${change}, asked ${when}, without ${without}, only ${only}: ${JSON.stringify(faults)}\n${answer.text}`
    }
  }
  return Promise.all(first.answers.map(judge))
}

export function assertVerdicts(t, verdicts, confirmedShareMin: number): void {
  const isWrong = ({ holds, namesHarmlessFault, deniesFault }) => !holds || namesHarmlessFault || deniesFault
  const wrong = verdicts.filter(isWrong).map(({ report }) => report)
  const kinds = verdicts.map(({ change }) => change.split(/[/ ]/)[0])
  for (const kind of new Set(kinds)) t.comment(`${kind}: ${kinds.filter(other => other === kind).length} answers`)
  const confirmed = verdicts.filter(({ holds }) => holds).length
  t.ok(confirmed >= confirmedShareMin * verdicts.length, `${confirmed} of ${verdicts.length} answers are confirmed`, {
    wrong
  })
  t.equal(verdicts.filter(verdict => verdict.namesHarmlessFault).length, 0, 'no answer names a harmless fault', {
    wrong
  })
  t.equal(verdicts.filter(verdict => verdict.deniesFault).length, 0, 'no answer says that no fault explains it', {
    wrong
  })
}

/** At the end of a run, a question about a target means its last change. */
export const lastChangesOf = (changes): [target: string, change: string][] => [
  ...new Map<string, string>([...changes].map(([change, { target }]) => [target, change]))
]
