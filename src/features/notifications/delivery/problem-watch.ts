import { managerStates } from '../../../manager/runtime/manager-states.js';
import { StatusBoard } from '../../../manager/status/status-board.js';
import { readCertificates } from '../../../model/certificates/pem.js';
import { unnotifiedCodes } from '../../../model/status/problem-codes.js';
import type { RaftStatus } from '../../../raft/node.js';
import type { Change, View } from '../../../store/view.js';
import { isMuted } from '../muted.js';
import { reportedProblems } from './manager-reports.js';
import { sharesOf } from './shared-problems.js';
import { type Outlook, Sightings } from './sightings.js';

/** How often the leader asks for the cluster's problems, however much changes. */
const look_ms = 2_000;
/** The board knows what changes of these mean for a service; a delivery means nothing for any. */
const kindsOfBoard = ['Service', 'Task', 'Node', 'Delivery'];

/** Looks at the cluster as `shoal status` does, again and again. */
export class ProblemWatch {
  readonly #all = new Sightings();
  readonly #errors = new Sightings();
  readonly #shares = new Sightings();
  #board: StatusBoard | undefined;
  #root = { pem: '', end_ms: 0 };
  /** When to look again. */
  next_ms = 0;

  record(change: Change): void {
    if (kindsOfBoard.includes(change.kind)) this.#board?.forget([change]);
    else this.#board = undefined;
  }

  /** Undefined: it is not time yet, or the managers are not known. */
  look(view: View, raft: RaftStatus | undefined, now_ms: number): Outlook | undefined {
    if (now_ms < this.next_ms) return undefined;
    this.next_ms = now_ms + look_ms;
    if (raft === undefined) return undefined;
    this.#board ??= new StatusBoard(view);
    // Only the facts that the next leader will see alike.
    const facts = { managers: managerStates(raft, view), rootCertificateEnd_ms: this.#rootEnd_ms(view) };
    const problems = [...this.#board.report(facts, now_ms).Problems, ...reportedProblems(view)].filter(
      ({ Code }) => !unnotifiedCodes.includes(Code),
    );
    const errors = problems.filter(({ Severity }) => Severity === 'error');
    this.#all.record(problems, now_ms, look_ms);
    this.#errors.record(errors, now_ms, look_ms);
    this.#shares.record(problems.flatMap(sharesOf), now_ms, look_ms);
    return { all: this.#all, errors: this.#errors, shares: this.#shares, isMuted: (problem) => isMuted(view, problem) };
  }

  #rootEnd_ms(view: View): number | undefined {
    const pem = view.cluster()?.RootCA?.CertificatePEM;
    if (!pem) return undefined;
    if (this.#root.pem !== pem) this.#root = { pem, end_ms: Date.parse(readCertificates(pem)[0]!.validTo) };
    return this.#root.end_ms;
  }
}
