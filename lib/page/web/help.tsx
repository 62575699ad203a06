// Help: what the colours and signs of the page mean, and its keys.

import { keysFor } from './keyboard.js'
import type { Play } from './play.js'

const signs: readonly (readonly [className: string, sign: string, meaning: string])[] = [
  ['part store leads', 'store', 'leads the others'],
  ['part believes', 'store', 'believes that it leads: it does not know of its successor'],
  ['part down', 'store', 'is down'],
  ['part paused', 'store ‖', 'stands still'],
  ['pod ready', '', 'a pod that is ready'],
  ['pod starting', '', 'a pod that starts'],
  ['pod ending', '', 'a pod that ends'],
  ['pod failed', '', 'a pod that fails']
]

const systemSigns: typeof signs = [
  ['part down', 'actor', 'is down'],
  ['part paused', 'actor ‖', 'stands still']
]

/** At the side, so that one sees what it explains. */
export function Help({ play }: { readonly play: Play }) {
  const isSystem = play.source.isSystem === true
  return (
    <section class="panel help" aria-label="Signs and keys">
      <header>
        <h2>Signs</h2>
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
      <h2>Keys</h2>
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
