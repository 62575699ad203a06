// One table of inputs for everything that reads manifests. Each valid input holds one CRD, which every reader accepts,
// with the label `from: right`.

const crd = (from = 'right'): string => `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: tills.example.com
  labels:
    from: ${from}
`
const object = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'tills.example.com', labels: { from: 'right' } }
}
const exported = {
  ...object,
  metadata: { ...object.metadata, uid: 'u', resourceVersion: '7', managedFields: [{}] },
  status: {}
}
const chart = (template: string) => ({
  'Chart.yaml': 'apiVersion: v2\nname: Shop\nversion: 1.0.0',
  'values.yaml': 'from: right',
  templates: { 'crd.yaml': template, 'test.yaml': `${crd('wrong')}  annotations: { helm.sh/hook: test }` }
})
const kustomized = (fields: string, text = crd('wrong')) => ({
  'kustomization.yaml': `resources: [a.yaml]\n${fields}`,
  'a.yaml': text
})

interface Input {
  /** The file's content, or the folder's files. */
  readonly content: unknown
  readonly hasTools?: true
  readonly error?: RegExp
}

export const inputs: Readonly<Record<string, Input>> = {
  'plain.yaml': { content: `---\n${crd()}---\n# The end\n` },
  'powershell.yaml': { content: Buffer.from(`\ufeff${crd().replaceAll('\n', '\r\n')}`, 'utf16le') },
  'exported.json': { content: JSON.stringify({ apiVersion: 'v1', kind: 'List', items: [exported] }, null, '\t') },
  'typed-list.json': {
    content: JSON.stringify({ ...object, kind: `${object.kind}List`, items: [{ metadata: object.metadata }] })
  },
  'stream.json': { content: `{"kind":"List","items":[]}\n${JSON.stringify(object, null, 1)}\n` },
  'script.yaml': { content: `${crd()}  annotations:\n    text: |\n      \u00a0{{ .Name }} $HOME\n      \tx\n` },
  folder: { content: { 'a.YML': crd(), 'empty.yaml': '', '._a.yaml': '\0', 'README.md': '{' } },
  patched: { content: { ...kustomized('patches: [{path: p.yaml}]'), 'p.yaml': crd() }, hasTools: true },
  'no-kubectl': { content: kustomized(''), error: /neither kubectl nor kustomize is on the PATH: install/ },
  labelled: { content: kustomized('labels: [{pairs: {from: right}}]'), hasTools: true },
  chart: { content: chart(crd('{{ .Values.from }}')), hasTools: true },
  'no-helm': { content: chart(crd()), error: /no-helm is a Helm chart, and helm is not on the PATH/ },
  'bad-chart': {
    content: chart(crd('{{ .Values.a.b }}')),
    hasTools: true,
    error: /`helm template shop .*` failed: .*crd\.yaml:6/s
  },
  'bad-resource': {
    content: kustomized('namespace: a', crd().replace('  name', '\tname')),
    hasTools: true,
    error: /line 4: .* in File: a\.yaml/
  },
  'lost-resource': {
    content: { 'kustomization.yaml': 'resources: [a.yaml]' },
    hasTools: true,
    error: /a\.yaml: no such file/
  },
  'template.yaml': {
    content: crd('{{ .Values.from }}'),
    error: /template\.yaml:6: \{\{ \.Values\.from \}\} is an unrendered placeholder/
  },
  'condition.yaml': {
    content: `{{- if .Values.on }}\n${crd()}{{- end }}`,
    error: /condition\.yaml:1: .* unrendered placeholder/
  },
  'comment.json': { content: '// A comment\n{"kind":"Pod"}', error: /comment\.json:1: this line is a \/\/ comment/ },
  'tab.yaml': {
    content: crd().replace('  labels', '\tlabels'),
    error: /tab\.yaml:5: this line is indented with a tab/
  },
  'indent.yaml': {
    content: crd().replace(/^ +/gm, spaces => '\u00a0'.repeat(spaces.length)),
    error: /indent\.yaml:4: .*non-breaking space/
  },
  'space.yaml': { content: crd().replace('kind: ', 'kind:\u00a0'), error: /space\.yaml:2: .*non-breaking space/ },
  'latin.yaml': { content: Buffer.from(crd('für'), 'latin1'), error: /latin\.yaml: line 6 is not UTF-8/ },
  'kindless.yaml': { content: `${crd()}---\napiVersion: v1`, error: /kindless\.yaml:8: an object has no kind/ },
  'empty.yaml': { content: '', error: /no manifests in .*empty\.yaml: it is empty/ }
}

export const inputFiles = () => Object.fromEntries(Object.entries(inputs).map(([name, { content }]) => [name, content]))
