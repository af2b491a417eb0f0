import assert from 'node:assert/strict';
import type { HttpCertificateInit } from '../../../src/model/types.js';
import { ApiFixture, smallSpec } from '../api-fixture.js';

const day_ms = 24 * 3_600_000;

/** The API of a cluster without controllers, whose certificates the test stores. */
export class ListedRoutes extends ApiFixture {
  override async start(): Promise<this> {
    this.backend.initCluster();
    return super.start();
  }

  /** `labels`: without `shoal.http.` */
  async addService(name: string, labels: Record<string, string>, stack = ''): Promise<void> {
    const own = Object.entries({ port: '80', ...labels }).map(([key, value]) => [`shoal.http.${key}`, value]);
    const Labels = { ...Object.fromEntries(own), ...(stack && { 'com.docker.stack.namespace': stack }) };
    const { status, text } = await this.call('POST', '/services/create', smallSpec(name, { Labels }));
    assert.equal(status, 201, text);
  }

  /** With a life of 90 days, of which `left_days` remain; undefined: the order has brought none. Replaces the former one. */
  storeCertificate(ID: string, left_days: number | undefined, more: HttpCertificateInit = {}): void {
    const [Issuer = '', Name = ''] = ID.split('/');
    const inDays = (days: number) => new Date(Date.now() + days * day_ms).toISOString();
    const issued = left_days !== undefined && {
      ChainPEM: 'the chain',
      KeyPEM: 'the key',
      NotBefore: inDays(left_days - 90),
      RenewAt: inDays(left_days - 30),
      NotAfter: inDays(left_days),
    };
    const Action = this.backend.view.get('HttpCertificate', ID) ? 'update' : 'create';
    this.backend.commit({ Operations: [{ Action, HttpCertificate: { ID, Issuer, Name, ...issued, ...more } }] });
  }
}
