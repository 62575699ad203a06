// Conversation: the streams of one remote command (exec, attach), whatever protocol its client speaks. What each version of the protocols can do is
// upstream's (apimachinery's util/remotecommand, kubelet's pkg/cri/streaming).

import type { WantedStreams } from '../../index.js'
import type { Inbox } from './inbox.js'

export interface Conversation {
  readonly inbox: Inbox
  /** Resolves when the client has room for more, or is gone. */
  say(stream: 'stdout' | 'stderr', bytes: Uint8Array): Promise<void>
  /** The last word, in the form that this version of the protocol has for it; then the connection ends. */
  conclude(status: object, text: string): void
}

/** By descending version, as upstream offers them. */
export const commandProtocols: readonly string[] = ['v5', 'v4', 'v3', 'v2']
  .map(version => `${version}.channel.k8s.io`)
  .concat('channel.k8s.io')

/** Versions from the fourth on end with a Status; before, only failure is told, in words. */
export const lastWord = (protocol: string, status: object, text: string): string =>
  /^v[45]\./.test(protocol) ? JSON.stringify(status) : text

const sizeCharactersMax = 256

export const resized = (text: string): { readonly kind: 'resize'; readonly columns: number; readonly rows: number } | undefined => {
  if (text.length > sizeCharactersMax) return undefined
  try {
    const { Width = 0, Height = 0 } = JSON.parse(text) as { Width?: number; Height?: number }
    return { kind: 'resize', columns: Number(Width) || 0, rows: Number(Height) || 0 }
  } catch {
    return undefined
  }
}

export type { WantedStreams }
