// Where a member runs. A copy of its data directory that runs elsewhere has another place.

import { createHash } from 'node:crypto'
import { advertisedPeerUrls, type MemberConfiguration } from '../../member/configuration/index.js'

export interface Place {
  readonly dataDirectory: string
  readonly hosts: string[]
}

export function placeOf(configuration: MemberConfiguration): Place {
  return {
    dataDirectory: configuration.dataDirectory ?? '',
    hosts: advertisedPeerUrls(configuration).map(hostOf).sort(),
  }
}

/** What a run manifest records of a place. */
export function placeIdOf({ dataDirectory, hosts }: Place): string {
  const text = JSON.stringify([dataDirectory, hosts])
  return createHash('sha256').update(text).digest('hex').slice(0, 16)
}

function hostOf(url: string): string {
  return url.replace(/^\w+:\/\/|:\d+$/g, '')
}
