// Selects the light or dark theme, from the system setting or the user's choice.

import { computed, type ReadonlySignal, type Signal, signal } from '@preact/signals'
import { loadPreference, savePreference } from './preferences.js'

type Theme = 'system' | 'light' | 'dark'
const themes: readonly Theme[] = ['system', 'light', 'dark']
const preferenceKey = 'theme'

export const theme: Signal<Theme> = signal(themes.find(name => name === loadPreference(preferenceKey)) ?? 'system')
const dark = matchMedia('(prefers-color-scheme: dark)')
const isDark = signal(dark.matches)
dark.onchange = () => {
  isDark.value = dark.matches
}
/** The effective theme, light or dark. Code that draws on a canvas reads it to notice when the colours change. */
export const colourScheme: ReadonlySignal<string> = computed(() =>
  theme.value !== 'system' ? theme.value : isDark.value ? 'dark' : 'light'
)
apply(theme.value)

export function nextTheme(): void {
  theme.value = themes[(themes.indexOf(theme.value) + 1) % themes.length] ?? 'system'
  apply(theme.value)
  savePreference(preferenceKey, theme.value)
}

function apply(name: Theme): void {
  document.documentElement.dataset.theme = name
}
