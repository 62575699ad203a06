// Tests the overlay that makes a Go program use the cluster's clock, and that an unsupported Go toolchain is rejected
// with advice.

import t from 'tap'
import { buildOverlay } from '../../../lib/testing/clock/go-overlay.js'
import { goEdits } from '../../../lib/testing/clock/go-sources.js'

const toolchain = { GOVERSION: 'go1.26.8', GOROOT: '/go', GOMODCACHE: '/home/go/pkg/mod' }
const read = (path: string): string =>
  goEdits.flatMap(({ file, old }) => (path === `/go/src/${file}` ? old : [])).join('\n')

t.test('the Go build overlay applies both clock patches to runtime/time.go', async t => {
  t.match(
    buildOverlay({ ...toolchain, GOVERSION: 'go1.27rc1' }, read)['/go/src/runtime/time.go'],
    /kabukiNow.*kabukiOnSleep/s
  )
})

t.test('unsupported Go toolchains are rejected', async t => {
  for (const GOVERSION of ['go1.25.10', 'go1.260.0', 'devel go1.28-abc'])
    t.throws(() => buildOverlay({ ...toolchain, GOVERSION }, read), {
      message: `the clock needs Go 1.26 or 1.27, but this is ${GOVERSION}`
    })
  t.throws(
    () => buildOverlay({ ...toolchain, GOROOT: '/home/go/pkg/mod/golang.org/toolchain@v0.0.1' }, read),
    /module cache.*install that release/
  )
  for (const changed of [() => '', (path: string) => read(path).repeat(2)])
    t.throws(() => buildOverlay(toolchain, changed), /time_nofake.go is not the file that kabuki knows/)
})
