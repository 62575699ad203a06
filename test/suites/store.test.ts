import { shelf } from './shelf.js'

await shelf(['store/'], { without: ['store/storage/'] })
