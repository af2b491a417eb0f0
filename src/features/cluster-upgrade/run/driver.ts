import { CliError } from '../../../cli/base/errors.js';
import { oneLine } from '../../../cli/base/output/table.js';
import { Limiter } from '../../../model/async/limiter.js';
import {
  answerTextOf,
  despiteRestarts,
  type InstallSettings,
  type UpgradeMeans,
  upgradePatience_ms,
  upgradePoll_ms,
} from './means.js';
import { OtherNodes } from './other-nodes.js';
import { type NodeFinding, type PlannedNode, planUpgrade, type UpgradePlan, type UpgradeTarget } from './plan.js';
import { RunKeeper } from './run-keeper.js';
import type { StoppedState, UpgradeOverview } from './stored-run.js';

/** The person who has given the command. */
export interface UpgradeUser {
  /** Once, before anything is changed. */
  showPlan(plan: UpgradePlan): void;
  showStep(node: PlannedNode, step: 'sending' | 'installing' | 'restarting' | 'waiting'): void;
  showUpgraded(node: PlannedNode, time_ms: number): void;
  allowsLastManager(node: PlannedNode): Promise<boolean>;
  interrupt: AbortSignal;
}

export interface UpgradeOutcome {
  /** `refused`: for the problems of the plan, before anything was changed. `done`: all that can be done from here. */
  State: 'done' | 'refused' | StoppedState;
  /** The name of the node that it has stopped at. */
  Node: string;
  Cause: string;
  /** What is left. */
  plan: UpgradePlan;
}

const examinedAtOnce_max = 32;

/** One run of `shoal upgrade --all`. It plans anew before each node: the lead moves, and nodes may come, go and change their roles. */
export class UpgradeDriver {
  private readonly findings = new Map<string, NodeFinding>();
  /** Ends what is done in the background. */
  private readonly ended = new AbortController();
  private readonly others: OtherNodes;
  private overview!: UpgradeOverview;
  private plan!: UpgradePlan;
  private current: PlannedNode | undefined;

  constructor(
    private readonly means: UpgradeMeans,
    private readonly user: UpgradeUser,
    private readonly target: UpgradeTarget,
    private readonly settings: InstallSettings,
  ) {
    user.interrupt.addEventListener('abort', () => this.ended.abort());
    this.others = new OtherNodes(means, target, settings, this.ended.signal);
  }

  /** Changes nothing. Throws `CliError` while another command is at work. */
  async dryRun(): Promise<UpgradePlan> {
    await this.planAnew();
    if (this.user.interrupt.aborted) throw new CliError('interrupted', { exitCode: 130 });
    return this.plan;
  }

  /** Throws only before it has changed anything. */
  async run(): Promise<UpgradeOutcome> {
    this.user.showPlan(await this.dryRun());
    if (this.isRefused) return { State: 'refused', Node: '', Cause: this.plan.Problems.join('; '), plan: this.plan };
    const keeper = new RunKeeper(this.means, this.user.interrupt);
    await this.advance(keeper, this.steps[0]);
    let State: 'done' | StoppedState;
    let Cause = '';
    try {
      await this.finishThisNode(keeper);
      await this.awaitEarlierRun(keeper);
      State = await this.upgradeEach(keeper);
    } catch (thrown) {
      State = this.user.interrupt.aborted ? 'interrupted' : 'failed';
      if (State === 'failed') Cause = answerTextOf(thrown);
    }
    this.ended.abort();
    await keeper.end(State === 'done' ? undefined : { State, Cause: oneLine(Cause) });
    return { State, Node: State === 'done' ? '' : (this.current?.Name ?? ''), Cause, plan: this.plan };
  }

  private get steps(): PlannedNode[] {
    return this.plan.Nodes.filter(({ Action }) => Action === 'upgrade');
  }

  private get isRefused(): boolean {
    return this.plan.Problems.length > 0 && !this.settings.force;
  }

  /** The upgrade that has started its daemon may have been interrupted then, or have waited for it in vain. */
  private async finishThisNode(keeper: RunKeeper): Promise<void> {
    const node = this.plan.Nodes.find(({ ID }) => ID === this.overview.NodeID);
    if (node?.Action !== 'none') return;
    await this.advance(keeper, node);
    if (!(await this.means.ownDaemon()).Ready) this.user.showStep(node, 'waiting');
    await this.means.finishThisNode(this.settings, this.ended.signal);
  }

  /** A node goes on installing when its command has ended, and no other may restart beside it. */
  private async awaitEarlierRun(keeper: RunKeeper): Promise<void> {
    for (const node of this.plan.Nodes) {
      const finding = this.findings.get(node.ID);
      if (finding?.is !== 'described' || finding.installation.LastInstall?.State !== 'running') continue;
      await this.advance(keeper, node);
      const began_ms = this.means.clock.monotonic();
      this.user.showStep(node, 'installing');
      this.findings.set(node.ID, { is: 'described', installation: await this.others.awaitInstalled(node.ID) });
      await this.planAnew();
      if (this.plan.Nodes.some(({ ID, Action }) => ID === node.ID && Action === 'none'))
        this.user.showUpgraded(node, this.means.clock.monotonic() - began_ms);
    }
  }

  private async upgradeEach(keeper: RunKeeper): Promise<'done' | 'unconfirmed'> {
    for (let [node, next] = this.steps; node !== undefined; [node, next] = this.steps) {
      this.user.interrupt.throwIfAborted();
      await this.advance(keeper, node);
      if (this.isRefused) throw new CliError(this.plan.Problems.join('; '));
      if (node.EndsWayBack) {
        const isAllowed = await this.user.allowsLastManager(node);
        this.user.interrupt.throwIfAborted();
        if (!isAllowed) return 'unconfirmed';
      }
      const began_ms = this.means.clock.monotonic();
      const isOwn = node.ID === this.overview.NodeID;
      this.findings.set(node.ID, await (isOwn ? this.upgradeThisNode(node, next) : this.upgradeOther(node, next)));
      this.user.showUpgraded(node, this.means.clock.monotonic() - began_ms);
      this.plan = planUpgrade(this.overview, this.findings, this.target); // the outcome's, should the managers not answer
      await this.planAnew();
    }
    return 'done';
  }

  private async upgradeThisNode(node: PlannedNode, next: PlannedNode | undefined): Promise<NodeFinding> {
    // Packages are sent through this node's daemon, so there is only packing to do meanwhile. Its failure shows at the next node.
    if (next !== undefined) this.means.pack(next.ID).catch(() => {});
    this.user.showStep(node, 'restarting');
    await this.means.upgradeThisNode(this.settings, this.ended.signal);
    return { is: 'this-node', Running: this.target };
  }

  private async upgradeOther(node: PlannedNode, next: PlannedNode | undefined): Promise<NodeFinding> {
    this.user.showStep(node, 'sending');
    await this.others.deliver(node.ID);
    if (next !== undefined) this.others.sendAhead(next.ID);
    this.user.showStep(node, 'installing');
    return { is: 'described', installation: await this.others.install(node.ID) };
  }

  private advance(keeper: RunKeeper, node: PlannedNode | undefined): Promise<void> {
    this.current = node;
    const { Nodes } = this.plan;
    const NodesDone = Nodes.filter(({ Action }) => Action === 'none').length;
    return keeper.advance({ ToVersion: this.target.Version, NodeID: node?.ID ?? '', NodesDone, Nodes: Nodes.length });
  }

  /** A manager that is missed may just have been upgraded, so it gets a moment to be seen. */
  private async planAnew(): Promise<void> {
    const { means } = this;
    const { signal } = this.ended;
    const end_ms = means.clock.monotonic() + upgradePatience_ms;
    for (;;) {
      this.overview = await despiteRestarts(means, signal, () => means.overview());
      if (this.overview.Busy !== '') throw new CliError(this.overview.Busy);
      await this.examineNewNodes();
      this.plan = planUpgrade(this.overview, this.findings, this.target);
      const isMissed = this.overview.Nodes.some(({ Vote, IsDown }) => Vote === 'unreachable' && !IsDown);
      if (this.plan.Problems.length === 0 || !isMissed || signal.aborted || means.clock.monotonic() >= end_ms) return;
      await means.sleep(upgradePoll_ms, signal);
    }
  }

  private async examineNewNodes(): Promise<void> {
    const { Nodes, NodeID } = this.overview;
    const limiter = new Limiter(examinedAtOnce_max);
    const examined = Nodes.filter(({ ID }) => !this.findings.has(ID)).map((node) =>
      limiter.run(async () => {
        const finding: NodeFinding =
          node.ID === NodeID
            ? { is: 'this-node', Running: await this.means.ownDaemon() }
            : await this.others.examine(node);
        this.findings.set(node.ID, finding);
      }),
    );
    await Promise.all(examined);
  }
}
