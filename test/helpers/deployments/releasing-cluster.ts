import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { cli } from '../cli.js';
import { app, FollowingCluster } from '../image-updates/following-cluster.js';

/** A cluster in which the stack `shop` gets releases. Those named `bad…` fail. */
export class ReleasingCluster extends FollowingCluster {
  setCluster(fields: object): void {
    this.api.backend.commit({ Operations: [{ Action: 'update', Cluster: { ...this.store.cluster(), ...fields } }] });
  }

  /** Writes the compose file, and returns the command that deploys it. */
  deployment(text: string): string {
    const file = join(this.api.folder, 'compose.yml');
    writeFileSync(file, text);
    return `stack deploy -c ${file} shop`;
  }

  /** Runs a command that must succeed, and lets time pass. Unlike `run` it returns despite a crash loop. */
  async change(line: string, seconds = 30): Promise<string> {
    const { code, out, err } = await this.shoal(line);
    assert.equal(code, 0, err);
    this.pass(seconds);
    return err + out;
  }

  deploy(tag: string, more = '', seconds = 30): Promise<string> {
    this.push(tag);
    return this.change(`${this.deployment(`services: {web: {image: "${app}:${tag}", ${more}}}`)} -d`, seconds);
  }

  /** Runs a command that waits. */
  wait(line: string, meanwhile?: () => unknown) {
    const onSleep = () => {
      this.pass(0.3);
      return meanwhile?.();
    };
    return cli(this, line.split(' '), { folder: this.api.folder, onSleep });
  }

  /** Runs a command that waits and must end with this exit code. Returns what it has printed. */
  async exits(expected: number, line: string): Promise<string> {
    const { code, out, err } = await this.wait(line);
    assert.equal(code, expected, out + err);
    return out + err;
  }

  /** Runs the command with which a line of the text ends. */
  followAdvice(text: string): Promise<string> {
    return this.change(`${/: shoal (.*)$/m.exec(text)![1]} -d`);
  }

  async history(format = '{{.State}}'): Promise<string[]> {
    return (await this.shoal(`stack history --format ${format} shop`)).out.trim().split('\n');
  }

  /** Gives the tasks that run this status. */
  report(status: object, service?: string): void {
    const Time = new Date(this.clock.now()).toISOString();
    const running = [...this.store.list('Task')].filter(
      ({ Status, ServiceName }) => Status?.State === 'running' && (service ?? ServiceName) === ServiceName,
    );
    const Operations = running.map(({ ID }) => ({
      Action: 'observe',
      Task: { ID, Status: { ...status, Timestamp: Time } },
    }));
    this.api.backend.commit({ Operations, Origin: 'dispatcher', Time });
  }
}
