// Stores a few preferences in `localStorage`. If the browser does not allow that, they last until the page is closed.

const prefix = 'kabuki '

export function loadPreference(name: string): string | undefined {
  try {
    return localStorage.getItem(prefix + name) ?? undefined
  } catch {
    return undefined
  }
}

export function savePreference(name: string, value: string): void {
  try {
    localStorage.setItem(prefix + name, value)
  } catch {}
}
