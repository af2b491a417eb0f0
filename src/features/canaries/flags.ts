import type { Flag } from '../../cli/base/command-line/flag.js';
import { shoalLabelFlag } from '../../cli/service/flags/label-flags.js';
import { type CanaryOption, canaryDefaults, promotionModes } from './labels.js';

const defaultOf = (option: CanaryOption) => ({ defaultText: `"${canaryDefaults[option]}"` });

export const canaryFlags: Readonly<Record<CanaryOption, Flag<string>>> = {
  replicas: shoalLabelFlag(
    'canary-replicas',
    'Tasks of an update that must prove themselves before the others are replaced',
  ),
  share: shoalLabelFlag('canary-share', 'Share of new connections that the canaries get', defaultOf('share')),
  duration: shoalLabelFlag('canary-duration', 'How long canaries are observed', defaultOf('duration')),
  tolerance: shoalLabelFlag(
    'canary-tolerance',
    'How many more of their requests canaries may fail than the other tasks',
    defaultOf('tolerance'),
  ),
  minRequests: shoalLabelFlag(
    'canary-min-requests',
    'Requests that canaries must have had to pass',
    defaultOf('minRequests'),
  ),
  promote: shoalLabelFlag(
    'canary-promote',
    'Whether the update goes on by itself once canaries have passed ("auto", "manual")',
    { ...defaultOf('promote'), values: promotionModes },
  ),
};
