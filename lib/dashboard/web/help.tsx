// The help panel: a legend of colours and symbols, and the keyboard shortcuts.

import { keysFor } from './keyboard.js'
import type { Play } from './play.js'

const signs: readonly (readonly [className: string, sign: string, meaning: string])[] = [
  ['part store leads', 'store', 'is the leader'],
  ['part believes', 'store', 'is a stale leader: it does not know that it was replaced'],
  ['part down', 'store', 'is down'],
  ['part paused', 'store ‖', 'is paused'],
  ['pod ready', '', 'ready pod'],
  ['pod starting', '', 'starting pod'],
  ['pod terminating', '', 'terminating pod'],
  ['pod failed', '', 'failing pod']
]

const systemSigns: typeof signs = [
  ['part down', 'actor', 'is down'],
  ['part paused', 'actor ‖', 'is paused']
]

/** The help opens in the side panel, so that the elements it explains stay visible. */
export function Help({ play }: { readonly play: Play }) {
  const isSystem = play.source.isSystem === true
  return (
    <section class="panel help" aria-label="Legend and shortcuts">
      <header>
        <h2>Legend</h2>
        <button type="button" class="quiet" aria-label="Close" title="Close (Esc)" onClick={() => (play.isHelpOpen.value = false)}>
          ×
        </button>
      </header>
      <dl>
        {(isSystem ? systemSigns : signs).map(([className, sign, meaning]) => (
          <div key={meaning}>
            <dt>
              <span class={className}>{sign}</span>
            </dt>
            <dd>{meaning}</dd>
          </div>
        ))}
      </dl>
      <h2>Keyboard shortcuts</h2>
      <dl>
        {keysFor(isSystem).map(({ name, does }) => (
          <div key={name}>
            <dt>
              <kbd>{name}</kbd>
            </dt>
            <dd>{does}</dd>
          </div>
        ))}
      </dl>
    </section>
  )
}
