export function newestModifiedMs(...paths: string[]): number
