import type { OperationInit } from '../model/types.js';
import type { View } from '../store/view.js';
import { refuseBreakingChange } from './https/admission/breaking-changes.js';
import { refuseSecretFallback } from './https/admission/secret-fallback.js';
import { refuseCreationBesideFullTrash } from './trash/change-checks.js';

type ChangeCheck = (view: View, operations: readonly OperationInit[], now_ms: number, tokenName: string) => void;

/** What features refuse of a user's change as a whole. */
export const changeChecks: readonly ChangeCheck[] = [
  refuseSecretFallback, // rights come first: other checks may depend on objects that the caller must not see
  refuseBreakingChange,
  refuseCreationBesideFullTrash,
];
