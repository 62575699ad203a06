import { runSuite } from './shelf.js'

await runSuite(['store/'], { without: ['store/storage/'] })
