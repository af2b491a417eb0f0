import type { Deployment } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { deploymentsOf } from './entries.js';
import { isImageUpdate } from './summary.js';

/** The oldest first, without automatic image updates. */
export const userDeploymentsOf = (view: View, stack: string): Deployment[] =>
  deploymentsOf(view, stack).filter((one) => !isImageUpdate(one));
