import { specChanges } from '../../../manager/dry-run/spec-changes.js';
import { concealLabels, concealService, concealVariable } from '../../../model/access/conceal.js';
import { complete } from '../../../model/encoding/codec.js';
import { ShoalError } from '../../../model/errors.js';
import type { DeployResult, DeployStepInit, PreviewChange, Service, StackContent } from '../../../model/types.js';
import { type View, wholeView } from '../../../store/view.js';
import { fileChanges, serviceChanges } from '../deploy/object-changes.js';
import { deploymentsOf } from './entries.js';

type Pair<T> = readonly [before: T, after: T];

/** What differs between two deployments, with secrets concealed for every role. `to`: by default the latest. Throws `not-found`. */
export function compareDeployments(view: View, stack: string, from: number, to: number | undefined): DeployResult {
  const history = deploymentsOf(view, stack);
  if (history.length === 0) throw new ShoalError('not-found', `stack ${stack} has no deployment history`);
  const last = to ?? history.at(-1)!.Number;
  const contents = [from, last].map((number) => {
    const entry = history.find((one) => one.Number === number);
    if (entry) return wholeView(view).get('Deployment', entry.ID)!.Content!; // a viewer's entry has no content
    const kept = history.map((one) => one.Number).join(', ');
    throw new ShoalError('not-found', `the history of stack ${stack} has no deployment ${number}, only ${kept}`);
  });
  const fileSteps = (kind: 'Secret' | 'Config') =>
    compareObjects(
      kind.toLowerCase(),
      contents.map((content) =>
        content[`${kind}s`].map(({ ID, ...Spec }) => concealLabels(complete(kind, { ID, Spec }))),
      ),
      (pair) => fileChanges(kind, ...pair),
    );
  const Steps = [
    ...compareObjects('network', contents.map(networksOf), ([was, is]) =>
      specChanges('NetworkSpec', was.Spec, is.Spec),
    ),
    ...fileSteps('Secret'),
    ...fileSteps('Config'),
    ...compareObjects('service', contents.map(servicesIn), (pair) => concealedChanges(view, pair)),
  ];
  return complete('DeployResult', { Number: last, Steps });
}

const networksOf = ({ Networks }: StackContent) => Networks.map((Spec) => concealLabels(complete('Network', { Spec })));
const servicesIn = ({ Services }: StackContent) =>
  Services.map(({ Spec, RegistryAuth }) => complete('Service', { Spec, RegistryAuth }));

function compareObjects<T extends { Spec: { Name: string } | null }>(
  Kind: string,
  lists: readonly T[][],
  changesOf: (pair: Pair<T>) => PreviewChange[],
): DeployStepInit[] {
  const names = new Set(lists.flat().map(({ Spec }) => Spec!.Name));
  return [...names].sort().flatMap((Name): DeployStepInit[] => {
    const [was, is] = lists.map((list) => list.find(({ Spec }) => Spec!.Name === Name));
    if (!was || !is) return [{ Kind, Name, Action: is ? 'create' : 'remove' }];
    const Changes = changesOf([was, is]);
    return Changes.length === 0 ? [] : [{ Kind, Name, Action: 'update', Changes }];
  });
}

/** Whole specs are concealed, since an argument is a secret by the flag before it. That a secret has changed is still shown. */
function concealedChanges(view: View, [was, is]: Pair<Service>): PreviewChange[] {
  const actual = serviceChanges(view, was, is);
  const visible = serviceChanges(view, concealService(was), concealService(is));
  return [...new Set([...actual, ...visible].map(({ Field }) => Field))].flatMap((Field) => {
    const [all = [], shown = []] = [actual, visible].map((changes) => changes.filter((one) => one.Field === Field));
    if (Field === 'TaskTemplate.ContainerSpec.Env')
      return all.map(({ Before, After }) => ({
        Field,
        Before: concealVariables(Before, [was, is]),
        After: concealVariables(After, [was, is]),
      }));
    return all.length > shown.length ? [...shown, { Field, Before: '"earlier secret"', After: '"new secret"' }] : shown;
  });
}

/** `json`: one variable, a list of them, or ''. */
function concealVariables(json: string, services: Pair<Service>): string {
  const containers = services.map(({ Spec }) => Spec?.TaskTemplate?.ContainerSpec);
  const conceal = (_: string, value: unknown) =>
    typeof value === 'string' ? concealVariable(value, containers) : value;
  return json && JSON.stringify(JSON.parse(json, conceal));
}
