// Declares the part of papaparse that kabuki uses. Its published types need those of the DOM.

declare module 'papaparse' {
  interface UnparseConfig {
    readonly newline: string
    /** Whether to quote a cell that would not need it in plain CSV. */
    quotes(value: unknown): boolean
  }
  const Papa: { unparse(rows: readonly (readonly unknown[])[], config: UnparseConfig): string }
  export default Papa
}
