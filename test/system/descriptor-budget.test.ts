import { expect, onTestFinished, test, vi } from 'vitest'
import { readDescriptorLimit } from '../../src/system/descriptor-budget.js'

function limitOn(platform: NodeJS.Platform): number {
  const stub = vi.spyOn(process, 'platform', 'get').mockReturnValue(platform)
  try {
    return readDescriptorLimit()
  } finally {
    stub.mockRestore()
  }
}

function stubReport(getReport: () => object): void {
  const stub = vi.spyOn(process.report, 'getReport').mockImplementation(getReport)
  onTestFinished(() => stub.mockRestore())
}

test("without /proc, Node's diagnostic report gives the same descriptor limit", () => {
  expect(limitOn('darwin')).toBe(readDescriptorLimit())
})

test('the report excludes the network, and the setting is restored afterwards', () => {
  const excludesNetwork = () => Reflect.get(process.report, 'excludeNetwork') === true
  const before = excludesNetwork()
  stubReport(() => ({ userLimits: { open_files: { soft: excludesNetwork() ? 256 : 1 } } }))
  expect(limitOn('darwin')).toBe(256)
  expect(excludesNetwork()).toBe(before)
})

test.each<[string, () => object]>([
  ['says unlimited', () => ({ userLimits: { open_files: { soft: 'unlimited' } } })],
  ['has no limits', () => ({})],
  [
    'is denied',
    () => {
      throw new Error('access denied')
    },
  ],
])('the limit is infinite if the report %s', (_, getReport) => {
  stubReport(getReport)
  expect(limitOn('darwin')).toBe(Number.POSITIVE_INFINITY)
})

test('Windows has no descriptor limit', () => {
  expect(limitOn('win32')).toBe(Number.POSITIVE_INFINITY)
})
