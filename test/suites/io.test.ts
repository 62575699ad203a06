import { runSuite } from './shelf.js'

await runSuite(['io/'])
