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

/** Why the last sign-out failed. */
export const signOutProblem = new Observable('');

const path = '/shoal/session';

/** The session whose data this page has loaded, as JSON. */
let shown: string | undefined;
/** The streams of a session end before its sign-out is answered. */
let isSigningOut = false;

export async function loadSession(): Promise<void> {
  try {
    const user = await requestJSON<UserSession>('GET', path);
    shown ??= JSON.stringify(user);
    // Another session gets a new page, so that nothing of the last one can reappear.
    if (shown !== JSON.stringify(user)) location.reload();
    else if (!session.value) session.set(user);
  } catch (error) {
    if (!(error instanceof ApiError) || error.status !== 401) throw error;
    signInReason.set(error.message);
    clearSession();
  }
}

function clearSession(): void {
  if (session.value) {
    wasSessionLost.set(!isSigningOut);
    shown = '';
  }
  session.set(null);
  document.title = 'Shoal';
}

/** Throws ApiError when the token is not valid. */
export async function signIn(token: string): Promise<void> {
  await request('POST', path, { body: { token } });
  await loadSession();
}

export async function signOut(): Promise<void> {
  isSigningOut = true;
  signOutProblem.set('');
  try {
    await request('DELETE', path);
    clearSession();
    history.replaceState(null, '', location.pathname); // the address names what was shown
  } catch (error) {
    signOutProblem.set(`Signing out failed: ${(error as Error).message}`);
  }
  await loadSession().catch(() => undefined); // the live connection asks again
  isSigningOut = false;
}

/** Whether the user may use what needs this role. */
export function mayAct(role: UserSession['role']): boolean {
  return hasRole(session.value?.role ?? 'view', role);
}
