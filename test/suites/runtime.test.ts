import { runSuite } from './shelf.js'

await runSuite(['runtime/'], { without: ['runtime/sim/'] })
