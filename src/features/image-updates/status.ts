import type { FeatureStatus } from '../../manager/status/judgement.js';
import { findingsOf } from './checks/findings.js';
import type {} from './problem-codes.js';
import { imageProblems } from './report/problems.js';
import { imageVerdictOf } from './verdict.js';

export const imageUpdatesStatus: FeatureStatus = {
  // Not `judge`: its result is kept until the service changes, which a registry's answer does not make it do.
  problems: imageProblems,
  refines: { 'image-rolled-back': 'update-rolled-back', 'image-pull-failed': 'update-rolled-back' },
  gauges: {
    shoal_service_image_state: {
      help: 'Services with automatic image updates by state, such as up-to-date, reported, rolled-back or check-failed',
      isState: true,
      read: (service, _, { view, now_ms }) => imageVerdictOf(view, service, findingsOf(view, service), now_ms)?.code,
    },
  },
};
