import { join } from 'node:path'
import { output, root } from './entries.js'
import { renderComponent } from './markup.js'
import { newestModifiedMs } from './modified.js'

const source = join(root, 'src', 'ui')
/** The code that the web UI shares with the command line. */
const shared = ['transfer', 'settings/fleet', 'domain', 'base'].map((name) =>
  join(root, 'src', name),
)
const built = join(output, 'ui')

/** Builds the web UI into `dist/ui`, unless it is up to date. */
export async function buildWebUi(): Promise<void> {
  const changedMs = newestModifiedMs(
    source,
    ...shared,
    join(root, 'package-lock.json'),
    import.meta.filename,
  )
  if (changedMs < newestModifiedMs(join(built, 'index.html'))) return
  const { build } = await import('vite')
  const head = await renderComponent(join(source, 'head.tsx'), 'Head')
  await build({
    configFile: false,
    root: source,
    // Relative URLs let a proxy serve the UI under a path prefix.
    base: './',
    logLevel: 'warn',
    plugins: [
      // Prerender the header so that it appears before any script loads.
      { name: 'head', transformIndexHtml: (html) => html.replace('<body>', `<body>${head}`) },
    ],
    build: {
      outDir: built,
      emptyOutDir: true,
      assetsDir: 'ui',
      target: 'es2022',
      modulePreload: { polyfill: false },
      license: { fileName: 'licenses.md' },
      // The editor chunk is large, but loads only when a key is opened.
      chunkSizeWarningLimit: 1000,
      // A slow build on a busy machine is not worth a warning.
      rolldownOptions: { checks: { bundlerTimings: false } },
    },
  })
}
