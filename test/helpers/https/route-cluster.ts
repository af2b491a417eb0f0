import assert from 'node:assert/strict';
import { servedCertificates } from '../../../src/features/https/certificates/served.js';
import { certificateController } from '../../../src/features/https/controller.js';
import { seededRandom } from '../../../src/model/random.js';
import type { Problem } from '../../../src/model/status/report.js';
import type { HttpCertificateInit } from '../../../src/model/types.js';
import { smallSpec } from '../api-fixture.js';
import { cli } from '../cli.js';
import { stackLabels, VolumeCluster } from '../reported-volumes.js';

export const day_ms = 24 * 3_600_000;
export const inDays = (days: number) => new Date(Date.now() + days * day_ms).toISOString();

/** A cluster behind an API, with services that have routes. The test runs the leader's controller of certificates; nothing is ordered. */
export class RouteCluster extends VolumeCluster {
  readonly #random = seededRandom(1);

  get view() {
    return this.backend.view;
  }

  /** Creates or updates a service. `labels`: without `shoal.http.`. */
  async route(name: string, host: string, labels: Record<string, string> = {}, stack = ''): Promise<void> {
    const own = Object.entries({ host, port: '80', ...labels }).map(([key, value]) => [`shoal.http.${key}`, value]);
    const Labels = { ...Object.fromEntries(own), ...(stack && stackLabels(stack)) };
    const { status, text } = await this.deploy(smallSpec(name, { Labels }));
    assert.ok(status < 300, text);
  }

  async addSecret(Name: string, content: string, stack = ''): Promise<void> {
    const [Data, Labels] = [Buffer.from(content).toString('base64'), stack ? stackLabels(stack) : {}];
    assert.equal((await this.call('POST', '/secrets/create', { Name, Data, Labels })).status, 201);
  }

  /** As the controller of ACME stores it. */
  storeOrdered(Name: string, fields: HttpCertificateInit, Time = inDays(0)): void {
    const ID = `acme/${Name}`;
    const before = this.view.get('HttpCertificate', ID);
    const HttpCertificate = { ...before, ID, Name, Issuer: 'acme', ...fields };
    this.backend.commit({ Time, Operations: [{ Action: before ? 'update' : 'create', ID, HttpCertificate }] });
  }

  /** Plans until nothing is left to do, and returns when the controller wants to be woken. */
  lead(now = Date.now()): number | undefined {
    for (let plans = 0; plans < 10; plans++) {
      const { transactions, wakeAt } = certificateController.plan(this.view, now, this.#random);
      if (transactions.length === 0) return wakeAt;
      for (const transaction of transactions) this.backend.commit(transaction);
    }
    throw new Error('the controller does not come to rest');
  }

  served(name: string) {
    return servedCertificates(this.view).find(({ ID }) => ID === name);
  }

  async problems(token = {}): Promise<Problem[]> {
    return (await this.call('GET', '/shoal/status', undefined, token)).body.Problems;
  }

  shoal(line: string) {
    return cli({ host: `unix://${this.socket}` }, line.split(' '));
  }
}

/** What an order leaves, of a life of 90 days. */
export const ordered = (daysLeft: number): HttpCertificateInit => ({
  ChainPEM: `chain for ${daysLeft} days`,
  KeyPEM: 'ordered key',
  NotBefore: inDays(daysLeft - 90),
  NotAfter: inDays(daysLeft),
  RenewAt: inDays(daysLeft - 30),
});
