import { shelf } from './shelf.js'

await shelf(['store/storage/'])
