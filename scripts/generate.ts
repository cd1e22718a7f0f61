import { copyFile, mkdir, readdir, rm, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { apiPage, apiPagePath } from './generate/api-page.js'
import { errorCodesPage, errorCodesPagePath } from './generate/error-codes-page.js'
import { flagsPage, flagsPagePath } from './generate/flags-page.js'
import { generate, generatedDirectories } from './generate/generate.js'
import { metricsPage, metricsPagePath } from './generate/metrics-page.js'
import { alertsFile, alertsPath } from './generate/monitoring/alerts.js'
import { dashboardFile, dashboardPath } from './generate/monitoring/dashboard.js'
import { problemsPage, problemsPagePath } from './generate/problems-page.js'
import { routesPage, routesPagePath } from './generate/routes-page.js'
import { settingsType, settingsTypePath } from './generate/settings-type.js'

const root = fileURLToPath(new URL('..', import.meta.url))
const files = generate(join(root, 'proto'))

for (const directory of generatedDirectories) {
  await mkdir(join(root, directory), { recursive: true })
  for (const name of await readdir(join(root, directory))) {
    if (!files.has(`${directory}/${name}`)) await rm(join(root, directory, name))
  }
}
for (const [path, text] of files) {
  await mkdir(join(root, dirname(path)), { recursive: true })
  await writeFile(join(root, path), text)
}
await writeFile(join(root, alertsPath), alertsFile())
await writeFile(join(root, dashboardPath), dashboardFile())
// A chart can read only its own folder, and npm leaves symbolic links out of a package.
for (const path of [alertsPath, dashboardPath]) {
  await copyFile(join(root, path), join(root, 'deploy/helm/metastore/files', basename(path)))
}
await writeFile(join(root, settingsTypePath), settingsType())
await writeFile(join(root, flagsPagePath), flagsPage())
await writeFile(join(root, errorCodesPagePath), errorCodesPage())
await writeFile(join(root, problemsPagePath), problemsPage())
await writeFile(join(root, metricsPagePath), await metricsPage())
await writeFile(join(root, routesPagePath), routesPage())
await writeFile(join(root, apiPagePath), apiPage())
