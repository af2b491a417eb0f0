import { CliError, DaemonError, isUnknownToDaemon } from '../../../cli/base/errors.js';

/** For `catch`, after a request that does not need the role admin. An older daemon passes it to its engine, which gives no error code and is for admins. */
export const explainMissingCommand =
  (command: string) =>
  (thrown: unknown): never => {
    const wentToEngine =
      thrown instanceof DaemonError &&
      (thrown.code === undefined ||
        /^[A-Z]+ \/\S+ (needs the role admin|does not support dryRun);/.test(thrown.answer));
    if (!wentToEngine || !isUnknownToDaemon(thrown)) throw thrown;
    throw new CliError(
      `the daemon does not support the command ${command}: that needs a Shoal newer than 0.3.0 on the manager`,
      { cause: thrown },
    );
  };
