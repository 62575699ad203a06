// Decides who is to blame for a pod that does not start. It takes evidence to blame the manifest, and it takes evidence
// to excuse a stand-in. Without either, the workload stays untested.

import type { Container, ContainerStatus, Pod } from '../../../kubernetes/kinds/index.js'

/** `stand-in` means that a simulated container may start where the stand-in could not. */
export type Blame = 'manifest' | 'stand-in' | 'unknown'

export interface StartObservation {
  /** What Kubernetes said about the workload or its pod. */
  readonly detail: string
  /** This is undefined if no pod was created. */
  readonly pod: Pod | undefined
  /** The end of the logs of the containers that are not ready. */
  readonly log: string
}

export interface StartCircumstances {
  readonly programs: 'none' | 'stand-in' | 'runc'
  /** False if a program of the application may still create the Secrets and ConfigMaps that are missing. */
  readonly areInputsComplete: boolean
  /** True if the pod reads a placeholder, whose content no program can use. */
  readonly readsPlaceholder: boolean
  /** True if the nodes are not a guess: the user chose them, or no node could meet the pod's requirements. */
  readonly areNodesCertain: boolean
}

/** The API server or the kubelet rejects these before any program runs. */
const rejectionPattern =
  /is forbidden|is invalid|find key|non-existent \w+ key|runAsNonRoot|non-root|InvalidImageName|invalid reference format|probe errored.*parsing/
const missingInputPattern = /(secret|configmap|persistentvolumeclaim)s? "[^"]*" not found/i
const limitPattern = /stand-in|simulated shell|shell is simulated|flag provided but not defined|unknown flag/
const missingFilePattern = /: not found|command not found|executable file not found|no such file/i
/** The real cluster may have that host. */
const unknownHostPattern =
  /host not found|bad address|NXDOMAIN|can't (resolve|find)|could not resolve|no such host|not known/i

/** Returns the containers that were started, and have neither become ready nor completed their initialization. */
export function failingContainers({
  spec,
  status
}: Pod): { readonly container: Container; readonly status: ContainerStatus }[] {
  const statuses = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])]
  return [...(spec.initContainers ?? []), ...spec.containers].flatMap(container => {
    const own = statuses.find(({ name }) => name === container.name)
    return own?.containerID && !own.ready ? [{ container, status: own }] : []
  })
}

export function blameFor(observation: StartObservation, circumstances: StartCircumstances): Blame {
  const { detail, pod } = observation
  const { programs } = circumstances
  if (rejectionPattern.test(detail)) return 'manifest'
  if (missingInputPattern.test(detail)) return circumstances.areInputsComplete ? 'manifest' : 'unknown'
  if (detail.includes('nodes are available')) return circumstances.areNodesCertain ? 'manifest' : 'unknown'
  // A real registry may need credentials. Otherwise, only a tag that is known to be missing fails.
  if (/ErrImagePull|ImagePullBackOff|pull(ing)? image/.test(detail)) return programs === 'runc' ? 'unknown' : 'manifest'
  if (pod === undefined) return 'unknown'
  if (failingContainers(pod).length > 0) return blameForProgram(pod, observation, circumstances)
  // What remains are volumes that a node on threads lacks. A simulated kubelet repeats every other check.
  return programs === 'stand-in' ? 'stand-in' : 'unknown'
}

function blameForProgram(pod: Pod, { detail, log }: StartObservation, circumstances: StartCircumstances): Blame {
  const { programs, readsPlaceholder } = circumstances
  const failing = failingContainers(pod)
  const exits = failing.flatMap(({ status }) => status.state?.terminated ?? status.lastState?.terminated ?? [])
  const output = [log, ...exits.map(({ message = '' }) => message)].join('\n')
  if (programs === 'stand-in' && limitPattern.test(`${detail}\n${output}`)) return 'stand-in'
  // A stand-in lacks most of the tools that probes run.
  if (programs === 'stand-in' && detail.includes(' probe ') && /not found/.test(detail)) return 'stand-in'
  if (readsPlaceholder) return 'unknown'
  if (exits.some(({ reason }) => reason === 'OOMKilled')) return 'manifest'
  // A real program may wait for anything that is outside the manifests.
  if (programs === 'runc') return exits.some(({ reason }) => reason === 'StartError') ? 'manifest' : 'unknown'
  if (unknownHostPattern.test(`${detail}\n${output}`) || missingFilePattern.test(output)) return 'unknown'
  if (detail.includes('statuscode: 404'))
    return failing.some(({ container }) => isFileServer(container)) ? 'manifest' : 'stand-in'
  // An init container that is still running may wait for something outside the manifests.
  const isWaiting = failing.some(
    ({ container, status }) => pod.spec.initContainers?.includes(container) && status.restartCount === 0
  )
  return isWaiting ? 'unknown' : 'manifest'
}

/** These stand-ins serve the same paths and ports as their real images. The others lack some. */
export const isFileServer = ({ image = '' }: Container): boolean =>
  /(^|\/)(nginx|nginx-unprivileged|httpd)([:@]|$)/.test(image)
