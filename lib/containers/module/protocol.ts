// module: a port that runs a user's own JS module as a container. Trusted code: it shares the process, in a thread of its own.
//
// The module's default export is called with what a container knows: `async ({ args, env, pod, image, http, log, error, signal }) => code`.
// `http(port, handler)` serves on the pod's address, `handler(request: Request) => Response | Promise<Response>` as the fetch API
// has them; what it dials of the cluster's addresses, it reaches as a container does; `signal` is an AbortSignal that aborts when the container is to stop. The container exits when the function returns
// (the number it returns, otherwise 0) or throws (1). `process.env` and `node:fs` show it the container's environment and mounts. A module that hangs its thread is ended with it.

import type { SocketAddress } from '../../io/sockets/index.js'
import type { Mount, PodIdentity, VolumeFiles } from '../../kubernetes/kubelet/index.js'
import type { PortKind } from '../../runtime/actor/index.js'

export const modulePort: PortKind<ModuleProtocol> = { name: 'module' }

export interface ModuleProtocol {
  /** Imports the module and calls it. Refused `invalid` if it cannot be imported, or exports no function. */
  run(run: ModuleRun): void
  /** Aborts the module's signal, with the name as the reason. */
  signal(signal: { readonly name: string }): void
  /** For the parent of a module's container: freezes or thaws the thread of the container at that address. */
  setThreadPaused(container: { readonly address: string; readonly isPaused: boolean }): void
  /** Volumes of it have other files from now on. */
  refresh(volumes: readonly VolumeFiles[]): void
}

export interface ModuleRun {
  readonly url: string
  readonly image: string
  readonly args: readonly string[]
  readonly env: Readonly<Record<string, string>>
  readonly mounts: readonly Mount[]
  readonly volumes: readonly VolumeFiles[]
  readonly resolvConf: string // How it looks names up; those of the host come after.
  readonly pod: PodIdentity
}

/** What an owner must accept. All of it comes as tells. */
export interface ModuleOwner {
  moduleOutput(output: { readonly stream: 'stdout' | 'stderr'; readonly text: string }): void
  /** The function is over. Nothing more comes. */
  moduleExit(exit: { readonly code: number; readonly detail?: string }): void
  /** Where the host reaches a port, if that is not the port itself. */
  modulePortMoved(moved: { readonly from: number; readonly to: SocketAddress }): void
}
