// Finds the pods that keep running after the operator has changed a ConfigMap or Secret that they read at their start.

import type { Container, Pod } from '../../../kubernetes/kinds/index.js'
import type { ApiObject } from '../../../kubernetes/object/index.js'
import { getOwn } from '../../../runtime/std/index.js'
import type { NormalizedRun } from './normalized-run.js'
import { phasesOf, type RunPhase } from './recorded-run.js'

export interface OutdatedPod {
  readonly pod: string
  readonly source: string
  readonly keys: readonly string[]
  /** A kubelet updates the files of a volume, but never a variable or a subPath mount. */
  readonly through: 'a variable' | 'a subPath mount' | 'a volume'
}

type Config = ApiObject & { readonly data?: Readonly<Record<string, string>> }

const isRunning = (object: ApiObject): object is Pod =>
  object.kind === 'Pod' &&
  (object as Pod).status?.phase === 'Running' &&
  (object as Pod).spec.restartPolicy === 'Always'

/** Identifies the processes of a pod, so that a restart of a container counts as a new pod. */
const runOf = ({ metadata, status }: Pod): string =>
  `${metadata.uid} ${status?.containerStatuses?.map(({ restartCount }) => restartCount)}`

export function findOutdatedPods(normalized: NormalizedRun, step: RunPhase): OutdatedPod[] {
  const { run, names } = normalized
  const phases = phasesOf(run)
  const before = phases[phases.indexOf(step) - 1]?.objects ?? []
  const earlierRuns = new Set(before.filter(isRunning).map(runOf))
  const pods = step.objects
    .filter(isRunning)
    .filter(pod => earlierRuns.has(runOf(pod)) && !normalized.isIgnoredByUser(names.key(pod)))
  const written = new Set(
    step.changes.flatMap(({ revision, object }) => (normalized.requestAtRevision(revision) ? object.metadata.uid : []))
  )
  const configs: Config[] = step.objects.filter(
    ({ kind, metadata }) => ['ConfigMap', 'Secret'].includes(kind) && written.has(metadata.uid)
  )
  return configs.flatMap(config => {
    const source = names.key(config)
    const { data: old = config.data } = (before.find(object => names.key(object) === source) ?? {}) as Partial<Config>
    const changed = Object.keys({ ...old, ...config.data }).filter(key => getOwn(old, key) !== getOwn(config.data, key))
    const keys = changed.filter(key => !normalized.isIgnoredByUser(`${source} .data.${key}`))
    if (keys.length === 0) return []
    return pods.flatMap(pod => {
      const through = pod.metadata.namespace === config.metadata.namespace ? useOf(pod, config, keys) : undefined
      return through === undefined ? [] : { pod: names.key(pod), source, keys, through }
    })
  })
}

function useOf(
  { spec }: Pod,
  { kind, metadata: { name } }: Config,
  keys: readonly string[]
): OutdatedPod['through'] | undefined {
  const isSecret = kind === 'Secret'
  const hasVariable = ({ env = [], envFrom = [] }: Container): boolean =>
    envFrom.some(from => (isSecret ? from.secretRef : from.configMapRef)?.name === name) ||
    env
      .map(({ valueFrom }) => (isSecret ? valueFrom?.secretKeyRef : valueFrom?.configMapKeyRef))
      .some(ref => ref?.name === name && keys.includes(ref?.key ?? ''))
  if (spec.containers.some(hasVariable)) return 'a variable'
  const mounts = (spec.volumes ?? []).flatMap(volume => {
    const direct = isSecret ? volume.secret && { ...volume.secret, name: volume.secret.secretName } : volume.configMap
    const projected = volume.projected?.sources?.map(({ secret, configMap }) => (isSecret ? secret : configMap)) ?? []
    const paths = [direct, ...projected].flatMap(from =>
      from?.name === name ? (from?.items?.filter(({ key }) => keys.includes(key)).map(({ path }) => path) ?? keys) : []
    )
    return spec.containers
      .flatMap(({ volumeMounts }) => volumeMounts ?? [])
      .filter(
        ({ name: mounted, subPath }) => mounted === volume.name && paths.some(path => !subPath || path === subPath)
      )
  })
  return mounts.length === 0 ? undefined : mounts.every(({ subPath }) => subPath) ? 'a subPath mount' : 'a volume'
}
