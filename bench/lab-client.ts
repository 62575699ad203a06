// Lab client: the administrator's requests to one kabuki of a lab.

import * as path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Member } from '../build/lab/index.js'
import { credentialsOf, HttpLoad } from './http-load.js'

const pollMs = 50
const timeoutMs = 180_000

export const clientOf = ({ dataDir, url }: Member): HttpLoad =>
  new HttpLoad({ ...credentialsOf(path.join(dataDir, 'kubeconfig')), server: url }, 1)

/** Reads a path until what it answers is as wanted. Resolves to that moment. */
export async function readUntil<T>(load: HttpLoad, url: string, isWanted: (read: T) => boolean): Promise<number> {
  for (const untilMs = performance.now() + timeoutMs; ; await sleep(pollMs)) {
    const { status, body } = await load.request('GET', url)
    if (status === 200 && isWanted(JSON.parse(body.toString()))) return performance.now()
    if (performance.now() > untilMs) throw new Error(`after ${timeoutMs / 1000} s ${url} is still: ${body}`)
  }
}
