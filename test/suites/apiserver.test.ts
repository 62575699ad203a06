import { runSuite } from './shelf.js'

await runSuite(['kubernetes/apiserver/'])
