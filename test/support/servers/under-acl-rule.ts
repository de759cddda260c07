// Proves that the rule of `seq doctor --acl` is enough for whatever a test file does.
import { afterAll, expect } from 'vitest';
import { aclDenials, applyAclRule } from './acl-rule.js';

/** Called once at the top of a test file, which then fails if one of its servers has denied anything. */
export function runUnderAclRule(): void {
  applyAclRule();
  afterAll(() => expect(aclDenials()).toEqual([]));
}
