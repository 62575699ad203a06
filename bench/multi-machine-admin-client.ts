// Sends requests as the administrator to one kabuki instance of a multi-machine test lab.

import * as path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ControlPlaneMember } from '../build/emulated-machines/index.js'
import { credentialsOf, HttpLoad } from './http-load.js'

const pollMs = 50
const timeoutMs = 180_000

export const createAdminClient = ({ dataDir, url }: ControlPlaneMember): HttpLoad =>
  new HttpLoad({ ...credentialsOf(path.join(dataDir, 'kubeconfig')), server: url }, 1)

/** Polls a path until the response satisfies the predicate, and resolves to the time at which it did. */
export async function readUntil<T>(load: HttpLoad, url: string, predicate: (body: T) => boolean): Promise<number> {
  for (const untilMs = performance.now() + timeoutMs; ; await sleep(pollMs)) {
    const { status, body } = await load.request('GET', url)
    if (status === 200 && predicate(JSON.parse(body.toString()))) return performance.now()
    if (performance.now() > untilMs) throw new Error(`after ${timeoutMs / 1000} s ${url} is still: ${body}`)
  }
}
