import assert from 'node:assert/strict';
import type { Notification } from '../../../../../src/model/types.js';
import type { WebRequest } from '../../../../../src/model/web-request.js';

type Message = Pick<Notification, 'Begun' | 'Over' | 'MoreBegun' | 'MoreOver' | 'Open'>;

/** A program behind a webhook. It knows only what it is sent, ignores an id that it has had, and finds a story that does not add up. */
export class Listener {
  /** The severity of each problem that has begun and is not over. */
  readonly open = new Map<string, string>();
  messages = 0;
  repetitions = 0;
  private readonly bodies = new Map<string, string>();
  private readonly services = new Map<string, string[]>();
  private readonly ended = new Set<string>();

  constructor(readonly name: string) {}

  take({ headers, body = '' }: WebRequest): void {
    const id = headers!['webhook-id']!;
    const known = this.bodies.get(id);
    if (known !== undefined) {
      assert.equal(body, known, `${this.name} gets two messages with one id`);
      this.repetitions++;
      return;
    }
    this.bodies.set(id, body);
    this.messages++;
    const { Begun, Over, MoreBegun, MoreOver, Open }: Message = JSON.parse(body).data;
    assert.equal(MoreBegun + MoreOver, 0, 'the simulation has more problems than a message lists');
    assert.ok(Begun.length + Over.length > 0, `${this.name} gets an empty message`);
    for (const { ID, Severity, Facts } of Begun) {
      const hasWorsened = this.open.get(ID) === 'warning' && Severity === 'error';
      const services = Facts.services?.split(',') ?? [];
      const hasSpread = services.some((name) => !this.services.get(ID)?.includes(name));
      this.services.set(ID, services);
      assert.ok(!this.open.has(ID) || hasWorsened || hasSpread, `${this.name} is told twice that ${ID} has begun`);
      this.open.set(ID, Severity);
    }
    for (const { ID, Since } of Over) {
      assert.ok(!this.ended.has(`${ID} ${Since}`), `${this.name} is told twice that ${ID} is over`);
      this.ended.add(`${ID} ${Since}`);
      this.open.delete(ID);
    }
    assert.equal(Open, this.open.size, `${this.name} has missed something: it knows of ${[...this.open.keys()]}`);
  }
}
