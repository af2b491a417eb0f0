import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { complete } from '../../../src/model/encoding/codec.js';
import { type LabelPlace, valueProblem } from '../../../src/model/labels/label-row.js';
import { isNameOf, labelTable, rowsOn } from '../../../src/model/labels/label-table.js';
import { labelWarnings, serviceLabelWarnings } from '../../../src/model/labels/label-warnings.js';
import { packageRoot } from '../../../src/model/package-root.js';
import { priorityLabel } from '../../../src/model/service/placement-labels.js';
import { examplesOf } from '../../helpers/labels-page.js';

describe('the table of labels', () => {
  it('has each name and each flag once for a kind of object', () => {
    const keys = labelTable.flatMap(({ on, name, flag }) => [`${on} ${name}`, ...(flag ? [`${on} --${flag}`] : [])]);
    assert.deepEqual(keys, [...new Set(keys)]);
  });

  it('has examples that are valid', () => {
    const problems = labelTable.flatMap((row) => examplesOf(row).flatMap((text) => valueProblem(row, text) ?? []));
    assert.deepEqual(problems, []);
  });

  it('has every label that the sources name', () => {
    const src = join(packageRoot(), 'src');
    const files = readdirSync(src, { recursive: true, encoding: 'utf8' }).filter((name) => /\.tsx?$/.test(name));
    const named = files.flatMap(
      (name) => readFileSync(join(src, name), 'utf8').match(/(?<=')shoal\.[\w.-]*\w(?=')/g) ?? [],
    );
    const isFileOrDomain = (name: string) =>
      /^shoal\.(?:log|sock|service|socket|bash|fish|deb|default|internal)$/.test(name);
    const unknown = named.filter((name) => !isFileOrDomain(name) && !labelTable.some((row) => isNameOf(row, name)));
    assert.deepEqual(unknown, []);
    assert.ok(named.includes('shoal.spec.hash'));
  });

  it('reads a missing or malformed label as its default', () => {
    const read = (text?: string) => priorityLabel.read(text === undefined ? {} : { 'shoal.priority': text });
    assert.deepEqual([read('+7'), read(), read('high')], [7, 0, 0]);
  });
});

describe('a label shoal.* without effect', () => {
  const warning = (name: string, place: LabelPlace = 'service') => labelWarnings(place, { [name]: 'x' }).join('\n');
  const nearest = (name: string, place?: LabelPlace) => /nearest known name is ([^,]+)/.exec(warning(name, place))?.[1];

  it('is answered with the name that was meant', () => {
    const meant = {
      'shoal.shedule': 'shoal.schedule',
      'Shoal.Schedule': 'shoal.schedule',
      'shoal.scale-max': 'shoal.scale.max',
      'shoal.autoscale.max': 'shoal.scale.max',
      'shoal.depends_on': 'shoal.depends-on',
      'shoal.sticky': 'shoal.lb.sticky',
      'shoal.prio': 'shoal.priority',
      'shoal.canary-dur': 'shoal.canary.duration',
      'shoal.depends': 'shoal.depends-on',
      'shoal.timezone': 'shoal.schedule.timezone',
      'shoal.memory-swap': 'shoal.memswap-limit',
      'shoal.volumes.placement': 'shoal.volume.placement',
      'shoal.prots.8080/udp': 'shoal.ports.PORT',
      'shoal.network.lan.ipv4-address': 'shoal.networks.NETWORK.ipv4-address',
    };
    assert.deepEqual(Object.fromEntries(Object.keys(meant).map((name) => [name, nearest(name)])), meant);
    assert.equal(nearest('shoal.allow-priviliged', 'node'), 'shoal.allow-privileged');
  });

  it('is recognised as any label in which two letters have changed places', () => {
    for (const { name } of rowsOn('service').filter(({ name, pattern }) => !pattern && name.length > 10)) {
      assert.equal(nearest(name.replace(/^(shoal\..)(.)(.)/, '$1$3$2').replace(name, `${name}x`)), name);
    }
  });

  it('is told where it belongs', () => {
    assert.equal(
      warning('shoal.schedule', 'container'),
      'the container label "shoal.schedule" has no effect: it belongs on the service (--label, or deploy.labels in a compose file)',
    );
    assert.match(warning('shoal.ports.80', 'network'), /belongs on the service/);
    assert.match(warning('shoal.allow-privileged'), /belongs on a node/);
    assert.match(warning('shoal.tunnel.subnet', 'node'), /belongs on the cluster/);
    assert.match(warning('shoal.shedule', 'container'), /name is shoal\.schedule, which belongs on the service/);
    assert.match(warning('shoal.rebalanc', 'cluster'), /name is shoal\.rebalance$/);
  });

  it('is none of those that Shoal knows or sets, nor of other name spaces', () => {
    for (const { on, name, pattern } of labelTable) if (!pattern) assert.equal(warning(name, on), '');
    for (const name of ['shoal.ports.53/udp', 'shoal.networks.a.b.priority', 'shoal', 'shoalwater.x', 'my.shoal.x']) {
      assert.equal(warning(name), '');
    }
  });

  it('is named once if the service and its containers both have it', () => {
    const Labels = { 'shoal.priority': '1', 'shoal.x': '' };
    const spec = complete('ServiceSpec', { Labels, TaskTemplate: { ContainerSpec: { Labels } } });
    assert.deepEqual(serviceLabelWarnings(spec), [labelWarnings('service', { 'shoal.x': '' })[0]]);
  });

  it('is counted where there are many, and shortened where it is long', () => {
    const names = Array.from({ length: 500 }, (_, at) => `shoal.${at}${'x'.repeat(1000)}`);
    const warnings = labelWarnings('service', Object.fromEntries(names.map((name) => [name, ''])));
    assert.deepEqual(warnings.slice(10), ['further service labels shoal.* without effect: 490']);
    assert.ok(warnings.every(({ length }) => length < 300));
  });
});
