export type Log = (message: string, fields?: Record<string, unknown>) => void

export const logJson: Log = (message, fields) => {
  console.log(JSON.stringify({ time: new Date(), message, ...fields }))
}
