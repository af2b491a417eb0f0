import type { FeatureController } from '../../manager/controllers/controller.js';
import { RunningSteps } from '../../manager/controllers/running-steps.js';
import { updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import type { TransactionInit } from '../../model/types.js';
import { send } from './formats/send.js';

/** Sends what `shoal notify test` asks for, once, and stores how that went. */
export const createReceiverTestController: FeatureController = ({ askWeb }) => {
  if (!askWeb) return undefined;
  const steps = new RunningSteps<{ failure: string; wait_ms?: undefined }>();
  return {
    name: 'receiver-tests',
    concerns: ({ kind }) => kind === 'Receiver',
    plan(view, now) {
      const tested = [...view.list('Receiver')].filter(({ Test }) => Test?.IsDone === false);
      steps.keepOnly((id) => tested.some(({ ID }) => ID === id));
      const transactions: TransactionInit[] = [];
      for (const receiver of tested) {
        const { ID, Version, Spec, Test } = receiver;
        // By version: what the former address has answered says nothing of the present one.
        const outcome = steps.outcome(ID, Version?.Index);
        if (outcome) {
          const done = { ...receiver, Test: { IsDone: true, Err: outcome.failure } };
          const Time = new Date(now).toISOString();
          transactions.push({ Operations: [updateIfUnchanged('Receiver', done)], Origin: 'reconcile', Time });
        } else if (!steps.isRunning(ID)) {
          const sendTest = () => send(askWeb, Spec!, Test?.Notification ?? undefined, now);
          steps.start(ID, Version?.Index, () => now, sendTest);
        }
      }
      return { transactions, wakeAt: tested.length > 0 ? now + RunningSteps.poll_ms : undefined };
    },
  };
};
