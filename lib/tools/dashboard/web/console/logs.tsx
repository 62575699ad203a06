// Shows and follows the tail of a container's log. It stops scrolling while the user has scrolled up.

import { useSignal } from '@preact/signals'
import { useEffect, useLayoutEffect, useMemo, useRef } from 'preact/hooks'
import { formatCount } from '../../../../runtime/std/index.js'
import type { LogLine } from '../../views/index.js'
import { LogFollower } from './log-follower.js'
import type { ConsoleProps } from './pane.js'

const endTolerancePixels = 4 // A scroll position within this distance of the end counts as the end.

export function Logs({ target, container }: ConsoleProps) {
  const isPrevious = useSignal(false)
  const follower = useMemo(() => new LogFollower(target, container, isPrevious.value), [isPrevious.value])
  useEffect(() => () => follower.stop(), [follower])
  useEffect(() => follower.update(container))
  const { value: problem } = follower.problem
  const restarts = container.restarts === 0 ? '' : `, ${formatCount(container.restarts, 'restart')}`
  return (
    <>
      <Lines
        lines={follower.lines.value}
        empty={describeEmptyLog(problem, follower.isWaiting.value)}
        resetBy={follower}
      />
      <div class="console-foot">
        <p role="status" class={problem ? 'bad' : 'soft'}>
          {problem || `Container ${container.state}${restarts}.`}
        </p>
        {(container.hasPrevious || isPrevious.value) && (
          <label>
            <input
              type="checkbox"
              checked={isPrevious.value}
              onChange={event => (isPrevious.value = event.currentTarget.checked)}
            />{' '}
            Previous run
          </label>
        )}
      </div>
    </>
  )
}

function describeEmptyLog(problem: string | undefined, isWaiting: boolean): string {
  if (isWaiting) return 'Waiting for the API server, which reads the log from the kubelet…'
  return problem === '' ? 'The log is empty.' : ''
}

function Lines({
  lines,
  empty,
  resetBy
}: {
  readonly lines: readonly LogLine[]
  readonly empty: string
  readonly resetBy: object
}) {
  const box = useRef<HTMLDivElement>(null)
  const isFollowing = useSignal(true)
  const displayed = useRef(lines)
  const followedTop = useRef(0)
  // Check the position directly, because a scroll event fires a frame late and new lines may arrive before it.
  const hasScrolledUp = (): boolean =>
    box.current !== null && box.current.scrollTop < followedTop.current && !isAtEnd(box.current)
  const shouldFollow = isFollowing.value && !hasScrolledUp()
  // While the user is scrolled up, skip updates that drop lines from the top, because they would shift the text being
  // read.
  if (shouldFollow || lines.length === 0 || lines[0] === displayed.current[0]) displayed.current = lines
  const scrollToEnd = (): void => {
    if (box.current === null) return
    box.current.scrollTop = box.current.scrollHeight
    followedTop.current = box.current.scrollTop
  }
  const follow = (): void => {
    followedTop.current = 0
    isFollowing.value = true
  }
  const handleScroll = ({ currentTarget }: { readonly currentTarget: HTMLElement }): void => {
    if (isAtEnd(currentTarget)) followedTop.current = currentTarget.scrollTop
    isFollowing.value = isAtEnd(currentTarget) || (isFollowing.value && !hasScrolledUp())
  }
  useLayoutEffect(() => void (shouldFollow && scrollToEnd()))
  useEffect(follow, [resetBy])
  useEffect(() => {
    box.current?.focus()
    const observer = new ResizeObserver(() => isFollowing.value && scrollToEnd())
    observer.observe(box.current as HTMLElement)
    return () => observer.disconnect()
  }, [])
  return (
    <div class="console-body">
      <div
        class="console-log"
        role="log"
        aria-live="off"
        aria-label="Lines"
        // biome-ignore lint/a11y/noNoninteractiveTabindex: keys scroll it.
        tabIndex={0}
        ref={box}
        onScroll={handleScroll}
      >
        {displayed.current.map(({ id, time, text }) => (
          <div key={id} class={time === '' ? 'console-note' : undefined}>
            {text}
          </div>
        ))}
        {lines.length === 0 && <p class="soft">{empty}</p>}
      </div>
      {!shouldFollow && (
        <button
          type="button"
          class="console-to-end"
          onClick={() => {
            follow()
            box.current?.focus()
          }}
        >
          Follow ↓
        </button>
      )}
    </div>
  )
}

const isAtEnd = ({ scrollHeight, scrollTop, clientHeight }: HTMLElement): boolean =>
  scrollHeight - scrollTop - clientHeight <= endTolerancePixels
