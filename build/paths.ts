// Locates the checkout and its output. The build's own code runs from different depths of `dist`, compiled or bundled.

import { fileURLToPath } from 'node:url'

const checkoutUrl = import.meta.url.slice(0, import.meta.url.lastIndexOf('/dist/') + 1)

/** The root of the checkout, with a trailing separator. */
export const checkout = fileURLToPath(checkoutUrl)
export const dist = `${checkout}dist`
/** The script that starts the compiler. On Windows, only a shell can run the `tsc` command. */
export const tsc = `${checkout}node_modules/typescript/bin/tsc`

/** Returns a pattern for the end of a file's path. Each `/` in it also matches the backslash of Windows. */
export const pathPattern = (pattern: string): RegExp => new RegExp(`${pattern.replaceAll('/', '[\\\\/]')}$`)
