// xterm.js writes `<style>` elements and `style` attributes and supports no nonce, so the Content-Security-Policy would
// block it. While a terminal is open, this module redirects those writes to the CSS Object Model, which only scripts
// can use. The policy stays strict.

/**
 * Installs the redirection and returns a function that removes it. Preact is not affected, because it uses
 * `createElementNS`.
 */
export function allowXtermStyles(): () => void {
  const sheets: CSSStyleSheet[] = []
  const createElement = (name: string): HTMLElement => {
    const element = Document.prototype.createElement.call(document, name === 'style' ? 'template' : name)
    if (name === 'span') element.setAttribute = setAttribute
    if (name !== 'style') return element
    const sheet = new CSSStyleSheet()
    sheets.push(sheet)
    document.adoptedStyleSheets.push(sheet)
    return Object.defineProperty(element, 'textContent', { set: (text: string) => sheet.replaceSync(text) })
  }
  Object.assign(document, { createElement })
  return () => {
    // The next terminal may have opened before this one is disposed of.
    if (document.createElement === createElement) Reflect.deleteProperty(document, 'createElement')
    document.adoptedStyleSheets = document.adoptedStyleSheets.filter(sheet => !sheets.includes(sheet))
  }
}

function setAttribute(this: HTMLElement, name: string, value: string): void {
  if (name === 'style') this.style.cssText = value
  else Element.prototype.setAttribute.call(this, name, value)
}
