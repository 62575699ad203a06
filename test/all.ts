// All: runs every test file, or those below the paths that it is told, and writes TAP, which `npm test` sums up.
//
// The tests of a folder share a process (`shelves`), others have one of their own. `tap` alone could start them too, but it loads hooks into
// every Node, for a coverage that nobody asks for. That takes a process longer than most files have to do.

import { fileURLToPath } from 'node:url'
import t from 'tap'
import { node } from './e2e/cluster.js'
import { filesOf, ownProcess } from './shelves/shelf.js'

const lanes = 3 // One more than the cores of a small machine: files that start clusters wait a third of their time.
const timeoutMs = 1_200_000

const chosen = process.argv.slice(2)
const files = filesOf(['shelves/', ...ownProcess]).filter(file => chosen.length === 0 || chosen.some(path => file.startsWith(path)))
const waits = (file: string): boolean => /^(docs|e2e|kubernetes)\//.test(file)
const waiting = files.filter(waits)
const busy = files.filter(file => !waits(file))

/** Evenly, so that files that wait have busy ones beside them all the time. */
const spread = (files: readonly string[]) => files.map((file, at) => ({ file, place: (at + 0.5) / files.length }))
/** These are long, and last by their names. At the end they would run beside idle cores. */
const startsFirst = (file: string): boolean => /^(e2e\/workloads|zoo\/)/.test(file)
const order = [...spread(waiting), ...spread(busy)]
  .map(({ file, place }) => ({ file, place: startsFirst(file) ? 0 : place }))
  .sort((a, b) => a.place - b.place)

t.setTimeout(0)
t.jobs = lanes
const [command, ...words] = node
const env = { ...process.env, TAP_TIMEOUT: String(timeoutMs / 1000) }
for (const { file } of order)
  t.spawn(
    command,
    [...words, fileURLToPath(new URL(file, import.meta.url))],
    { buffered: true, env, timeout: timeoutMs },
    `dist/test/${file}`
  )
