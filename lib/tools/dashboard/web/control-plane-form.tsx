// Chooses how many API servers, controller managers and schedulers the playground runs. A choice starts a new run with
// its own link.

import { useState } from 'preact/hooks'
import { replicasMax } from '../playground/index.js'
import type { DashboardState } from './dashboard-state.js'
import type { ControlPlaneChoice } from './trace-source.js'

const components = [
  ['apiservers', 'API servers'],
  ['controllerManagers', 'Controller managers'],
  ['schedulers', 'Schedulers']
] as const
const counts = Array.from({ length: replicasMax }, (_, index) => index + 1)

export function ControlPlaneForm({
  dashboard,
  choice
}: {
  readonly dashboard: DashboardState
  readonly choice: ControlPlaneChoice
}) {
  const [replicas, setReplicas] = useState(choice.replicas)
  const isUnchanged = components.every(([key]) => replicas[key] === choice.replicas[key])
  const start = (): void => {
    dashboard.stop() // It would overwrite the new link with that of its own run.
    location.assign(`#${choice.linkWith(replicas)}`)
  }
  return (
    <details class="control-plane">
      <summary>Change the control plane</summary>
      {components.map(([key, label]) => (
        <label key={key}>
          {label}
          <select
            value={replicas[key]}
            onChange={event => setReplicas({ ...replicas, [key]: Number(event.currentTarget.value) })}
          >
            {counts.map(count => (
              <option key={count}>{count}</option>
            ))}
          </select>
        </label>
      ))}
      <button type="button" disabled={isUnchanged} onClick={start}>
        Start a new run
      </button>
    </details>
  )
}
