// Keeps a copy of the objects at a path, through a watch.

import type { Probes } from '../faults/experiment.js'

const watchTimeoutS = 7_200

/** Resolves to a function that returns the current objects. */
export function mirror(probe: Probes, path: string, onChange = (_object): void => {}): Promise<() => any[]> {
  const objects = new Map<string, any>()
  const query = `${path.includes('?') ? '&' : '?'}watch=1&timeoutSeconds=${watchTimeoutS}`
  let hasEnded = false
  const current = () => {
    if (hasEnded) throw new Error(`the watch of ${path} has ended`)
    return [...objects.values()]
  }
  return new Promise(resolve => {
    probe.plane.watch(1, path + query, {
      onOpen: () => resolve(current),
      onEvent({ type, object }) {
        if (type === 'DELETED') return void objects.delete(object.metadata.uid)
        objects.set(object.metadata.uid, object)
        onChange(object)
      },
      onEnd() {
        hasEnded = true
        resolve(current)
      }
    })
  })
}
