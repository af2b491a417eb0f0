import { labelRow } from '../labels/label-row.js';
import { expecting } from '../labels/label-values.js';

/** `accept` accepts every loss of the request. `refuse` is what any request gets, and marks one of Shoal's own commands. */
export const dataLossHeader = 'Shoal-Data-Loss';
/** The IDs of the losses that the request accepts, separated by commas. */
export const acceptedLossesHeader = 'Shoal-Accepted-Losses';
/** `stack`: the removal of a service is also refused for the data of the other services of its stack. */
export const lossScopeHeader = 'Shoal-Data-Loss-Scope';
export const acceptLossFlagName = 'accept-data-loss';

export const lossIDLength = 8;

export const parseLossIDs = expecting('the IDs of losses that an error has named, separated by commas', (text) => {
  const ids = text.split(',').map((id) => id.trim());
  return ids.every((id) => id.length === lossIDLength && /^[a-z]+$/.test(id)) ? ids : undefined;
});

/** Labels are all that Docker's clients can send, and Dokploy sends only those of containers. They store nothing that a manager must know. */
export const acceptLossLabels = (['service', 'container', 'node'] as const).map((on) =>
  labelRow(`shoal.${acceptLossFlagName}`, parseLossIDs, {
    on,
    help: 'Accept the losses for which a change was refused, and no others',
    example: 'kdpbmafe',
    guide: 'volumes.md#changes-that-would-lose-data',
  }),
);
