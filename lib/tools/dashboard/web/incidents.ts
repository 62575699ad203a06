// The incidents that the playground can open, as the build has listed them.

interface Incident {
  readonly name: string
  readonly title: string
  readonly link: string
  /** The object that shows the symptom, such as `pod/db-0`. */
  readonly subject?: string
}

export const incidents = (import.meta as unknown as { readonly incidents: readonly Incident[] }).incidents
