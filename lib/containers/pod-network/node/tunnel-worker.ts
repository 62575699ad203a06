// The worker thread at this process's end of the tunnel (../packet-fault-tunnel.ts). It delays, duplicates and reorders
// the packets of real pods. It posts one message when its socket is listening.

import * as dgram from 'node:dgram'
import { type MessagePort, parentPort, receiveMessageOnPort } from 'node:worker_threads'
import { type LinkCondition, randomDeliveries } from '../../../runtime/actor/index.js'
import { DelayQueue } from '../../../runtime/threads/index.js'
import { finalizeFrame, isTcp, tagOf, tunnelDevice, tunnelSocket } from '../index.js'

export type TunnelCommand =
  | { readonly type: 'add'; readonly tag: number; readonly link: LinkCondition }
  | { readonly type: 'remove'; readonly tag: number }
  | { readonly type: 'send'; readonly frame: Uint8Array }

/** Beyond this limit packets are dropped, as in a router whose queue is full. */
const queuedBytesMax = 64 << 20
/** An estimate of the memory that a queued packet needs besides its content. */
const packetOverheadBytes = 512
/** The system may grant less. */
const receiveBufferBytes = 8 << 20

const parent = parentPort as MessagePort
const socket = dgram.createSocket({ type: 'udp4', recvBufferSize: receiveBufferBytes })
const delays = new Map<number, { readonly link: LinkCondition; readonly line: DelayQueue<Uint8Array> }>()
let queuedBytes = 0

const send = (frame: Uint8Array): void => socket.send(frame, tunnelDevice.port, tunnelDevice.address)

function handleCommand(command: TunnelCommand): void {
  if (command.type === 'send') send(command.frame)
  else if (command.type === 'add') delays.set(command.tag, { link: command.link, line: new DelayQueue(release) })
  else {
    delays.get(command.tag)?.line.capDelay(0)
    delays.delete(command.tag)
  }
}

function handleFrame(frame: Uint8Array): void {
  const tag = tagOf(frame)
  // A tag is posted before the kernel uses it, but the event loop may read the socket first.
  if (!delays.has(tag))
    for (let next = receiveMessageOnPort(parent); next; next = receiveMessageOnPort(parent)) handleCommand(next.message)
  const delay = delays.get(tag)
  finalizeFrame(frame)
  if (delay === undefined) return send(frame)
  const bytes = frame.length + packetOverheadBytes
  for (const { delayMs, isInOrder } of randomDeliveries(delay.link, Math.random))
    if (queuedBytes + bytes <= queuedBytesMax && delay.line.send(frame, delayMs, isInOrder && isTcp(frame)))
      queuedBytes += bytes
}

function release(frame: Uint8Array): void {
  queuedBytes -= frame.length + packetOverheadBytes
  send(frame)
}

parent.on('message', handleCommand)
socket.bind(tunnelSocket, () => {
  socket.on('error', () => undefined).on('message', handleFrame)
  parent.postMessage('listening')
})
