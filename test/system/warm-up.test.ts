import { Server } from 'node:net'
import { trace } from '@opentelemetry/api'
import { InMemorySpanExporter, SimpleSpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace'
import { expect, onTestFinished, test, vi } from 'vitest'
import { systemFileSystem } from '../../src/base/disk/file-system.js'
import { ReplicatedStore } from '../../src/store/replicated-store.js'
import { warmUp } from '../../src/system/warm-up.js'

test('serves requests without a listener, a file or a span', async () => {
  const spans = new InMemorySpanExporter()
  trace.setGlobalTracerProvider(
    new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter: spans })] }),
  )
  onTestFinished(() => {
    trace.disable()
    vi.restoreAllMocks()
  })
  const listen = vi.spyOn(Server.prototype, 'listen')
  const open = vi.spyOn(systemFileSystem, 'open')
  const close = vi.spyOn(ReplicatedStore.prototype, 'close')

  await warmUp()

  expect(close.mock.contexts).toMatchObject([{ status: { keyCount: 1, compactedRevision: 2 } }])
  expect(listen).not.toHaveBeenCalled()
  expect(open).not.toHaveBeenCalled()
  expect(spans.getFinishedSpans()).toEqual([])
})
