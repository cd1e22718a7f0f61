import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TestProject } from 'vitest/node'
import { pack } from './artifacts.js'

declare module 'vitest' {
  export interface ProvidedContext {
    tarball: string
    /** A folder that is removed after the run. */
    scratch: string
  }
}

export function setup(project: TestProject): () => void {
  const folder = mkdtempSync(join(tmpdir(), 'metastore-package-'))
  project.provide('scratch', folder)
  project.provide('tarball', pack(folder))
  return () => rmSync(folder, { recursive: true, force: true })
}
