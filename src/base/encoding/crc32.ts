/** zlib's CRC-32. Several times faster than CRC-32C, so it is used for internal formats. */
export { crc32 } from 'node:zlib'
