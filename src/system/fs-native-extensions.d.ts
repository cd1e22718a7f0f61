/** The package ships no types. */
declare module 'fs-native-extensions' {
  export function tryLock(fd: number, offset: number, length: number): boolean
  export function unlock(fd: number, offset: number, length: number): void
}
