// What to do about a lane that no node knows. A lane of `cluster init --lane` is listed nowhere, so nodes that have
// lost it look the same. Adding it would begin a second chain of its name, and is therefore no command.
import { advice, seq, type NextStep } from '../base/steps.js';

export function unknownLaneSteps(lane: string): NextStep[] {
  return [
    seq('lane ls'),
    advice(`if the lane had a chain, the nodes have lost it: seq cluster recover --lane ${lane} --store DIR --dry-run`),
    advice(`only if the lane is new: seq lane add ${lane}`),
  ];
}
