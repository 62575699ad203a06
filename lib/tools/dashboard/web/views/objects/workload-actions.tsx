// The Scale and Restart buttons, for the kinds that kubectl can scale and restart.

import { useEffect, useState } from 'preact/hooks'
import type { TracedObject } from '../../../../../runtime/trace/index.js'
import { replicasMax, restartableKinds, scalableKinds } from '../../../actions/index.js'
import type { DashboardState } from '../../dashboard-state.js'
import { performOnce } from '../../pending-actions.js'

interface WorkloadProps {
  readonly dashboard: DashboardState
  /** The object's key in the store. */
  readonly name: string
  readonly object: TracedObject
}

export function WorkloadActions({ dashboard, name: key, object }: WorkloadProps) {
  const canScale = scalableKinds.includes(object.kind)
  const canRestart = restartableKinds.includes(object.kind)
  const { replicas = 1, updateStrategy } = object.spec ?? {}
  const [typed, setTyped] = useState<string | undefined>(undefined)
  useEffect(() => setTyped(undefined), [replicas])
  if (!canScale && !canRestart) return null
  const owner = (
    object.metadata.ownerReferences as readonly { kind: string; controller?: boolean }[] | undefined
  )?.find(({ controller }) => controller)
  const scale = (event: SubmitEvent): void => {
    event.preventDefault()
    void performOnce(dashboard, { action: 'scale', key, replicas: Number(typed ?? replicas) })
  }
  return (
    <>
      <div class="actions">
        {canScale && (
          <form class="scaling" onSubmit={scale}>
            <label>
              Replicas
              <input
                type="number"
                min={0}
                max={replicasMax}
                required
                value={typed ?? replicas}
                onInput={event => setTyped(event.currentTarget.value)}
              />
            </label>
            <button type="submit">Scale</button>
          </form>
        )}
        {canRestart && (
          <button
            type="button"
            title="Replace its pods with a rollout"
            onClick={() => performOnce(dashboard, { action: 'restart', key })}
          >
            Restart
          </button>
        )}
      </div>
      {canScale && owner !== undefined && (
        <p class="soft">
          Its {owner.kind} may undo this change. Scale the {owner.kind} instead.
        </p>
      )}
      {updateStrategy?.type === 'OnDelete' && (
        <p class="soft">Its strategy is OnDelete: a restart replaces only the pods that you delete.</p>
      )}
    </>
  )
}
