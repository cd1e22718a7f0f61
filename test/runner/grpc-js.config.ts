import { defineConfig } from 'vitest/config'
import base from '../../vitest.config.js'
import compat from '../compat/vitest.config.js'

/**
 * The tests that are repeated with grpc-js as the host (see grpc-js.env). Those that iterate over
 * `hostKinds` cover both hosts in every run, and need no entry.
 */
const groups = [
  {
    name: 'member',
    options: base.test,
    paths: ['{api/grpc,member,cli,client,embed}/**/', 'api/http/protocols'],
    except: ['test/member/{configuration,migrations,data-directory}/**'],
  },
  {
    name: 'cluster',
    options: { ...base.test, maxWorkers: 1 },
    paths: ['cluster/**/'],
    except: ['**/{script,keyboard,damaged-table}.*'],
  },
  {
    name: 'compat',
    options: compat.test,
    paths: ['compat/**/'],
    except: ['**/{examples,finds-differences}.*'],
  },
]

export default defineConfig({
  test: {
    projects: groups.map(({ name, options, paths, except }, groupOrder) => ({
      test: {
        ...options,
        name,
        include: paths.map((path) => `test/${path}*.test.ts`),
        exclude: except,
        sequence: { groupOrder },
      },
    })),
  },
})
