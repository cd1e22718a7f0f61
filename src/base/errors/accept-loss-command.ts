/** The command that restarts a lost partition. Valid topic names need no shell quoting. */
export function acceptLossCommand(topic: string, partition: number): string {
  // A name that starts with a dash would be read as a flag.
  return topic.startsWith('-')
    ? `metastore topic accept-loss --partition ${partition} -- ${topic}`
    : `metastore topic accept-loss ${topic} --partition ${partition}`
}
