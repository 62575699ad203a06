// Sends Raft's messages to the other members, in one actor message for each peer.

import type { Message } from '../../raft/index.js'
import type { MemberContext, MemberRef } from '../context.js'
import type { CommitNotifications } from './commit-notifications.js'

type PeerBatch = [Message, ...Message[]]

export class RaftOutbox {
  readonly #notifications: CommitNotifications

  constructor(notifications: CommitNotifications) {
    this.#notifications = notifications
  }

  send(ctx: MemberContext, messages: readonly Message[]): void {
    if (messages.length === 0) return
    const batches: PeerBatch[] = [] // There are few peers, so a linear search is enough.
    for (const message of messages) {
      if (this.#notifications.hold(ctx, message)) continue
      const batch = batches.find(batch => batch[0].to === message.to)
      if (batch === undefined) batches.push([message])
      else batch.push(message)
    }
    for (const batch of batches) {
      this.#notifications.attachToReadResponse(batch)
      sendBatch(ctx, batch)
    }
  }

  sendDueNotifications(ctx: MemberContext): void {
    for (const message of this.#notifications.takeDue(ctx)) sendBatch(ctx, [message])
  }

  sendAllNotifications(ctx: MemberContext): void {
    for (const message of this.#notifications.listHeld()) sendBatch(ctx, [message])
  }
}

const sendBatch = (ctx: MemberContext, messages: PeerBatch): void =>
  ctx.tell(messages[0].to as MemberRef, 'raft', { messages })
