import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { connect } from '../../src/client.js'
import { freePorts } from '../../src/embed/testing/free-ports.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { unpackFixture } from './fixture.js'

const schema = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } }

test("a service starts in an outage from 0.10.0's cache, and leaves its crash note alone", async () => {
  await using folder = await temporaryFolder('fixture')
  for (const fixture of ['crash-note', 'rollout-0.10.0'])
    unpackFixture(fixture, 'client', folder.path)
  const cacheFile = `${folder.path}/cache`
  const note = readFileSync(`${cacheFile}.crash`)
  await using client = connect(`127.0.0.1:${await freePorts(1)}`)
  const options = { cacheFile, report: 'live/', rolling: true, onError: expect.unreachable }
  await using config = await client.config('web/', schema, options)
  expect([config.value, readFileSync(`${cacheFile}.crash`)]).toEqual([{ a: 'old' }, note])
})
