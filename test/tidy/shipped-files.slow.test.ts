import { execFileSync } from 'node:child_process'
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { expect, test } from 'vitest'
import { temporaryFolder } from '../support/temporary-folder.js'

const root = join(import.meta.dirname, '../..')
const read = (path: string) => readFileSync(join(root, path), 'utf8')
const folders = ['deploy', 'docs', 'proto']
const isInFolders = (path: string) => folders.includes(path.split('/')[0])

function write(path: string, text = ''): void {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, text, { mode: 0o755 })
}

// The image is made with npm pack, as are the package and the release bundle.
test("the image gets the project's files, and none that an operator keeps among them", async () => {
  await using stage = await temporaryFolder('image')
  const cwd = join(stage.path, 'build')
  for (const path of ['package.json', ...folders]) {
    cpSync(join(root, path), join(cwd, path), { recursive: true })
  }
  for (const folder of ['.', ...folders, 'deploy/helm/metastore']) {
    for (const name of ['admin/secret.key', 'secret.env', 'secret.yaml'])
      write(join(cwd, folder, name))
  }
  for (const path of ['usr/local/bin/node', 'usr/local/LICENSE', 'opt/.keep'])
    write(join(stage.path, path))
  const [, command] = /^RUN (.*)/m.exec(read('deploy/Dockerfile').replaceAll('\\\n', ''))
  const offline = 'npm() { [ "$1" = install ] || command npm "$@"; };'
  execFileSync('sh', ['-ec', offline + command.replaceAll(' /', ` ${stage.path}/`)], { cwd })

  const image = join(stage.path, 'opt/metastore')
  const shipped = readdirSync(image, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => relative(image, join(parentPath, name)))
  const tracked = execFileSync('git', ['ls-files', ...folders], { cwd: root, encoding: 'utf8' })
  expect(shipped.filter((path) => path.includes('secret'))).toEqual([])
  expect(shipped.filter(isInFolders).sort()).toEqual(tracked.trim().split('\n').sort())
})

test('the build context of the Dockerfile has the same allow-list', () => {
  const [first, ...rules] = read('deploy/Dockerfile.dockerignore').match(/^[^#\n].*/gm)
  const allowed = rules.filter((rule) => rule.startsWith('!')).map((rule) => rule.slice(1))
  const packed = JSON.parse(read('package.json')).files.filter((path) => !path.startsWith('!'))
  expect(first).toBe('*')
  expect(allowed).toEqual(expect.arrayContaining(packed))
  expect(allowed.filter(isInFolders)).toEqual(packed.filter(isInFolders))
})

test('the Dockerfile names the owner of existing volumes by number, for runAsNonRoot', () => {
  expect(read('deploy/Dockerfile').match(/^USER .*/gm)).toEqual(['USER 1000'])
})
