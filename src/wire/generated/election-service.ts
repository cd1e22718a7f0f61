// Generated from proto/ by `npm run generate`. Do not edit.
import {
  CampaignRequest,
  CampaignResponse,
  LeaderRequest,
  LeaderResponse,
  ProclaimRequest,
  ProclaimResponse,
  ResignRequest,
  ResignResponse,
} from '../index.js'

export const campaignMethod = {
  path: '/v3electionpb.Election/Campaign',
  kind: 'unary',
  request: CampaignRequest,
  response: CampaignResponse,
} as const

export const proclaimMethod = {
  path: '/v3electionpb.Election/Proclaim',
  kind: 'unary',
  request: ProclaimRequest,
  response: ProclaimResponse,
} as const

export const leaderMethod = {
  path: '/v3electionpb.Election/Leader',
  kind: 'unary',
  request: LeaderRequest,
  response: LeaderResponse,
} as const

export const observeMethod = {
  path: '/v3electionpb.Election/Observe',
  kind: 'server-stream',
  request: LeaderRequest,
  response: LeaderResponse,
} as const

export const resignMethod = {
  path: '/v3electionpb.Election/Resign',
  kind: 'unary',
  request: ResignRequest,
  response: ResignResponse,
} as const

export const ElectionService = {
  campaign: campaignMethod,
  proclaim: proclaimMethod,
  leader: leaderMethod,
  observe: observeMethod,
  resign: resignMethod,
} as const
