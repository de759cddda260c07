// Reads the settings that a cluster agrees on (core/host/start/agreed-settings.ts) from flags, variables and files.
import { seq } from '../../core/base/steps.js';
import { DEFAULT_LIMITS, MAX_BLOCK_BYTES } from '../../core/base/config.js';
import { SeqError } from '../../core/base/errors.js';
import type { AgreedGiven } from '../../core/host/start/agreed-settings.js';
import { DEFAULT_AGREED } from '../../core/protocol/configuration.js';
import { AGREED_PRODUCERS } from '../../core/protocol/producers.js';
import { asChoice, asCount, asDuration, asSize, type Setting } from '../config/settings.js';

export { firstSettings } from '../../core/host/start/agreed-settings.js';

const asProducer = asChoice(['', 'batch', 'exec'] as const);

type Get = <T>(flag: string, parse: (text: string, what: string) => T, fallback: T) => Setting<T>;

/** `producer`: the one that is meant when none is named. */
export function agreedGiven(get: Get, producer: '' | 'batch' | 'exec' = ''): AgreedGiven {
  const named = get('producer', asProducer, producer);
  const given = {
    keepMs: get('dedup-window', asDuration, DEFAULT_AGREED.dedupMs),
    keepItems: get('dedup-items', asCount, DEFAULT_AGREED.dedupItems),
    maxBlockBytes: get('max-block-bytes', asSize, DEFAULT_LIMITS.maxBlockBytes),
    producer: { ...named, value: named.value === '' ? '' : AGREED_PRODUCERS[named.value] },
  };
  const { value } = given.maxBlockBytes;
  if (value < 1024 || value > MAX_BLOCK_BYTES)
    throw new SeqError({
      code: 'BAD_BLOCK_SIZE',
      message: `--max-block-bytes is ${value}; it must be between 1KiB and 16MiB`,
      why: 'a block has to fit into one write within the node timeout',
      changed: 'nothing',
      next: [seq('run', { help: true })],
    });
  return given;
}
