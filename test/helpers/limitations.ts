import type { NodeLimitations } from '../../src/model/node/node-limitations.js';

/** A line for each: its code, its subjects and its reason. */
export const limitationLines = (limitations: NodeLimitations) =>
  limitations.list().map(({ Code, Subjects, Reason }) => `${[Code, ...Subjects].join(' ')}: ${Reason}`);
