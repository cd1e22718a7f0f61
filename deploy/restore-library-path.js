// Takes back what launcher.sh has added to LD_LIBRARY_PATH, so that child programs do not inherit it.
// The dynamic loader has already read the variable. Worker threads run this again, to no effect.
const original = process.env.LD_LIBRARY_PATH?.replace(/(^|:)[^:]*\/runtime\/fallback$/, '')
if (original) process.env.LD_LIBRARY_PATH = original
else delete process.env.LD_LIBRARY_PATH
