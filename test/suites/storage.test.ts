import { runSuite } from './shelf.js'

await runSuite(['store/storage/'])
