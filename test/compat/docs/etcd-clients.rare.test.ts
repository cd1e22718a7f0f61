import { readFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { delimiter, join } from 'node:path'
import { expect, onTestFailed, test } from 'vitest'
import { StartedProcess } from '../../support/started-process.js'
import { clusterWithUser } from './etcd-clients.js'
import { projectRoot } from './manual.js'

const page = readFileSync(join(projectRoot, 'docs/guides/etcd-clients.md'), 'utf8')

/** `.ci/install-runtimes clients` fills these folders for the toolchains that the machine lacks. */
const toolchains = ['go', 'python', 'java'].map((name) =>
  join(projectRoot, '.runtimes', name, 'bin'),
)

/** The page's inline code that starts with the given text. */
function quoted(start: string): string {
  const found = page.split('`').filter((text) => text.startsWith(start))
  expect(found, start).toHaveLength(1)
  return found[0]
}

/** Saves an example beside the client folder `app`, and expects the commands to print the stored greeting. */
async function expectGreeting(pattern: RegExp, file: string, script: string) {
  const cluster = await clusterWithUser('app')
  expect(await cluster.as('app', 'put app/greeting hello')).toContain('OK')
  await writeFile(cluster.path(file), await cluster.example(pattern))
  // Downloading and compiling can take longer than `cluster.shell` allows.
  await using shell = await StartedProcess.start({
    command: 'sh',
    args: ['-ec', `. app/env\n${script}`],
    group: true,
    cwd: cluster.folder,
    env: { PATH: [...toolchains, process.env.PATH].join(delimiter), CGO_ENABLED: '0' },
    readyText: '',
  })
  onTestFailed(() => console.error(shell.output))
  expect(await shell.ended).toMatchObject({ code: 0 })
  expect(shell.output.split('\n')).toContain('hello')
}

test("the manual's Go example works on a cluster from init", () =>
  expectGreeting(/^package main/, 'main.go', `go mod init example\n${quoted('go get ')}`))

test("the manual's Python example works on a cluster from init", () =>
  expectGreeting(
    /^import etcd3gw/m,
    'example.py',
    `python3 -m venv venv\n. venv/bin/activate\n${quoted('pip install ')}\npython example.py`,
  ))

test("the manual's Java example works on a cluster from init", async () => {
  const [group, artifact, version] = quoted('io.etcd:').split(':')
  const pom = `<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>example</groupId><artifactId>example</artifactId><version>1</version>
  <dependencies><dependency>
    <groupId>${group}</groupId><artifactId>${artifact}</artifactId><version>${version}</version>
  </dependency></dependencies>
</project>`
  await expectGreeting(
    /^import io\.etcd/,
    'Example.java',
    `echo '${pom}' > pom.xml
    mvn --batch-mode --quiet dependency:copy-dependencies
    java -cp 'target/dependency/*' Example.java`,
  )
})
