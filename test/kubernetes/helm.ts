import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseAllDocuments } from 'yaml'
import { StartedProcess } from '../support/started-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { projectRoot } from '../tidy/source-tree.js'

const program = join(projectRoot, '.runtimes/helm/bin/helm')
const chart = join(projectRoot, 'deploy/helm/metastore')

export interface HelmOptions {
  readonly release?: string
  readonly namespace?: string
  /** Without it, Helm has no cluster. */
  readonly kubeconfig?: string
}

/** Runs a Helm command on the chart. The values have an image unless they say otherwise. */
export async function helm(command: string, values: object, options: HelmOptions = {}) {
  const { release = 'metastore', namespace = 'apps' } = options
  await using folder = await temporaryFolder('helm')
  const file = join(folder.path, 'values.json')
  writeFileSync(file, JSON.stringify({ image: 'registry.example.com/metastore:1', ...values }))
  return await StartedProcess.run({
    command: program,
    args: [...command.split(' '), release, chart, `--namespace=${namespace}`, `--values=${file}`],
    env: {
      KUBECONFIG: options.kubeconfig ?? join(folder.path, 'none'),
      HELM_CACHE_HOME: folder.path,
      KUBECACHEDIR: folder.path,
    },
  })
}

/** Returns the objects of `helm template`. */
export async function render(values: object, options?: HelmOptions) {
  const { code, output } = await helm('template', values, options)
  if (code !== 0) throw new Error(output)
  return parseAllDocuments(output).map((document) => document.toJS())
}
