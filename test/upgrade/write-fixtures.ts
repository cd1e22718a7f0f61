import { cpSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { freePort } from '../../src/embed/testing/free-ports.js'
import { MaintenanceService } from '../../src/wire/generated/services.js'
import { type EngineName, engineNames } from '../support/member-process.js'
import { StartedProcess } from '../support/started-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { fixtureFlags, packFixture, unpackFixture, writeExpected } from './fixture.js'
import { FixtureClient } from './fixture-client.js'
import { type Features, readContents } from './fixture-contents.js'
import {
  detectFeatures,
  padWal,
  walOnlyValue,
  writeLoggedPart,
  writeStoredLease,
  writeStoredPart,
} from './fixture-workload.js'

/** A lease gets its first checkpoint after five minutes, and no flag shortens that. */
export const checkpointWaitMs = 303_000

/**
 * Writes the fixture and the expected contents for each engine, using the release's own process.
 * It has a lease checkpoint only if `waitMs` is {@link checkpointWaitMs}.
 */
export async function writeFixtures(
  release: string,
  checkout: string,
  waitMs: number,
): Promise<void> {
  const features = await featuresOf(checkout)
  await Promise.all(
    engineNames.map((engine) => writeFixture(release, checkout, engine, features, waitMs)),
  )
}

async function featuresOf(checkout: string): Promise<Features> {
  await using folder = await temporaryFolder('fixture')
  await using member = await startRelease(checkout, ['--data-dir', folder.path])
  return await detectFeatures(member.client)
}

async function writeFixture(
  release: string,
  checkout: string,
  engine: EngineName,
  features: Features,
  waitMs: number,
): Promise<void> {
  const start = (directory: string, ...flags: string[]) => {
    const storage = ['--engine', engine, '--data-dir', directory]
    return startRelease(checkout, [...storage, ...fixtureFlags(features), ...flags])
  }
  await using folder = await temporaryFolder('fixture')

  await using first = await start(folder.path, `--listen-peer-urls=${await loopbackUrl()}`)
  await writeStoredPart(first.client, features)
  await pause(waitMs)
  await first.process.stop()

  await using second = await start(folder.path)
  if (features.auth) await second.client.logIn('root')
  // After a restart, this drops the compacted rows from LevelDB's tables, which keeps the fixture small.
  await second.client.send(MaintenanceService.defragment)
  await writeStoredLease(second.client)
  if (engine === 'memory') {
    // The memory engine writes a snapshot after 64 MiB of log.
    await padWal(second.client, 65)
    await waitFor('a snapshot file', () =>
      filesIn(folder.path).some((f) => f.endsWith('.snapshot')),
    )
  }
  await second.process.stop()

  const crash = async (attemptsLeft: number) => {
    await using attempt = await temporaryFolder('fixture')
    cpSync(folder.path, attempt.path, { recursive: true })
    await using last = await start(attempt.path)
    const token = features.auth ? await last.client.logIn('root') : undefined
    const term = (await last.client.send(MaintenanceService.status)).raftTerm
    const revision = await writeLoggedPart(last.client, features)
    await last.process.kill()
    if (!reachedLevelDb(attempt.path)) {
      packFixture(release, engine, attempt.path)
      return { token, term, revision }
    }
    if (attemptsLeft === 0) throw new Error('the last writes always reach LevelDB before the kill')
    return await crash(attemptsLeft - 1)
  }
  const { token, term, revision } = await crash(20)

  await using copy = await temporaryFolder('fixture')
  unpackFixture(release, engine, copy.path)
  await using reader = await start(copy.path)
  const issued = token && { value: token, accepted: await reader.client.acceptsToken(token) }
  const contents = await readContents(reader.client, features, revision)
  writeExpected(release, engine, { features, revision, term, token: issued, contents })
}

async function startRelease(checkout: string, flags: readonly string[]) {
  const url = await loopbackUrl()
  const started = await StartedProcess.start({
    command: process.execPath,
    args: [join(checkout, 'dist', 'main.js'), '--listen-client-urls', url, ...flags],
    readyText: 'ready to serve client requests',
  })
  const client = new FixtureClient(new URL(url).host)
  return {
    process: started,
    client,
    async [Symbol.asyncDispose]() {
      client.close()
      await started.kill()
    },
  }
}

async function loopbackUrl(): Promise<string> {
  return `http://127.0.0.1:${await freePort()}`
}

function filesIn(directory: string): string[] {
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
}

function reachedLevelDb(directory: string): boolean {
  return filesIn(directory)
    .filter((path) => path.startsWith(join(directory, 'level')))
    .some((path) => readFileSync(path).includes(walOnlyValue))
}
