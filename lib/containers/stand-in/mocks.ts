// Adapts the containers of a node that runs mocks, so that a mock starts in a pod that was written for the real image.

import type { SocketsProtocol } from '../../io/sockets/index.js'
import type { ContainerConfig } from '../../kubernetes/kubelet/index.js'
import { ask, type Flow, type Ref, sleep } from '../../runtime/actor/index.js'
import { programPorts, withOnlyPermitted } from '../host-program/index.js'
import { findModule, type Image, type ModuleImage } from '../images/index.js'
import { isSupported } from './host-program-volumes.js'

const pollMs = 50
const waitMsMax = 5_000
const dialTimeoutMs = 500

/** It does not listen, because a mock in the same pod may serve its ports. */
export const idleImage: Image = {
  repositories: [],
  entrypoint: ['(simulated)'],
  cmd: [],
  stopSignal: 'SIGTERM',
  program: { start: process => ({ signal: () => process.exit(0) }) }
}

/** Removes what a mock could not start with. A folder has no program, so its container is idle. */
export function adaptToMock(config: ContainerConfig, modules: readonly ModuleImage[]): ContainerConfig {
  if (config.role !== 'mock') return config
  const { program, files } = findModule(config.image, modules) ?? {}
  if (files !== undefined) return { ...config, role: 'idle' }
  if (program === undefined) return config
  const volumes = config.volumes.filter(isSupported)
  const supported = config.mounts.filter(
    ({ volume, path }) => path !== '/' && volumes.some(({ name }) => name === volume)
  )
  const writable = supported.filter(({ volume }) => volumes.some(({ name, kept }) => name === volume && kept))
  const mounts = supported.filter(({ path }) => !writable.some(outer => path.startsWith(`${outer.path}/`)))
  return withOnlyPermitted(program, { ...config, volumes, mounts })
}

/** Waits until a mock listens or has exited, because its probes pass at once and do not give it that time. */
export function* awaitMock(
  sockets: Ref<SocketsProtocol>,
  config: ContainerConfig,
  hasExited: () => boolean
): Flow<void> {
  const ports = programPorts(config).filter(({ transport }) => transport === 'TCP')
  if (ports.length === 0 && config.script === undefined) return
  const { ip } = config.pod
  for (let waitedMs = 0; waitedMs < waitMsMax && !hasExited(); waitedMs += pollMs) {
    for (const { port } of ports)
      if (
        (yield* ask(sockets, 2 * dialTimeoutMs, 'dial', { address: ip, port, from: ip, timeoutMs: dialTimeoutMs })).ok
      )
        return
    yield* sleep('monotonic', pollMs)
  }
}
