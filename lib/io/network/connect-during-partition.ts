// Makes the connections that this process opens during a partition wait until it heals, as TCP does by retransmitting
// its SYN.

import type * as net from 'node:net'
import type { PortServices } from '../../runtime/threads/index.js'
import type { RouteConditions } from './link-faults.js'

/** How long Linux tries to connect (net.ipv4.tcp_syn_retries). */
export const synTimeoutMs = 127_000

const isPartitioned = (route: RouteConditions | undefined): boolean =>
  route?.out.silent === true || route?.back.silent === true

/**
 * Calls `done` once: immediately if there is no partition, else when it heals or the time is up. Returns a function
 * that cancels.
 */
export function afterPartition(
  services: Pick<PortServices, 'onFaults'>,
  currentRoute: () => RouteConditions | undefined,
  done: (isHealed: boolean) => void,
  timeoutMs = synTimeoutMs
): () => void {
  if (!isPartitioned(currentRoute())) {
    done(true)
    return () => undefined
  }
  const finish = (isHealed: boolean): void => {
    cancel()
    done(isHealed)
  }
  const timer = setTimeout(finish, Math.min(timeoutMs, synTimeoutMs), false)
  const unsubscribe = services.onFaults(() => void (isPartitioned(currentRoute()) || finish(true)))
  const cancel = (): void => {
    clearTimeout(timer)
    unsubscribe()
  }
  return cancel
}

/** Calls `done` after the delay of a handshake, or as soon as the route is healed, unless the socket closes first. */
export function afterDelay(
  services: Pick<PortServices, 'onFaults'>,
  socket: net.Socket,
  currentRoute: () => RouteConditions | undefined,
  delayMs: number,
  done: () => void
): void {
  const finish = (): void => {
    cancel()
    done()
  }
  const timer = setTimeout(finish, delayMs)
  const unsubscribe = services.onFaults(() => void (currentRoute() ?? finish()))
  const cancel = (): void => {
    clearTimeout(timer)
    unsubscribe()
  }
  socket.once('close', cancel)
}
