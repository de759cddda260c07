// All checkers of a chaos run. Each is pure: history → anomalies with their witness.
import type { Anomaly, Checker, History } from '../history.js';
import { resultsAndAnswers } from './application.js';
import { chainLinks, nodesIdentical, oneBlockPerHeight, readersInOrder, storesNeverGoBack } from './chain.js';
import { childrenSawTheChain } from './children.js';
import { withoutUnstored } from './cuts.js';
import { clientOrder, itemsAsTold } from './items.js';
import { linearizable } from './linearizable.js';
import { everyKeyedItemAnswered, healsInTime, noTrouble } from './liveness.js';
import { lanesRest } from './moves.js';
import { epochsRise, epochsUnique } from './terms.js';

const CHECKERS: readonly Checker[] = [
  oneBlockPerHeight,
  chainLinks,
  readersInOrder,
  storesNeverGoBack,
  nodesIdentical,
  itemsAsTold,
  clientOrder,
  childrenSawTheChain,
  epochsUnique,
  epochsRise,
  linearizable,
  resultsAndAnswers,
  lanesRest,
  healsInTime,
  everyKeyedItemAnswered,
  noTrouble,
];

export function checkHistory(history: History): Anomaly[] {
  const promised = withoutUnstored(history);
  return CHECKERS.flatMap((checker) => checker(promised));
}
