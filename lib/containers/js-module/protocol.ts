// Defines the port that runs a user's JS module as a container. The module is trusted code, and runs in its own thread
// of this process.
//
// Its default export has the form `async ({ args, env, pod, image, http, log, error, signal }) => code`.
// - `http(port, handler)` serves on the pod's address. The handler takes a fetch API `Request`, and returns a
//   `Response` or a promise of one.
// - `signal` is an `AbortSignal` that aborts when the container must stop.
// - The container exits with the number that the function returns, with 0 for any other result, and with 1 if it
//   throws.
//
// The module reaches cluster addresses like any container, and sees its environment and mounts through `process.env`
// and `node:fs`. If it hangs, its thread is terminated.

import type { SocketAddress } from '../../io/sockets/index.js'
import type { Mount, PodIdentity, VolumeFiles } from '../../kubernetes/kubelet/index.js'
import type { PortKind } from '../../runtime/actor/index.js'

export const modulePort: PortKind<ModuleProtocol> = { name: 'module' }

export interface ModuleProtocol {
  /**
   * Imports the module and calls its default export. Rejects with `invalid` if the import fails, or if the module
   * neither exports a function nor opens a server on the pod's address while it loads.
   */
  run(run: ModuleRun): void
  /** Aborts the module's signal, with the name as the reason. */
  signal(signal: { readonly name: string }): void
  /** Freezes or resumes the thread of the container at the given address. The container's parent calls this. */
  setThreadPaused(container: { readonly address: string; readonly isPaused: boolean }): void
  /** Replaces the files of the given volumes. */
  refresh(volumes: readonly VolumeFiles[]): void
}

export interface ModuleRun {
  readonly url: string
  readonly image: string
  readonly args: readonly string[]
  readonly env: Readonly<Record<string, string>>
  readonly mounts: readonly Mount[]
  readonly volumes: readonly VolumeFiles[]
  readonly resolvConf: string // The pod's resolv.conf. Names that it does not resolve are looked up on the host.
  readonly pod: PodIdentity
}

/** The one-way messages that `modulePort` sends to the actor that owns it. */
export interface ModuleOwner {
  moduleOutput(output: { readonly stream: 'stdout' | 'stderr'; readonly text: string }): void
  /** Reports that the module's function has finished. This is the last message. */
  moduleExit(exit: { readonly code: number; readonly detail?: string }): void
  /**
   * Reports the host address of a listener that could not be bound where the module requested. `from` is the requested
   * port.
   */
  modulePortMoved(moved: { readonly from: number; readonly to: SocketAddress }): void
}
