// The dashboard's layout: the machine list at the side, the selected view, and the timeline and event list below.

import { useEffect, useRef } from 'preact/hooks'
import { Notice } from './action-result-notice.js'
import { Consoles } from './console/consoles.js'
import type { DashboardState } from './dashboard-state.js'
import { Story } from './event-feed-list.js'
import { ExperimentBanner } from './experiment-banner.js'
import { Header } from './header.js'
import { Help } from './help.js'
import { listenToKeys } from './keyboard.js'
import { LazyWhyPanel } from './lazy-why-panel.js'
import { Inspector } from './machine-actor-inspector.js'
import { MachineList } from './machine-list.js'
import { Editor } from './manifest-editor.js'
import { ProblemList, QuorumBanner, useProblems } from './problems.js'
import { Timeline } from './timeline.js'
import { viewsOf } from './views/index.js'
import { VerdictBanner } from './violation-banner.js'
import { WaitBanner } from './wait-banner.js'

export function App({
  dashboard,
  openFile
}: {
  readonly dashboard: DashboardState
  readonly openFile: (file: Blob) => Promise<void>
}) {
  useEffect(() => () => dashboard.stop(), [dashboard])
  useEffect(() => listenToKeys(dashboard), [dashboard])
  useEffect(() => {
    document.title = `${dashboard.source.title} – kabuki`
  }, [dashboard.source.title])
  const phonePane = dashboard.view.value === 'stage' ? 'stage' : 'view'
  useEffect(() => document.querySelector('#page')?.setAttribute('data-phone', phonePane), [phonePane])
  const problems = useProblems(dashboard)
  const views = viewsOf(dashboard.source)
  const view = views.find(({ name }) => name === dashboard.view.value) ?? views[0]
  return (
    <>
      <Header dashboard={dashboard} openFile={openFile} />
      <ExperimentBanner dashboard={dashboard} />
      {dashboard.source.controlPlane !== undefined && <WaitBanner dashboard={dashboard} />}
      {dashboard.source.isSystem === true ? (
        <VerdictBanner dashboard={dashboard} />
      ) : (
        <QuorumBanner problems={problems} />
      )}
      <MachineList dashboard={dashboard}>
        <ProblemList problems={problems} />
      </MachineList>
      <main>
        <Tabs dashboard={dashboard} chosen={view?.name} />
        {view !== undefined && (
          <section class="view" role="tabpanel" id="view" aria-labelledby={`tab-${view.name}`}>
            <view.Component dashboard={dashboard} />
          </section>
        )}
        <Notice dashboard={dashboard} />
      </main>
      {isSidePanelOpen(dashboard) && <SidePanel dashboard={dashboard} />}
      <footer>
        <Timeline dashboard={dashboard} />
        <Story dashboard={dashboard} />
        <Consoles dashboard={dashboard} />
      </footer>
    </>
  )
}

const isSidePanelOpen = ({ draft, selection, question, isHelpOpen }: DashboardState): boolean =>
  isHelpOpen.value ||
  question.value !== undefined ||
  draft.value !== undefined ||
  selection.value?.what === 'machine' ||
  selection.value?.what === 'actor'

/**
 * The side panel takes the focus, so that screen readers announce it and its buttons are easy to reach. Closing it
 * restores the previous focus.
 */
function SidePanel({ dashboard }: { readonly dashboard: DashboardState }) {
  const box = useRef<HTMLElement>(null)
  const previousFocus = useRef(document.activeElement)
  const { what, name } = dashboard.selection.value ?? {}
  const chosen = what === 'machine' || what === 'actor' ? name : undefined
  useEffect(() => {
    const { activeElement } = document
    if (box.current?.contains(activeElement)) return
    if (activeElement !== document.body) previousFocus.current = activeElement
    box.current?.focus({ preventScroll: true })
  }, [chosen, dashboard.question.value === undefined])
  // On a phone the panel shrinks the machine list, so we keep the selected item scrolled into view.
  useEffect(() => {
    const observer = new ResizeObserver(() =>
      document.querySelector('#stage [aria-pressed="true"]')?.scrollIntoView({ block: 'nearest' })
    )
    observer.observe(document.querySelector('#stage') as Element)
    return () => observer.disconnect()
  }, [])
  useEffect(() => box.current?.scrollTo(0, 0), [dashboard.isHelpOpen.value, dashboard.question.value])
  useEffect(() => () => (previousFocus.current as HTMLElement | null)?.focus({ preventScroll: true }), [])
  return (
    <aside id="side" aria-label="Details" ref={box} tabIndex={-1}>
      {dashboard.isHelpOpen.value && <Help dashboard={dashboard} />}
      {dashboard.draft.value !== undefined && <Editor dashboard={dashboard} />}
      {dashboard.question.value !== undefined && <LazyWhyPanel dashboard={dashboard} />}
      <Inspector dashboard={dashboard} />
    </aside>
  )
}

/** The view tabs, with the usual arrow key navigation. On a phone the machine list is the first tab. */
function Tabs({ dashboard, chosen }: { readonly dashboard: DashboardState; readonly chosen: string | undefined }) {
  const views = viewsOf(dashboard.source)
  const switchTab = (event: KeyboardEvent): void => {
    const step = event.key === 'ArrowRight' ? 1 : event.key === 'ArrowLeft' ? -1 : 0
    const next = views[(views.findIndex(({ name }) => name === chosen) + step + views.length) % views.length]
    if (step === 0 || next === undefined) return
    event.preventDefault()
    event.stopPropagation()
    dashboard.showView(next.name)
    document.getElementById(`tab-${next.name}`)?.focus()
  }
  // Scroll to the selected tab, because a phone cannot display all of them.
  useEffect(
    () =>
      document.getElementById(`tab-${dashboard.view.value}`)?.scrollIntoView({ block: 'nearest', inline: 'center' }),
    [dashboard.view.value]
  )
  return (
    <div class="tabs" role="tablist" aria-label="Views" onKeyDown={switchTab}>
      <button
        type="button"
        role="tab"
        class="on-phones"
        aria-selected={dashboard.view.value === 'stage'}
        aria-controls="stage"
        onClick={() => dashboard.showView('stage')}
      >
        Machines
      </button>
      {views.map(({ name, title }) => (
        <button
          key={name}
          id={`tab-${name}`}
          type="button"
          role="tab"
          aria-selected={name === chosen}
          aria-controls="view"
          tabIndex={name === chosen ? 0 : -1}
          onClick={() => dashboard.showView(name)}
        >
          {title}
        </button>
      ))}
    </div>
  )
}
