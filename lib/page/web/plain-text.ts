// Plain text: what users wrote is shown as text. Preact sees to markup; this sees to characters that are invisible or turn their line round.

import { options } from 'preact'
import { printable } from '../../runtime/std/index.js'

const shown = (child: unknown): unknown => (typeof child === 'string' ? printable(child) : Array.isArray(child) ? child.map(shown) : child)

/** Of every element that is drawn from now on. The value of a field stays as it is: it is edited, and applied again. */
export function showAsText(): void {
  const { vnode: next } = options
  options.vnode = vnode => {
    const props = vnode.props as Record<string, unknown>
    for (const name of ['children', 'title']) if (props[name] !== undefined) props[name] = shown(props[name])
    next?.(vnode)
  }
}
