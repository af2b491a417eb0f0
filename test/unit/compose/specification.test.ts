import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { deployRequestOf } from '../../../src/compose/convert/plan.js';
import { ComposeError } from '../../../src/compose/errors.js';
import { planInMemory } from '../../helpers/compose-judge/in-memory.js';
import {
  containerExamples,
  keysIn,
  keysOf,
  projectWith,
  specificationExamples,
  specificationFiles,
} from '../../helpers/compose-judge/specification.js';

/** They say nothing about what runs. Models and the options of secret drivers matter only beside a key that is refused. */
const withoutEffect =
  /^models\b|^secrets\.\*\.driver_opts$|^services\.\*\.(?:attach|develop)\b|\.ports\.(?:name|app_protocol)$/;
/** The key, what to do, and the place. */
const refusal =
  /^(?<where>\S+?)(?: Additional property (?<key>\w+) is not allowed|: .+); (?!did you mean).+ \(compose\.yml:\d+\)$/;

const plan = (project: object) => planInMemory({ ...specificationFiles, 'compose.yml': JSON.stringify(project) });

/** All that becomes of a project, or its refusal. */
async function outcomeOf(written: object): Promise<object | string> {
  try {
    const { project, plan: planned, said } = await plan(written);
    const builds = [...project.services.values()].map(({ build }) => build);
    return [deployRequestOf(planned), planned.networks.external, builds, project.name, project.version, said];
  } catch (thrown) {
    if (thrown instanceof ComposeError) return thrown.message;
    throw thrown;
  }
}

function without(project: object, path: readonly string[]): object {
  const copy = JSON.parse(JSON.stringify(project));
  delete path.slice(0, -1).reduce((part, key) => part[key], copy)[path.at(-1)!];
  return copy;
}

describe('the Compose specification', function () {
  this.timeout(120_000);

  it('has no key that neither changes what is deployed, nor is refused by name and with advice', async () => {
    const all = new Set<string>();
    const unexplained: string[] = [];
    const handled = new Set<string>();
    for (const example of specificationExamples) {
      const [project, keys] = [projectWith(example), [...keysIn(example)]];
      const outcome = await outcomeOf(project);
      for (const { name } of keys) all.add(name);
      if (typeof outcome === 'string') {
        const { where, key } = refusal.exec(outcome)?.groups ?? {};
        const refused = keys.find(({ path }) => path.join('.') === [where, key].filter(Boolean).join('.'));
        if (refused === undefined) unexplained.push(outcome);
        else for (const { name } of keys) if (`${name}.`.startsWith(`${refused.name}.`)) handled.add(name);
      } else {
        for (const { path, name } of keys)
          if (!handled.has(name) && !isDeepStrictEqual(await outcomeOf(without(project, path)), outcome))
            handled.add(name);
      }
    }
    const ignored = [...all.difference(handled)].filter((name) => !withoutEffect.test(name));
    assert.deepEqual({ unexplained, ignored }, { unexplained: [], ignored: [] });
  });

  it('lets a step of pre_start inherit all that it could have itself, except names and addresses', async () => {
    const stepOf = async (service: object) => {
      const { specs } = await plan(projectWith({ services: { a: { image: 'i', ...service } } }));
      return specs.get('a-pre-start-1');
    };
    const notInherited = /hostname|networks|type: volume, target|cpu_count|cpu_percent|models|umask|use_api_socket/;
    for (const example of containerExamples.filter((one) => !notInherited.test(one))) {
      const keys = keysOf(example);
      assert.deepEqual(await stepOf({ ...keys, pre_start: [{}] }), await stepOf({ pre_start: [keys] }), example);
    }
    const reached = 'hostname: a, mac_address: "02:00:00:00:00:01", labels: [traefik.enable=true], ports: [80]';
    assert.deepEqual(
      await stepOf(keysOf(`${reached}, networks: {a: {aliases: [c], ipv4_address: 10.7.0.9}}, pre_start: [{}]`)),
      await stepOf(keysOf('networks: [a], pre_start: [{}]')),
    );
  });
});
