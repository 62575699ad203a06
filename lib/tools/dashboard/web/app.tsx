// The dashboard's layout: the machine list at the side, the selected view, and the timeline and event list below.

import { useEffect, useRef } from 'preact/hooks'
import { Notice } from './action-result-notice.js'
import { Consoles } from './console/consoles.js'
import type { DashboardState, Question } from './dashboard-state.js'
import { Story } from './event-feed-list.js'
import { ExperimentBanner } from './experiment-banner.js'
import { Header } from './header.js'
import { Help } from './help.js'
import { keepFocus } from './keep-focus.js'
import { listenToKeys } from './keyboard.js'
import { LazyWhyPanel } from './lazy-why-panel.js'
import { LinkBanner } from './link-banner.js'
import { Inspector } from './machine-actor-inspector.js'
import { MachineList } from './machine-list.js'
import { isEditorOpen } from './manifest-draft.js'
import { Editor } from './manifest-editor.js'
import { ProblemList, QuorumBanner, useProblems } from './problems.js'
import { ignoreRepeatedPresses } from './repeated-presses.js'
import { isClusterStopped, isStatusUnknown, StoppedBanner } from './stopped-cluster.js'
import { symptomQuestions } from './symptom-questions.js'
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
  useEffect(ignoreRepeatedPresses, [])
  useEffect(keepFocus, [])
  useEffect(() => {
    document.title = `${dashboard.source.title} – kabuki`
  }, [dashboard.source.title])
  const phonePane = dashboard.view.value === 'stage' ? 'stage' : 'view'
  useEffect(() => document.querySelector('#page')?.setAttribute('data-phone', phonePane), [phonePane])
  const isUnknown = isStatusUnknown(dashboard)
  useEffect(() => void document.querySelector('#page')?.toggleAttribute('data-unknown', isUnknown), [isUnknown])
  const problems = useProblems(dashboard)
  const views = viewsOf(dashboard.source)
  const view = views.find(({ name }) => name === dashboard.view.value) ?? views[0]
  return (
    <>
      <Header dashboard={dashboard} openFile={openFile} />
      <ExperimentBanner dashboard={dashboard} />
      {dashboard.source.controlPlane !== undefined && <WaitBanner dashboard={dashboard} />}
      <Banner dashboard={dashboard} problems={problems} />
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
      {openPanelsOf(dashboard).length > 0 && <SidePanel dashboard={dashboard} />}
      <footer>
        <LinkBanner dashboard={dashboard} />
        <Timeline dashboard={dashboard} />
        <Story dashboard={dashboard} />
        <Consoles dashboard={dashboard} />
      </footer>
    </>
  )
}

function Banner({
  dashboard,
  problems
}: {
  readonly dashboard: DashboardState
  readonly problems: ReturnType<typeof useProblems>
}) {
  if (dashboard.source.isSystem === true) return <VerdictBanner dashboard={dashboard} />
  return isClusterStopped(dashboard) ? <StoppedBanner dashboard={dashboard} /> : <QuorumBanner problems={problems} />
}

const panels = { help: Help, editor: Editor, why: LazyWhyPanel, inspector: Inspector }

interface OpenPanel {
  readonly name: keyof typeof panels
  /** What the panel is about. A panel that gets another subject counts as newly opened. */
  readonly subject: unknown
}

function openPanelsOf({ isHelpOpen, question, selection, source }: DashboardState): OpenPanel[] {
  const { what, name } = selection.value ?? {}
  const all: OpenPanel[] = [
    { name: 'help', subject: isHelpOpen.value },
    { name: 'editor', subject: isEditorOpen.value && source.perform !== undefined },
    { name: 'why', subject: question.value },
    { name: 'inspector', subject: (what === 'machine' || what === 'actor') && name }
  ]
  return all.filter(({ subject }) => subject !== undefined && subject !== false)
}

/** Puts the panel that was opened last at the top, where it is in view. */
function useNewestFirst(open: readonly OpenPanel[]): readonly OpenPanel[] {
  const order = useRef<readonly OpenPanel[]>([])
  const isIn = (list: readonly OpenPanel[], panel: OpenPanel): boolean =>
    list.some(({ name, subject }) => name === panel.name && subject === panel.subject)
  const opened = open.filter(panel => !isIn(order.current, panel))
  order.current = [...opened, ...order.current.filter(panel => isIn(open, panel))]
  return order.current
}

/**
 * The side panel takes the focus, so that screen readers announce it and its buttons are easy to reach. Closing it
 * restores the previous focus.
 */
function SidePanel({ dashboard }: { readonly dashboard: DashboardState }) {
  const box = useRef<HTMLElement>(null)
  const shown = useNewestFirst(openPanelsOf(dashboard))
  const previousFocus = useRef(document.activeElement)
  const chosen = shown.find(({ name }) => name === 'inspector')?.subject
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
  useEffect(() => {
    box.current?.scrollTo(0, 0)
    // A small page scrolls to a panel that the user has opened.
    if (!symptomQuestions.has(shown[0]?.subject as Question)) box.current?.scrollIntoView({ block: 'nearest' })
  }, [shown[0]])
  useEffect(() => () => (previousFocus.current as HTMLElement | null)?.focus({ preventScroll: true }), [])
  return (
    <aside id="side" aria-label="Details" ref={box} tabIndex={-1}>
      {shown.map(({ name }) => {
        const Panel = panels[name]
        return <Panel key={name} dashboard={dashboard} />
      })}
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
