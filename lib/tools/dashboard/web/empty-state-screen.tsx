// The screen that appears when there is nothing to show, with the reason.

interface OpenFileProps {
  readonly openFile: (file: Blob) => Promise<void>
}

export function Welcome({ reason, openFile }: OpenFileProps & { readonly reason: string }) {
  return (
    <main class="welcome">
      <h1>kabuki</h1>
      {reason !== '' && (
        <>
          <p role="status">{reason}</p>
          <p>
            <TraceFileChooser openFile={openFile} />
          </p>
          {/* The link omits the parts of the URL that describe a run. */}
          {['playground', 'system'].includes(document.documentElement.dataset.source ?? '') && (
            <p>
              <a class="chooser" href={location.pathname}>
                Start a new run
              </a>
            </p>
          )}
        </>
      )}
    </main>
  )
}

export function TraceFileChooser({ openFile }: OpenFileProps) {
  return (
    <label
      class="chooser"
      title="Open a file from kabuki trace save or kabuki sim --trace. You can also drop it on the page."
    >
      Open a trace
      <input
        type="file"
        class="heard"
        onChange={event => {
          const [file] = event.currentTarget.files ?? []
          event.currentTarget.value = ''
          if (file !== undefined) void openFile(file)
        }}
      />
    </label>
  )
}
