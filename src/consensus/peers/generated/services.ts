// Generated from proto/ by `npm run generate`. Do not edit.
export { PeerService } from './peer-service.js'
