import { runSuite } from './suite.js'

await runSuite(['store/'], { without: ['store/storage/'] })
