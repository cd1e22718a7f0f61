#!/usr/bin/env -S MALLOC_ARENA_MAX=2 MALLOC_MMAP_THRESHOLD_=1048576 MALLOC_TRIM_THRESHOLD_=8388608 node --max-semi-space-size=16 --initial-old-space-size=128 --interrupt-budget=20000
import { runCommand } from './server/command.js'

// In the first line: a young generation for many short calls; few arenas for glibc, where buffers that one thread takes
// and another gives back would otherwise stay with the process; and how long code runs before V8 compiles it. With its
// default, over three times this, the first three thousand puts of a lone client take 1.4 times the processor time; later
// ones and those of many clients take the same. V8 counts buffers against the old generation: where that starts small, a
// member that passes on much data collects its whole heap several times a second.

// What may still be open at the end is of no use to anybody.
runCommand(process).then((code) => process.exit(code))
