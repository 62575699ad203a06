// The dashboard's layout: the machine list at the side, the selected view, and the timeline and event list below.

import { useEffect, useRef } from 'preact/hooks'
import { Consoles } from './console/consoles.js'
import { Editor } from './editor.js'
import { Header } from './header.js'
import { Help } from './help.js'
import { Inspector } from './inspector.js'
import { listenToKeys } from './keyboard.js'
import { Notice } from './notice.js'
import type { Play } from './play.js'
import { Banner, ProblemList, useProblems } from './problems.js'
import { Stage } from './stage.js'
import { Story } from './story.js'
import { TimeLine } from './time-line.js'
import { Verdict } from './verdict.js'
import { viewsOf } from './views/index.js'

export function App({ play, openFile }: { readonly play: Play; readonly openFile: (file: Blob) => Promise<void> }) {
  useEffect(() => () => play.stop(), [play])
  useEffect(() => listenToKeys(play), [play])
  useEffect(() => {
    document.title = `${play.source.title} – kabuki`
  }, [play.source.title])
  const onPhone = play.view.value === 'stage' ? 'stage' : 'view'
  useEffect(() => document.querySelector('#page')?.setAttribute('data-phone', onPhone), [onPhone])
  const problems = useProblems(play)
  const views = viewsOf(play.source)
  const view = views.find(({ name }) => name === play.view.value) ?? views[0]
  return (
    <>
      <Header play={play} openFile={openFile} />
      {play.source.isSystem === true ? <Verdict play={play} /> : <Banner problems={problems} />}
      <Stage play={play}>
        <ProblemList problems={problems} />
      </Stage>
      <main>
        <Tabs play={play} chosen={view?.name} />
        {view !== undefined && (
          <section class="view" role="tabpanel" id="view" aria-labelledby={`tab-${view.name}`}>
            <view.Component play={play} />
          </section>
        )}
        <Notice play={play} />
      </main>
      {isSideOpen(play) && <Side play={play} />}
      <footer>
        <TimeLine play={play} />
        <Story play={play} />
        <Consoles play={play} />
      </footer>
    </>
  )
}

const isSideOpen = ({ draft, selection, isHelpOpen }: Play): boolean =>
  isHelpOpen.value || draft.value !== undefined || selection.value?.what === 'machine' || selection.value?.what === 'actor'

/**
 * The side panel takes the focus, so that screen readers announce it and its buttons are easy to reach. Closing it
 * restores the previous focus.
 */
function Side({ play }: { readonly play: Play }) {
  const box = useRef<HTMLElement>(null)
  const before = useRef(document.activeElement)
  const { what, name } = play.selection.value ?? {}
  const chosen = what === 'machine' || what === 'actor' ? name : undefined
  useEffect(() => {
    const { activeElement } = document
    if (box.current?.contains(activeElement)) return
    if (activeElement !== document.body) before.current = activeElement
    box.current?.focus({ preventScroll: true })
  }, [chosen])
  // On a phone the panel shrinks the machine list, so we keep the selected item scrolled into view.
  useEffect(() => {
    const observer = new ResizeObserver(() => document.querySelector('#stage [aria-pressed="true"]')?.scrollIntoView({ block: 'nearest' }))
    observer.observe(document.querySelector('#stage') as Element)
    return () => observer.disconnect()
  }, [])
  useEffect(() => box.current?.scrollTo(0, 0), [play.isHelpOpen.value])
  useEffect(() => () => (before.current as HTMLElement | null)?.focus({ preventScroll: true }), [])
  return (
    <aside id="side" aria-label="Details" ref={box} tabIndex={-1}>
      {play.isHelpOpen.value && <Help play={play} />}
      {play.draft.value !== undefined && <Editor play={play} />}
      <Inspector play={play} />
    </aside>
  )
}

/** The view tabs, with the usual arrow key navigation. On a phone the machine list is the first tab. */
function Tabs({ play, chosen }: { readonly play: Play; readonly chosen: string | undefined }) {
  const views = viewsOf(play.source)
  const switchTab = (event: KeyboardEvent): void => {
    const step = event.key === 'ArrowRight' ? 1 : event.key === 'ArrowLeft' ? -1 : 0
    const next = views[(views.findIndex(({ name }) => name === chosen) + step + views.length) % views.length]
    if (step === 0 || next === undefined) return
    event.preventDefault()
    event.stopPropagation()
    play.show(next.name)
    document.getElementById(`tab-${next.name}`)?.focus()
  }
  // Scroll to the selected tab, because a phone cannot display all of them.
  useEffect(
    () => document.getElementById(`tab-${play.view.value}`)?.scrollIntoView({ block: 'nearest', inline: 'center' }),
    [play.view.value]
  )
  return (
    <div class="tabs" role="tablist" aria-label="Views" onKeyDown={switchTab}>
      <button
        type="button"
        role="tab"
        class="on-phones"
        aria-selected={play.view.value === 'stage'}
        aria-controls="stage"
        onClick={() => play.show('stage')}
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
          onClick={() => play.show(name)}
        >
          {title}
        </button>
      ))}
    </div>
  )
}
