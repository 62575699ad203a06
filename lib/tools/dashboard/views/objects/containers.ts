// Lists a pod's containers for the log and terminal panes, and describes how a shell exited.

import type { TracedObject } from '../../../../runtime/trace/index.js'

export interface ContainerView {
  readonly name: string
  /** The container's name, with a suffix for init and debug containers. */
  readonly title: string
  /**
   * Identifies this run of the container. It changes on each restart, and when the pod is recreated under the same
   * name.
   */
  readonly run: string
  readonly isRunning: boolean
  /** The state as text, such as "running", "waiting (CrashLoopBackOff)" or "exited with code 1 (Error)". */
  readonly state: string
  readonly restarts: number
  readonly hasPrevious: boolean
}

const roles = [
  { spec: 'containers', status: 'containerStatuses', suffix: '' },
  { spec: 'initContainers', status: 'initContainerStatuses', suffix: ' (init)' },
  { spec: 'ephemeralContainers', status: 'ephemeralContainerStatuses', suffix: ' (debug)' }
]

interface ContainerState {
  readonly running?: object
  readonly waiting?: { readonly reason?: string }
  readonly terminated?: { readonly exitCode: number; readonly reason?: string }
}

/** Returns the pod's containers, starting with the one that kubectl would use by default. */
export function containersOf({ metadata, spec, status }: TracedObject): ContainerView[] {
  const all = roles.flatMap(role =>
    ((spec?.[role.spec] ?? []) as readonly { readonly name: string }[]).map(({ name }): ContainerView => {
      const containerStatus = status?.[role.status]?.find((entry: { readonly name: string }) => entry.name === name)
      const restarts = containerStatus?.restartCount ?? 0
      return {
        name,
        title: name + role.suffix,
        run: `${metadata.uid}/${restarts}`,
        isRunning: containerStatus?.state?.running !== undefined,
        state: formatState(containerStatus?.state ?? {}),
        restarts,
        hasPrevious: containerStatus?.lastState?.terminated !== undefined
      }
    })
  )
  const preferred = (metadata.annotations as Record<string, string> | undefined)?.[
    'kubectl.kubernetes.io/default-container'
  ]
  return all.sort((a, b) => Number(b.name === preferred) - Number(a.name === preferred))
}

function formatState({ running, waiting, terminated }: ContainerState): string {
  if (running !== undefined) return 'running'
  const reason = (terminated ?? waiting)?.reason
  return (
    (terminated === undefined ? 'waiting' : `exited with code ${terminated.exitCode}`) + (reason ? ` (${reason})` : '')
  )
}

interface Status {
  readonly status?: string
  readonly message?: string
  readonly details?: { readonly causes?: readonly { readonly reason?: string; readonly message?: string }[] }
}

/** The API server responds with a Status object. Kubelets and the dashboard's server respond with plain text. */
function parseStatus(text: string): Status {
  try {
    return { ...JSON.parse(text) }
  } catch {
    return { message: text.trim() }
  }
}

/** Returns the message in the body of an error response to a log or terminal request. */
export const parseErrorMessage = (text: string): string => String(parseStatus(text).message ?? text)

/** `text` is the data from the error channel of `pods/exec`. */
export function describeShellExit(
  text: string,
  { namespace, pod, container }: Record<'namespace' | 'pod' | 'container', string>
): string {
  const { status, message = text, details } = parseStatus(text)
  const code = status === 'Success' ? '0' : details?.causes?.find(({ reason }) => reason === 'ExitCode')?.message
  if (code !== undefined) return `The shell exited with code ${code}.`
  if (!message.includes('executable file not found')) return `Cannot open a shell: ${message}`
  return `This container has no shell. To add a debug container: kubectl debug -it -n ${namespace} ${pod} --target=${container} --image=busybox`
}
