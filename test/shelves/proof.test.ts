import { shelf } from './shelf.js'

await shelf(['proof/'], { without: ['proof/search/'] })
