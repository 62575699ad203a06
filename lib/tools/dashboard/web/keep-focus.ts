// Keeps the keyboard's focus nearby when the focused element is removed, as *Kill* is when it has done its work. A
// browser would move it to the start of the page.
//
// The focus goes to the element whose ID a removed ancestor names in `data-opened-by`, or else to the nearest ancestor
// that remains. It never goes to the button that took the old one's place, which a second Enter would press.

/** Returns a function that removes the listeners. */
export function keepFocus(): () => void {
  let path: readonly Element[] = []
  const listening = new AbortController()
  const remember = (event: Event): void => {
    path = event.composedPath().filter(target => target instanceof Element)
  }
  // After a click on plain text, nothing has the focus.
  const forget = (): void => {
    if (document.activeElement === document.body) path = []
  }
  addEventListener('focusin', remember, { signal: listening.signal })
  addEventListener('pointerup', forget, { signal: listening.signal })
  const observer = new MutationObserver(() => {
    if (path[0]?.isConnected === false && document.activeElement === document.body) moveFocus(path)
  })
  observer.observe(document.body, { childList: true, subtree: true })
  return () => {
    listening.abort()
    observer.disconnect()
  }
}

/** `path` has the removed element and its ancestors. */
function moveFocus(path: readonly Element[]): void {
  const openerId = path.map(element => element.getAttribute('data-opened-by')).find(id => id !== null)
  const opener = openerId === undefined ? null : document.getElementById(openerId)
  const target = opener ?? path.find(({ isConnected }) => isConnected)
  if (!(target instanceof HTMLElement)) return
  if (target.tabIndex < 0) target.tabIndex = -1
  target.focus({ preventScroll: true })
}
