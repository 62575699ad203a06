import { runSuite } from './suite.js'

await runSuite(['runtime/'], { without: ['runtime/sim/'] })
