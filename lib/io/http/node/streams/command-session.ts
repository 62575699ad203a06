// A command session holds the streams of one remote command (exec or attach), independent of the client's protocol. The
// features of each protocol version follow upstream (apimachinery's util/remotecommand, kubelet's pkg/cri/streaming).

import type { RequestedStreams } from '../../index.js'
import type { Inbox } from './client-input-queue.js'

export interface CommandSession {
  readonly inbox: Inbox
  /** Resolves when the client can accept more output, or has disconnected. */
  writeOutput(stream: 'stdout' | 'stderr', bytes: Uint8Array): Promise<void>
  /** Sends the command's result in the format of the protocol version, and closes the connection. */
  finish(status: object, text: string): void
}

/** The protocols are listed newest first, which is the order in which upstream offers them. */
export const commandProtocols: readonly string[] = ['v5', 'v4', 'v3', 'v2']
  .map(version => `${version}.channel.k8s.io`)
  .concat('channel.k8s.io')

/** Versions 4 and later end with a `Status` in JSON. Earlier versions only report failures, as plain text. */
export const formatFinalStatus = (protocol: string, status: object, text: string): string =>
  /^v[45]\./.test(protocol) ? JSON.stringify(status) : text

const sizeCharactersMax = 256

export const parseResize = (
  text: string
): { readonly kind: 'resize'; readonly columns: number; readonly rows: number } | undefined => {
  if (text.length > sizeCharactersMax) return undefined
  try {
    const { Width = 0, Height = 0 } = JSON.parse(text) as { Width?: number; Height?: number }
    return { kind: 'resize', columns: Number(Width) || 0, rows: Number(Height) || 0 }
  } catch {
    return undefined
  }
}

export type { RequestedStreams }
