// Offers the cluster's clock to the Go test that started this API server, if the test was built with the flag from
// `kabuki clock go-flag`.

import { appendFileSync, rmSync } from 'node:fs'
import { type Cluster, type FollowParams, handleControlRequest } from '../../lib/hosts/threads/index.js'

/** Returns the socket to which the test connects when it sleeps. */
export function testClockSocket(isRequired: boolean): string | undefined {
  const socket = process.env.KABUKI_TEST_CLOCK || undefined
  if (socket !== undefined || !isRequired) return socket
  const message =
    '--clock: this test was built without the clock: run `go test "$(npx --no-install kabuki clock go-flag)"`'
  try {
    // Write to the test's own stderr, because envtest hides the output of its programs and reports only that they did
    // not start.
    appendFileSync(`/proc/${process.ppid}/fd/2`, `kabuki envtest ${message}\n`)
  } catch {
    // Only Linux has that file.
  }
  throw new Error(message)
}

/** A test process has only one clock. If it runs several API servers at once, it follows the clock of the first. */
export async function offerClock(cluster: Cluster, socket: string): Promise<void> {
  // envtest's administrator is in this group.
  const params: FollowParams = { action: 'listen', socket, user: 'the test', group: 'system:masters', relays: [] }
  await handleControlRequest(cluster, { method: 'follow', params }).catch(error => {
    throw error.code === 'EADDRINUSE' ? new Error('the test already follows the clock of another API server') : error
  })
  process.on('exit', () => rmSync(socket, { force: true }))
}
