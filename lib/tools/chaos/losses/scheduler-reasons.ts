// Reads the scheduler's message about a pod that fits on no node, such as `0/3 nodes are available: 3 Too many pods.`

import type { Pod } from '../../../kubernetes/kinds/index.js'

interface Obstacle {
  readonly type: 'spread' | 'volume' | 'other'
  /** What rules out a node, such as `its topology spread`. */
  readonly cause: string
}

/**
 * The scheduler counts each node under its first failed filter. The last filters come first here, because the nodes
 * that reached them came closest. Nodes that are lost, cordoned or of another pool fail earlier, and explain nothing.
 */
const obstacles: readonly (readonly [RegExp, Obstacle['type'], string])[] = [
  [/anti-affinity rules/, 'other', 'its anti-affinity'],
  [/pod affinity rules/, 'other', 'its pod affinity'],
  [/topology spread/, 'spread', 'its topology spread'],
  [/PersistentVolume's node affinity|volume zone|volume node affinity/, 'volume', 'the place of its volume'],
  [/persistent volumes to bind|enough free storage|unbound immediate/, 'other', 'a lack of storage'],
  [/max volume count/, 'other', 'the limit of volumes'],
  [/ReadWriteOncePod/, 'other', 'a volume that another pod holds'],
  [/Too many pods/, 'other', 'the limit of pods'],
  [/free ports/, 'other', 'its host port']
]

const withoutPreemption = (message: string): string => message.replace(/ (no new claims|preemption:).*/s, '')

/** Room is no obstacle if preemption could make it on every node. The scheduler then says what else is in the way. */
function obstaclesIn(message: string): Obstacle[] {
  const [, afterPreemption = ''] = message.split('preemption:')
  const canMakeRoom = !afterPreemption.includes('No preemption victims') && obstaclesOf(afterPreemption).length > 0
  const room = / Insufficient \S*\w| Too many pods/g
  return obstaclesOf(canMakeRoom ? withoutPreemption(message).replace(room, '') + afterPreemption : message)
}

function obstaclesOf(text: string): Obstacle[] {
  const known = obstacles.filter(([pattern]) => pattern.test(text)).map(([, type, cause]) => ({ type, cause }))
  const resources = new Set(text.matchAll(/Insufficient (\S*\w)/g).map(([, name]) => name))
  if (resources.size === 0) return known
  return [...known, { type: 'other', cause: `a lack of ${[...resources].join(' or ')}` }]
}

/** Returns a clause such as `its topology spread or a lack of cpu rules out every node`. */
export function describeRejection(message: string): string {
  const causes = obstaclesIn(message).map(({ cause }) => cause)
  if (causes.length > 0) return `${causes.join(' or ')} rules out every node`
  if (/taint|node affinity|unschedulable|no nodes available/.test(message)) return 'no node that it may use is left'
  return withoutPreemption(message).replace(/\.$/, '')
}

/** Whether only a node in a lost zone could take the pod, so that a new node elsewhere would not help. */
export function needsLostZone({ spec }: Pod, message: string): boolean {
  const spreadsOverZones = (spec.topologySpreadConstraints ?? []).every(
    ({ topologyKey, whenUnsatisfiable }) => whenUnsatisfiable !== 'DoNotSchedule' || topologyKey.endsWith('/zone')
  )
  const found = obstaclesIn(message)
  return found.length > 0 && found.every(({ type }) => type === 'volume' || (type === 'spread' && spreadsOverZones))
}
