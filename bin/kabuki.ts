#!/usr/bin/env node
// The kabuki command. No thread of a cluster can start until `up` has loaded, so `up` loads nothing else.

if (process.argv[2] === 'up') await (await import('./only-up.js')).runUp()
else await import('./all-commands.js')
