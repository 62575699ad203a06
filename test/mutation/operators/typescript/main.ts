// The entry point of the TypeScript test operators. Run it as `node main.js PATTERN [--mended]`, where the flag selects
// the fixed version.

import { run } from './operator-framework.js'

const { pattern } = await import(`./patterns/${process.argv[2]}.js`)
// Keep the process alive even without a connection, like an operator with a health endpoint.
setInterval(() => {}, 3_600_000)
await run(pattern)
