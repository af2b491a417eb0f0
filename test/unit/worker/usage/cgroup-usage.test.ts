import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { controlGroupsOf, readUsage } from '../../../../src/worker/usage/cgroup-usage.js';

describe('processor time and memory of a control group', () => {
  let root: string;
  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'shoal-cgroup-'));
  });
  afterEach(() => rmSync(root, { recursive: true }));
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  };
  const usage = () => readUsage(controlGroupsOf(7, root)!, root);

  it('are read in either version', () => {
    write('7/cgroup', '12:memory:/docker/c\n4:cpu,cpuacct:/docker/c\n');
    write('cpuacct/docker/c/cpuacct.usage', '2500000000\n');
    write('memory/docker/c/memory.usage_in_bytes', '100\n');
    write('memory/docker/c/memory.stat', 'inactive_file 1\ntotal_inactive_file 30\n');
    assert.deepEqual(usage(), { cpu_seconds: 2.5, memory_bytes: 70 });
    write('7/cgroup', '0::/system.slice/docker-c.scope\n');
    write('system.slice/docker-c.scope/cpu.stat', 'usage_usec 1500000\nuser_usec 1\n');
    write('system.slice/docker-c.scope/memory.current', '100\n');
    write('system.slice/docker-c.scope/memory.stat', 'file 50\ninactive_file 40\n');
    assert.deepEqual(usage(), { cpu_seconds: 1.5, memory_bytes: 60 });
  });

  it('are unknown where this process does not see the group', () => {
    for (const path of ['/', '/../../docker/c', '/nowhere']) {
      write('7/cgroup', `0::${path}\n`);
      assert.equal(usage(), undefined);
    }
    assert.equal(controlGroupsOf(8, root), undefined);
  });
});
