// The Scale and Restart buttons, for the kinds that kubectl can scale and restart.

import { useEffect, useState } from 'preact/hooks'
import type { TracedObject } from '../../../../runtime/trace/index.js'
import { replicasMax, restartedKinds, scaledKinds } from '../../../actions/index.js'
import type { Play } from '../../play.js'

interface WorkloadProps {
  readonly play: Play
  /** The object's key in the store. */
  readonly name: string
  readonly object: TracedObject
}

export function WorkloadActions({ play, name: key, object }: WorkloadProps) {
  const isScaled = scaledKinds.includes(object.kind)
  const isRestarted = restartedKinds.includes(object.kind)
  const { replicas = 1, updateStrategy } = object.spec ?? {}
  const [typed, setTyped] = useState<string | undefined>(undefined)
  useEffect(() => setTyped(undefined), [replicas])
  if (!isScaled && !isRestarted) return null
  const owner = (object.metadata.ownerReferences as readonly { kind: string; controller?: boolean }[] | undefined)?.find(
    ({ controller }) => controller
  )
  const scale = (event: SubmitEvent): void => {
    event.preventDefault()
    void play.perform({ action: 'scale', key, replicas: Number(typed ?? replicas) })
  }
  return (
    <>
      <div class="actions">
        {isScaled && (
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
        {isRestarted && (
          <button type="button" title="Replace its pods with a rollout" onClick={() => play.perform({ action: 'restart', key })}>
            Restart
          </button>
        )}
      </div>
      {isScaled && owner !== undefined && (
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
