// The playground's menu of incidents. Choosing one opens its link.

import { incidents } from './incidents.js'

export function IncidentMenu() {
  if (document.documentElement.dataset.source !== 'playground') return null
  const open = (link: string): void => {
    history.pushState(null, '', location.pathname + link)
    location.reload()
  }
  return (
    <select
      class="incidents"
      aria-label="Incidents"
      title="Watch a real outage"
      onChange={event => open(event.currentTarget.value)}
    >
      <option value="" hidden>
        Incidents
      </option>
      {incidents.map(({ title, link }) => (
        <option key={link} value={link}>
          {title}
        </option>
      ))}
      <option value="">A cluster of your own</option>
    </select>
  )
}
