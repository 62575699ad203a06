// The frame around a log or a terminal: the current pod, the container selector and the size. The dashboard's shortcuts
// are off inside it.

import { useComputed, useSignal } from '@preact/signals'
import { useRef } from 'preact/hooks'
import type { TracedObject } from '../../../../runtime/trace/index.js'
import { type ContainerView, containersOf } from '../../views/index.js'
import type { DashboardState } from '../dashboard-state.js'
import { Logs } from './logs.js'
import { Terminal } from './terminal.js'

export type ConsoleKind = 'logs' | 'terminal'

export interface ConsoleProps {
  /** The query parameters that identify the container to the dashboard's server. */
  readonly target: Record<'namespace' | 'pod' | 'container', string>
  readonly container: ContainerView
}

interface PaneProps {
  readonly dashboard: DashboardState
  readonly kind: ConsoleKind
  readonly title: string
  /** The pod's key in the store. */
  readonly name: string
  readonly close: () => void
}

export function ConsolePane({ dashboard, kind, title, name, close }: PaneProps) {
  const { pod, containers } = usePod(dashboard, name)
  const selectedName = useSignal('')
  const isLarge = useSignal(false)
  const container = containers.find(item => item.name === selectedName.value) ?? containers[0]
  if (pod === undefined || container === undefined) return null
  const target = { namespace: pod.metadata.namespace ?? '', pod: pod.metadata.name, container: container.name }
  const Body = kind === 'logs' ? Logs : Terminal
  const handleKeyDown = (event: KeyboardEvent): void => {
    event.stopPropagation()
    if (event.key === 'Escape' && kind === 'logs') close()
  }
  return (
    <section
      class={isLarge.value ? 'console console-large' : 'console'}
      aria-label={`${title} of ${target.pod}`}
      onKeyDown={handleKeyDown}
    >
      <div class="console-head">
        <h2 title={`${target.namespace}/${target.pod}`}>
          {title} <span class="soft">{target.pod}</span>
        </h2>
        <select
          aria-label="Container"
          value={container.name}
          onChange={event => (selectedName.value = event.currentTarget.value)}
        >
          {containers.map(item => (
            <option key={item.name} value={item.name}>
              {item.title}
            </option>
          ))}
        </select>
        <button type="button" class="quiet console-size" onClick={() => (isLarge.value = !isLarge.value)}>
          {isLarge.value ? 'Smaller' : 'Larger'}
        </button>
        <button type="button" class="quiet" aria-label="Close" onClick={close}>
          ✕
        </button>
      </div>
      <Body key={container.name} target={target} container={container} />
    </section>
  )
}

/** Returns the current version of the pod, or its last version if it was deleted. */
function usePod(
  dashboard: DashboardState,
  name: string
): { readonly pod: TracedObject | undefined; readonly containers: readonly ContainerView[] } {
  const versions = (_changes?: number) => dashboard.history.objectVersions(name)
  const latest = useComputed(() => versions(dashboard.historyVersion.value).at(-1)?.object).value
  const last = useRef<TracedObject | undefined>(undefined)
  last.current = latest ?? last.current ?? versions().findLast(({ object }) => object !== null)?.object ?? undefined
  const containers = last.current === undefined ? [] : containersOf(last.current)
  const deletedState = { isRunning: false, hasPrevious: false, state: 'gone: its pod was deleted' }
  return { pod: last.current, containers: latest ? containers : containers.map(item => ({ ...item, ...deletedState })) }
}
