// The CEL functions for expressions that produce a JSON Patch.

import type { FunctionLibrary } from './function-signature-parser.js'

export const jsonPatchLibrary: FunctionLibrary = {
  /** Escapes a key for use in a JSON Pointer (RFC 6901, section 3). */
  'jsonpatch.escapeKey': { '(string) -> string': (key: string) => key.replaceAll('~', '~0').replaceAll('/', '~1') }
}
