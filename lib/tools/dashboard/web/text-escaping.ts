// Makes user-supplied text safe to display. Preact escapes markup; this module escapes invisible and bidirectional
// control characters.

import { options } from 'preact'
import { toPrintable } from '../../../runtime/std/index.js'

const escapeChild = (child: unknown): unknown =>
  typeof child === 'string' ? toPrintable(child) : Array.isArray(child) ? child.map(escapeChild) : child

/**
 * Applies to all elements rendered from now on. Input values are left alone, because the user edits and applies them.
 */
export function installTextEscaping(): void {
  const { vnode: next } = options
  options.vnode = vnode => {
    const props = vnode.props as Record<string, unknown>
    for (const name of ['children', 'title']) if (props[name] !== undefined) props[name] = escapeChild(props[name])
    next?.(vnode)
  }
}
