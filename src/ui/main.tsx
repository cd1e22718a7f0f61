import { render } from 'preact'
import { App } from './app.js'
import { ignoreRepeatedInput } from './base/repeats.js'

ignoreRepeatedInput()
render(<App />, document.body)
