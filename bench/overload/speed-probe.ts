// A program that repeats a small, fixed piece of work, and prints the CPU time of each repetition in ms.

import { nameOf, objectOf } from './objects.js'

const everyMs = 50
const text = JSON.stringify(Array.from({ length: 60 }, (_, n) => objectOf({ resource: 'pods', size: 30 }, nameOf(n))))

setInterval(() => {
  const before = process.cpuUsage()
  JSON.stringify(JSON.parse(text))
  const { user, system } = process.cpuUsage(before)
  console.log((user + system) / 1000)
}, everyMs)
