// A fake container runtime with sandboxes and slow pulls, for a kubelet in the simulator. It records image pulls,
// container starts and changes to sandboxes.

import { similarNames } from '../../../../lib/containers/image-store/index.js'
import type { RuntimeProtocol } from '../../../../lib/containers/runtime/index.js'
import type {
  ContainerConfig,
  ContainerReport,
  ImageStatus,
  SandboxReport
} from '../../../../lib/kubernetes/kubelet/index.js'
import { type Actor, type AnyActor, reject, sleep } from '../../../../lib/runtime/actor/index.js'

export interface FakeRunc {
  readonly actor: AnyActor
  readonly calls: string[]
  readonly configs: ContainerConfig[]
  readonly images: Map<string, ImageStatus>
}

type Protocol = Omit<RuntimeProtocol, 'openVolume' | 'provide' | 'measure' | 'readVolumeFile' | 'forget'>

const sizeBytes = 60_000_000

export const imageNamed = (image: string): ImageStatus => ({ image, imageId: `${image}@sha256:1`, sizeBytes, user: '' })

/**
 * Pulling an image with `slow` in its name takes a minute. Pulling one with `private` in its name needs the password
 * `right`. Init containers exit at once.
 */
export function fakeRunc(): FakeRunc {
  const calls: string[] = []
  const configs: ContainerConfig[] = []
  const images = new Map<string, ImageStatus>()
  const actor: Actor<Protocol, object, { sandboxes: Map<string, SandboxReport>; containers: ContainerReport[] }> = {
    name: 'runc',
    init: () => ({ sandboxes: new Map(), containers: [] }),
    on: {
      version: () => '1.2.3',
      runSandbox(_ctx, { sandboxes }, { pod }) {
        if (!sandboxes.has(pod.uid)) calls.push(`run ${pod.name} ${pod.ip}`)
        sandboxes.set(pod.uid, { pod })
        return { pod, events: [{ type: 'Warning', reason: 'Noted', message: 'by the runtime' }] }
      },
      stopSandbox: (_ctx, { sandboxes }, { uid }) => void calls.push(`stop ${sandboxes.get(uid)?.pod.name}`),
      removeSandbox(_ctx, { sandboxes }, { uid }) {
        if (sandboxes.has(uid)) calls.push(`remove ${sandboxes.get(uid)?.pod.name}`)
        sandboxes.delete(uid)
      },
      listSandboxes: (_ctx, { sandboxes }) => [...sandboxes.values()],
      imageStatus: (_ctx, _state, { image }) => images.get(image) ?? null,
      similarImages: (_ctx, _state, { image }) => similarNames(image, [...images.keys()]),
      listImages: () => [...images.keys()].map(name => ({ names: [name], sizeBytes })),
      *pullImage(ctx, _state, { image, auth }) {
        const sink = ctx.stream()
        calls.push(`pull ${auth?.password ?? 'anonymously'}`)
        if (image.includes('private') && auth?.password !== 'right') return reject('failed', '401 Unauthorized')
        for (let seconds = 0; image.includes('slow') && seconds < 60; seconds++) {
          sink.push({ doneBytes: seconds * 1e6, totalBytes: sizeBytes })
          yield* sleep('monotonic', 1_000)
        }
        images.set(image, imageNamed(image))
        return void sink.push(imageNamed(image))
      },
      start(ctx, { containers }, config) {
        calls.push(`start ${config.name}`)
        configs.push(config)
        const running = { config, phase: 'running', startedAtMs: ctx.clusterMs, notes: [] } as const
        const report: ContainerReport = config.init
          ? { ...running, phase: 'exited', exit: { atMs: ctx.clusterMs, exitCode: 0 } }
          : running
        containers.push(report)
        return report
      },
      list: (_ctx, { containers }) => [...containers],
      ping: () => undefined,
      remove: () => undefined,
      refresh: () => undefined
    }
  }
  return { actor: actor as AnyActor, calls, configs, images }
}
