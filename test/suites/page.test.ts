import { runSuite } from './shelf.js'

await runSuite(['dashboard/'])
