// Asks whether a new fork may take the place of the old one. Escape keeps the old one.

import { useLayoutEffect, useRef } from 'preact/hooks'

interface DiscardForkDialogProps {
  readonly isForkShown: boolean
  readonly answer: (isAgreed: boolean) => void
}

export function DiscardForkDialog({ isForkShown, answer }: DiscardForkDialogProps) {
  const dialog = useRef<HTMLDialogElement>(null)
  useLayoutEffect(() => dialog.current?.showModal(), [])
  return (
    <dialog
      ref={dialog}
      class="discard-fork"
      aria-labelledby="discard-fork-title"
      onClose={({ currentTarget }) => answer(currentTarget.returnValue === 'discard')}
      // The page's shortcuts would otherwise move the time at which the user acts.
      onKeyDown={event => event.stopPropagation()}
    >
      <h2 id="discard-fork-title">Replace the fork?</h2>
      <p>
        A page holds the original and one fork. This starts a new fork, and discards the one that you have.
        {isForkShown && ' To keep it and compare with it, close the original first.'}
      </p>
      {/* The second click of a double click may land on a button that the first one has opened. */}
      <form method="dialog" onClickCapture={event => event.detail > 1 && event.preventDefault()}>
        <button type="submit">Keep the fork</button>
        <button type="submit" class="harm" value="discard">
          Replace the fork
        </button>
      </form>
    </dialog>
  )
}
