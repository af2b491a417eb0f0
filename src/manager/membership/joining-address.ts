import { ShoalError } from '../../model/errors.js';
import type { JoiningAddress } from '../../model/types.js';
import { findArrival } from '../../security/join/address-check.js';
import type { View } from '../../store/view.js';
import { validateNodeAddress } from '../dispatcher/sessions/node-address-validation.js';

/**
 * Connects to the address that a joining machine will advertise. Throws `invalid-argument` unless that leads to the machine.
 */
export async function checkJoiningAddress({ Host, Port, Greeting }: JoiningAddress, view: View): Promise<void> {
  const manager = [...view.list('Node')].find(({ ManagerStatus }) => ManagerStatus?.Addr);
  validateNodeAddress('AdvertiseAddr', Host, manager?.ManagerStatus?.Addr ?? '');
  if (Port < 1 || Port > 65_535)
    throw new ShoalError('invalid-argument', 'AdvertiseAddr: the port must be from 1 to 65535');
  const arrival = await findArrival({ host: Host, port: Port }, Greeting);
  if (arrival.at === 'machine') return;
  const problem =
    arrival.at === 'another'
      ? `port ${Port} of ${Host} belongs to another machine`
      : `the manager cannot reach this machine at port ${Port} of ${Host} (${arrival.reason})`;
  throw new ShoalError(
    'invalid-argument',
    `${problem}: advertise an address that leads here, with that TCP port open to the other nodes (AdvertiseAddr)`,
  );
}
