import { encodeFilters } from '../../../../cli/base/client/filter.js';
import type { CommandContext } from '../../../../cli/base/context.js';
import { stackFilter } from '../../../../compose/names.js';
import type { Config, Network, Secret, Service } from '../../../../model/api-types.js';

const query = (stack: string) => ({ query: { filters: encodeFilters([stackFilter(stack)]) } });

/** The objects of a stack by kind. */
export const getStackServices = (context: CommandContext, stack: string) =>
  context.client.get<Service[]>('/services', query(stack));
export const getStackNetworks = (context: CommandContext, stack: string) =>
  context.client.get<Network[]>('/networks', query(stack));
export const getStackSecrets = (context: CommandContext, stack: string) =>
  context.client.get<Secret[]>('/secrets', query(stack));
export const getStackConfigs = (context: CommandContext, stack: string) =>
  context.client.get<Config[]>('/configs', query(stack));
