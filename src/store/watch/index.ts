export { WatchHub } from './watch-hub.js'
export { tooManyWatchesReason, type WatchSink, type WatchStream } from './watch-stream.js'
