// Makes user-supplied text safe to display. Preact escapes markup; this module escapes invisible and bidirectional control characters.

import { options } from 'preact'
import { printable } from '../../runtime/std/index.js'

const shown = (child: unknown): unknown => (typeof child === 'string' ? printable(child) : Array.isArray(child) ? child.map(shown) : child)

/** Applies to all elements rendered from now on. Input values are left alone, because the user edits and applies them. */
export function showAsText(): void {
  const { vnode: next } = options
  options.vnode = vnode => {
    const props = vnode.props as Record<string, unknown>
    for (const name of ['children', 'title']) if (props[name] !== undefined) props[name] = shown(props[name])
    next?.(vnode)
  }
}
