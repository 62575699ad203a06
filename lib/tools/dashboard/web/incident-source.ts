// A source that runs an incident of `examples/incidents` in the tab, and stops at its symptom:
// `#incident=NAME&view=raft`.

import type { ExperimentReport } from '../../chaos/experiment/index.js'
import type { DashboardSource } from './trace-source.js'
import { createReplaySource } from './views/experiments/experiment-launcher.js'

const incidentFiles = (import.meta as unknown as { readonly incidentFiles: Readonly<Record<string, string>> })
  .incidentFiles

/** The next step may heal the fault at the same instant. */
const leadMs = 2

/** Without `linkedMs`, it is the end of the first step whose name begins with `symptom:` or, in a twin, `outcome:`. */
function decisiveMomentOf({ checks, startedMs = 0, question, answer }: ExperimentReport, linkedMs: number) {
  const check = checks.find(({ name }) => /^(symptom|outcome):/.test(name))
  if (check === undefined) return undefined
  const atMs = linkedMs > 0 ? linkedMs : startedMs + check.atMs + check.tookMs - leadMs
  return { atUs: 1_000 * atMs, text: `${question} ${answer}` }
}

export function openIncident(fragment: string): DashboardSource {
  const fields = new URLSearchParams(fragment.slice(1))
  const name = fields.get('incident') ?? ''
  if (!Object.hasOwn(incidentFiles, name))
    throw new Error(
      `This version of kabuki has no incident "${name.slice(0, 40)}". Start a new run, and choose one under Incidents.`
    )
  addEventListener('hashchange', () => location.reload())
  const experiment = { file: `${name}.yaml`, text: incidentFiles[name] as string, files: {} }
  const momentOf = (report: ExperimentReport) => decisiveMomentOf(report, Number(fields.get('at')))
  return createReplaySource(experiment, { view: fields.get('view') ?? 'objects', momentOf })
}
