// Forwards a node's host ports to its real pods. The actor that owns the sockets port must pass each `connection`
// request to `endpointsFor`.

import type { Listener, SocketAddress, SocketsOwner, SocketsProtocol } from '../../io/sockets/index.js'
import { hostPortMessage } from '../../io/sockets/index.js'
import type { RuntimeEvent, SandboxConfig } from '../../kubernetes/kubelet/index.js'
import { hostPortAddresses, nodeAddressOf } from '../../kubernetes/network/index.js'
import { ask, type Context, type Flow, type Ref } from '../../runtime/actor/index.js'
import { joinHostPort } from '../../runtime/std/index.js'

const listenTimeoutMs = 10_000

interface Mapping {
  readonly uid: string
  readonly listener: Listener
  readonly to: SocketAddress
}

export class HostPorts {
  readonly #ctx: Pick<Context<unknown>, 'tell'>
  readonly #sockets: Ref<SocketsProtocol>
  readonly #mappings = new Map<string, Mapping>()

  constructor(ctx: Pick<Context<unknown>, 'tell'>, sockets: Ref<SocketsProtocol>) {
    this.#ctx = ctx
    this.#sockets = sockets
  }

  /** Opens the pod's host ports that are not open yet, and returns any Events to record. */
  *open({ pod, portMappings, hostNetwork }: SandboxConfig): Flow<readonly RuntimeEvent[]> {
    const events: RuntimeEvent[] = []
    const node = nodeAddressOf(pod.ip)
    for (const { protocol, containerPort, hostPort, hostIP = '' } of hostNetwork ? [] : portMappings) {
      const warnNotServed = (reason: string) =>
        events.push({ type: 'Warning', reason: 'HostPortNotServed', message: `Host port ${hostPort}: ${reason}` })
      if (protocol === 'SCTP') warnNotServed('kabuki does not forward SCTP')
      for (const address of protocol === 'SCTP' ? [] : hostPortAddresses(node, hostIP)) {
        const listener = { transport: protocol === 'UDP' ? 'UDP' : 'TCP', address, port: hostPort } as const
        if (this.#mappings.get(keyOf(listener))?.uid === pod.uid) continue
        const reply = yield* ask(this.#sockets, listenTimeoutMs, 'listen', { ...listener, promised: true })
        if (reply.ok)
          this.#mappings.set(keyOf(listener), { uid: pod.uid, listener, to: { address: pod.ip, port: containerPort } })
        // A failure on 127.0.0.1 is reported only if `hostIP` names that address, because another node may hold the
        // port there.
        if (!reply.ok && (address === node || address === hostIP)) warnNotServed(reply.error.detail)
        if (reply.ok && reply.value.moved && address !== node)
          events.push({ type: 'Normal', reason: 'PortMoved', message: hostPortMessage(listener, reply.value) })
      }
    }
    return events
  }

  close(uid: string): void {
    for (const [key, mapping] of this.#mappings) {
      if (mapping.uid !== uid) continue
      this.#mappings.delete(key)
      this.#ctx.tell(this.#sockets, 'closeListener', mapping.listener)
    }
  }

  endpointsFor({
    transport,
    listener
  }: Parameters<SocketsOwner['connection']>[0]): ReturnType<SocketsOwner['connection']> {
    const to = this.#mappings.get(keyOf({ ...listener, transport }))?.to
    return { endpoints: to === undefined ? [] : [to] }
  }
}

const keyOf = ({ transport, address, port }: Listener): string => `${transport} ${joinHostPort(address, port)}`
