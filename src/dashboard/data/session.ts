import { type AccessRole, hasRole } from '../../model/access/roles.js';
import { ApiError, request, requestJSON } from './api.js';
import { Observable } from './observable.js';

export interface UserSession {
  /** How the API knows the user: `token`, `socket` … */
  kind: string;
  role: AccessRole;
  /** The stack that it is limited to; '' for the whole cluster. */
  stack: string;
  name: string;
}

/** Undefined until the manager has answered; null: the user must sign in. */
export const session = new Observable<UserSession | null | undefined>(undefined);

/** Why the user must sign in, in the words of who serves the page. */
export const signInReason = new Observable('');

/** Whether the user was signed in until now, and has not signed out. */
export const wasSessionLost = new Observable(false);

const path = '/shoal/session';

export async function loadSession({ isSigningOut = false } = {}): Promise<void> {
  try {
    session.set(await requestJSON<UserSession>('GET', path));
  } catch (error) {
    if (!(error instanceof ApiError) || error.status !== 401) throw error;
    signInReason.set(error.message);
    if (session.value) wasSessionLost.set(!isSigningOut);
    session.set(null);
  }
}

/** Throws ApiError when the token is not valid. */
export async function signIn(token: string): Promise<void> {
  await request('POST', path, { body: { token } });
  await loadSession();
}

export async function signOut(): Promise<void> {
  await request('DELETE', path);
  await loadSession({ isSigningOut: true });
}

/** Whether the user may use what needs this role. */
export function mayAct(role: UserSession['role']): boolean {
  return hasRole(session.value?.role ?? 'view', role);
}
