import { shelf } from './shelf.js'

await shelf(['io/'])
