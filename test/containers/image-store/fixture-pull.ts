// Pulls an image in a process or thread of its own, and then holds it if it is told to.

import { ImageStore } from '../../../lib/containers/image-store/node/index.js'
import { loopbackOnly } from './samples.js'

const [image = '', hold] = process.argv.slice(2)
const store = new ImageStore({ dial: loopbackOnly })
const { id } = await store.pull(image)
await store.use(id)
process.stdout.write(id)
if (hold !== undefined) setTimeout(() => undefined, 60_000)
