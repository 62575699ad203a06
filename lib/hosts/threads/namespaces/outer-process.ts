// Starts the inner process in new namespaces, forwards signals to it, and relays its connections.

import type { ChildProcess } from 'node:child_process'
import type { Server } from 'node:net'
import { delegationPrefix } from '../../../containers/runc/cgroups/index.js'
import { findTool, SocketSource, unshare } from '../../../io/namespace/node/index.js'
import { launchEnv, launchOptions } from '../../../runtime/threads/index.js'
import { serveRelay } from './host-network-relay.js'
import type { InnerMessage } from './inner-process.js'
import { outerPidVariable } from './inner-process-marker.js'
import { openGateway, resolverScript } from './pod-egress-gateway.js'
import { checkRequirements } from './requirements.js'

export interface InnerProcess {
  /** Resolves to the path of the kubeconfig when the inner process reports that it is ready. */
  readonly ready: Promise<string>
  /** Resolves to the exit code of the inner process, or to the signal that killed it. */
  readonly exited: Promise<number | NodeJS.Signals>
  /** Sends SIGTERM to the inner process, unless a signal was already forwarded to it. */
  stop(): void
}

const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/**
 * Starts the inner process. `args` holds the file for Node to run, and its arguments. `warn` is called for each feature
 * that is unavailable on this host. Throws an error with advice for the user.
 */
export async function startInnerProcess(args: readonly string[], warn: (text: string) => void): Promise<InnerProcess> {
  const [, prefix] = await Promise.all([checkRequirements(), delegationPrefix()])
  const { child, singleIdReason } = await unshare([process.execPath, ...launchOptions(), ...args], {
    // With slave propagation, the namespace does not keep a disk busy after the host has unmounted it.
    flags: ['--mount', '--propagation=slave', '--net'],
    prefix,
    prepare: `ip link set lo up; ${resolverScript()}`,
    stdio: ['inherit', 'inherit', 'inherit', 'ipc'],
    env: { ...launchEnv(process.env), [outerPidVariable]: String(process.pid) },
    // Because it is detached, the inner process receives Ctrl-C only once, from this process, and its children never
    // do.
    detached: true
  })
  let isStopRequested = false
  const forwardSignal = (signal: NodeJS.Signals): void => {
    isStopRequested = true
    child.kill(signal)
  }
  for (const signal of signals) process.on(signal, forwardSignal)
  const ready = handleInnerMessages(child)
  const exited = new Promise<number | NodeJS.Signals>(resolve =>
    child.once('exit', (code, signal) => resolve(code ?? (signal as NodeJS.Signals)))
  )
  if (singleIdReason !== undefined)
    warn(
      `containers have no user but root, since ${singleIdReason}: images that refuse root, as PostgreSQL does, will fail. ` +
        'Install uidmap, and give this user a range in /etc/subuid and /etc/subgid'
    )
  if (findTool('script') === undefined)
    warn(
      'containers get no terminal, as for `kubectl exec -it`: install `script` (util-linux-script on Fedora, bsdutils on Debian)'
    )
  openGateway(child.pid as number).catch((error: Error) => {
    if (child.connected)
      warn(`pods reach nothing outside the cluster (images are pulled all the same): ${error.message}`)
  })
  return { ready, exited, stop: () => void (isStopRequested || forwardSignal('SIGTERM')) }
}

function handleInnerMessages(child: ChildProcess): Promise<string> {
  const sockets = new SocketSource(child)
  return new Promise(ready =>
    child.on('message', (message: InnerMessage, handle: unknown) => {
      if (message.type === 'relay') serveRelay(handle as Server, message.token, sockets)
      else if (message.type === 'ready') ready(message.kubeconfig)
    })
  )
}
