// Names instances, for `instances` and the web UI.

import { quote } from '../../base/encoding/quoting.js'

interface Reporter {
  readonly report: { readonly host: string; readonly pid: number }
}

/** One host can run several instances. */
export function nameOfInstance({ report }: Reporter): string {
  return `${quote(report.host)} (pid ${report.pid})`
}

/** The subject of a sentence about an instance of which only the key of its report is known. */
export function nameOfGoneInstance(key: string): string {
  return `${quote(key)}, which is gone,`
}
