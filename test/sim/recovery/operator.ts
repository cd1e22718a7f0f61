import { decodeAncestry } from '../../../src/archive/format/index.js'
import { remedies } from '../../../src/domain/remedies/advise.js'
import { absentMembers } from '../../../src/extras/recovery/ancestry/awaited.js'
import type { RecoveryRequest } from '../../../src/extras/recovery/recover/recover.js'
import { findRemedy } from '../../remedies/printed.js'
import { peerUrlOf } from '../world/machine.js'
import { isBackedUp, isLasting, mayMissFault, repairBackup } from './backup-rules.js'
import type { Oracle } from './oracle.js'
import { type CommandResult, machineNames, type Site } from './site.js'

const maxRounds = 6

/** Runs `recover --yes`, and does what the manual, the plans, the members and the status say. */
export class Operator {
  constructor(
    private readonly site: Site,
    private readonly oracle: Oracle,
  ) {}

  /** Runs on all the machines at once. With `starts`, each starts as soon as its run succeeds. */
  async recover(
    names: readonly string[],
    request: RecoveryRequest,
    { starts = true, meanwhile = async () => {} } = {},
  ): Promise<CommandResult[]> {
    const { site, oracle } = this
    await site.stop(names)
    await site.backup.audit()
    const runs = names.map(async (name) => {
      const result = await site.recoverOn(site.machine(name), site.flagsOf(name), request)
      site.note(`  recover ${name} ${JSON.stringify(request)}: ${printed(result).join(' | ')}`)
      oracle.ledger.recordRun(name, request, result)
      if (result.isDone || !result.plan) {
        const kept = [...oracle.ledger.writes.values()].filter(
          ({ revision }) => revision <= request.to?.revision,
        )
        const last = kept.sort((x, y) => y.revision - x.revision || x.atMs - y.atMs)[0]
        oracle.records.recordRun(
          name,
          result.plan?.givesUp ?? [],
          request.to && (oracle.ledger.momentOf(request.to)?.atMs ?? last?.atMs ?? 0),
        )
      }
      if (starts && succeeded(result)) site.launch(name)
      return result
    })
    await meanwhile()
    const results = await site.complete(Promise.all(runs))
    if (request.from === 'local' && results.some(({ isDone }) => isDone))
      await oracle.ledger.giveUpLateUploads(names)
    for (const [at, name] of names.entries()) await oracle.checkRun(name, request, results[at])
    return results
  }

  /** Once the faults have stopped, this must end in one healthy cluster. */
  async finish(): Promise<void> {
    const { site, oracle } = this
    const hasData = (name: string) => oracle.ledger.disks.get(name).keys.length > 0
    await site.backup.audit()
    if (!site.names.some(hasData) && site.backup.held.length === 0) return
    let obstacle: string | undefined
    for (let round = 0; round < maxRounds; round++) {
      for (const name of site.names) site.launch(name)
      await this.#look(round === 0 ? 4000 : 12_000)
      const order = site.names.toSorted((x, y) => Number(hasData(y)) - Number(hasData(x)))
      for (const name of order) {
        if (oracle.serving.includes(name) && !(await site.isMisplaced(name))) continue
        const url = /run as root: metastore member add \w --peer-urls=(\S+)/.exec(
          site.adviceOf(name),
        )
        if (url && oracle.serving.length > 0) {
          await this.add(name, url[1])
          continue
        }
        const movedId = /first run as root: etcdctl member update (\w+) --peer-urls/.exec(
          site.adviceOf(name),
        )?.[1]
        if (movedId && oracle.serving.length > 0) {
          const moved = {
            id: BigInt(`0x${movedId}`),
            peerUrls: [peerUrlOf(site.machine(name).name)],
          }
          await site.attempt(site.store(oracle.serving[0])?.cluster.updateMember(moved), 10_000)
          site.launch(name)
          await this.#look(5000, [name])
          continue
        }
        const replace = findRemedy(site.adviceOf(name), remedies['replace-damaged-member'])
        if (replace) {
          // The ledger keeps the disk's writes, which the cluster must still have.
          site.machine(name).wipeDisk()
          oracle.records.forget(name)
          site.launch(name, ...replace.commands[0].replace('NAME', name).split(' '))
          await this.#look(5000, [name])
          continue
        }
        // A hint names a source for the case that waiting does not help.
        const isStuck = round > 1 && oracle.serving.length === 0
        await this.#follow(name, (isStuck && requestIn(site.adviceOf(name))) || {})
      }
      obstacle = await this.#checkStatus()
      if (obstacle === undefined)
        return site.has('topics') ? oracle.records.finish(oracle.groups) : undefined
      site.note(`  ${obstacle}`)
    }
    oracle.report(6, 'the printed steps never end', obstacle)
  }

  async #look(limitMs: number, names?: readonly string[]): Promise<void> {
    await this.site.settle(limitMs, names)
    await this.oracle.observe()
  }

  async #follow(name: string, request: RecoveryRequest, depth = 0): Promise<void> {
    const [result] = await this.recover([name], request)
    if (succeeded(result)) return this.#look(5000, [name])
    const lines = result.plan?.next ?? printed(result)
    // The operator has chosen to give up the copy that may have newer access.
    if (request.keepsAccess === undefined && lines.at(-1)?.endsWith('add --keep-access=false'))
      return this.#follow(name, { ...request, keepsAccess: false }, depth)
    if (depth === 2) return
    const url = /first run as root: metastore member add \w --peer-urls=(\S+)/.exec(
      lines.join(' '),
    )?.[1]
    if (url !== undefined) {
      this.oracle.ledger.newcomers.add(name)
      return this.add(name, url, () => this.#follow(name, request, depth + 1))
    }
    const first = /on the machine of member (\w): stop it/.exec(lines[0] ?? '')?.[1]
    if (first !== undefined) {
      await this.#follow(first, {}, depth + 1)
      return this.#follow(name, request, depth + 1)
    }
    const line = lines.find((each) => requestIn(each))
    if (line === undefined) return
    if (line.includes('stop every member')) await this.site.stop(this.site.names)
    const there = /member (\w), stop it and run there/.exec(line)?.[1]
    await this.#follow(there ?? name, requestIn(line), depth + 1)
  }

  /** Adds the first machine that is not a member, on an empty disk. */
  async grow(): Promise<void> {
    const { site, oracle } = this
    const name = machineNames.find((each) => !site.names.includes(each))
    if (!name || oracle.groups.length !== 1 || !site.reaches(name, oracle.serving[0])) return
    site.enlist(name)
    oracle.wipe(name)
    oracle.ledger.newcomers.add(name)
    oracle.records.grownMs = site.nowMs
    await this.add(name)
  }

  /** Runs `member add`, and then the steps that it prints. */
  async add(
    name: string,
    peerUrl = peerUrlOf(this.site.machine(name).name),
    start = async () => this.site.launch(name),
  ): Promise<void> {
    const { site, oracle } = this
    const cluster = site.store(oracle.serving[0])?.cluster
    const adding = cluster?.addMember({ peerUrls: [peerUrl], isLearner: true })
    const id = (await site.attempt(adding, 10_000))?.member.id
    site.note(`  member add ${name}: ${id === undefined ? 'fails' : 'added as a learner'}`)
    if (id === undefined) return
    await start()
    await this.#look(5000, [name])
    if (!site.has('auto')) await site.attempt(cluster.promoteMember({ id }), 10_000)
  }

  /** Runs `member remove` on the member `via`, also for one that a recovery awaits. Returns whether it is gone. */
  async remove(name: string, via: string): Promise<boolean> {
    const { site } = this
    const find = async () => {
      const members = await site.attempt(site.store(via)?.members({ linearizable: true }), 5000)
      return members && [...members, ...this.#awaited(via)].filter((each) => each.name === name)
    }
    const [member] = (await find()) ?? []
    if (member === undefined) return false
    await site.attempt(site.store(via)?.cluster.removeMember({ id: member.id }), 30_000)
    const isGone = (await find())?.length === 0
    site.note(`  member remove ${name}: ${isGone ? 'removed' : 'fails'}`)
    return isGone
  }

  #awaited(via: string) {
    const fork = decodeAncestry(this.site.store(via)?.status.recorded.ancestry)?.at(-1)
    return fork ? absentMembers(fork) : []
  }

  /** Returns what is still wrong, after applying its remedy. */
  async #checkStatus(): Promise<string | undefined> {
    const { site, oracle } = this
    const [group, rival] = oracle.groups
    if (rival) return this.#keep(group.names).then(() => 'there are separate clusters')
    const absent = site.names.filter((name) => !oracle.serving.includes(name))
    if (absent.length > 0) return `${absent} do not serve: ${site.adviceOf(absent[0])}`
    const [first] = site.names
    // `member promote` has failed for these while they could not catch up.
    for (const name of oracle.ledger.newcomers) {
      const id = site.store(name)?.getRaftStatus().nodeId
      if (id) await site.attempt(site.store(first)?.cluster.promoteMember({ id }), 10_000)
    }
    let hasPassed = false
    for (let waitMs = 1200; ; waitMs *= 2) {
      const findings = (await site.findings(first))?.filter((each) => !isLasting(site, each))
      if (findings === undefined) return 'the status fails'
      if (findings.length === 0 && (await isBackedUp({ site, oracle }))) return undefined
      hasPassed ||= findings.length === 0 && !oracle.ledger.mayMissFork && !mayMissFault(site)
      const obstacle =
        findings.map(({ id, detail }) => `${id} (${detail})`).join(', ') ||
        'the status passes, but the backup lacks writes'
      const needsChoice = findings.some(({ remedy }) => remedy.includes('--from local'))
      if (hasPassed && needsChoice && group.era.recovery)
        oracle.report(5, 'the status passes, and then asks for another recovery', obstacle)
      if (waitMs > 4000 && needsChoice) return this.#keep(group.names).then(() => obstacle)
      if (waitMs > 4000) await repairBackup({ site, oracle }, findings)
      // The next round starts them with the current list.
      if (waitMs > 4000 && findings.some(({ id }) => id === 'initial-cluster-outdated'))
        return site.stop(site.names).then(() => obstacle)
      if (waitMs > 4000 && findings.some(({ id }) => id === 'member-unreachable'))
        await this.#removeLeftovers()
      if (site.names.length === 2 && findings.some(({ id }) => id === 'no-fault-tolerance'))
        return this.grow().then(() => obstacle)
      if (findings.some(({ id }) => id === 'recovery-incomplete'))
        for (const { name } of this.#awaited(first))
          if (!site.names.includes(name)) await this.remove(name, first)
      if (waitMs > 4000 && findings.some(({ id }) => id === 'partitions-lost'))
        await oracle.records.acceptLosses(first)
      if (waitMs > 32_000) return obstacle
      await site.wait(waitMs)
    }
  }

  /** Every machine serves, so an unreachable member was added at an address that its machine has left. */
  async #removeLeftovers(): Promise<void> {
    const { site } = this
    const ids = site.names.map((name) => site.store(name)?.getRaftStatus().nodeId)
    const store = site.store(site.names[0])
    if (store === undefined || ids.includes(undefined)) return
    for (const { id } of (await site.attempt(store.members(), 10_000)) ?? []) {
      if (!ids.includes(id)) await site.attempt(store.cluster.removeMember({ id }), 10_000)
    }
  }

  /** The manual's "Choose between two timelines". */
  async #keep(names: readonly string[]): Promise<void> {
    const { site } = this
    const leader =
      names.find((name) => site.store(name)?.getRaftStatus().state === 'leader') ?? names[0]
    const others = site.names.filter((name) => name !== leader)
    await site.stop([...others, leader])
    await this.#follow(leader, { from: 'local' })
    for (const name of others) await this.#follow(name, { from: 'cluster' })
  }
}

function succeeded({ isDone, plan }: CommandResult): boolean {
  return isDone || plan?.action === 'nothing'
}

function printed({ plan, error }: CommandResult): string[] {
  if (plan === undefined) return error?.message.split('\n') ?? ['killed']
  const action = plan.action === 'seed' ? `seed from ${plan.source}` : plan.action
  return [action, plan.reason, ...plan.givesUp.map((loss) => `gives up ${loss}`), ...plan.next]
}

function requestIn(text: string): RecoveryRequest | undefined {
  const from = /metastore recover.* --from (local|backup|cluster)\b/.exec(text)?.[1]
  const timeline = from === 'backup' ? /--timeline ([\da-f.]+)/.exec(text)?.[1] : undefined
  return from && { from: from as 'local' | 'backup' | 'cluster', timeline }
}
