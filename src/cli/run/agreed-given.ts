// Reads the settings that a cluster agrees on (core/host/start/agreed-settings.ts) from flags, variables and files.
import { seq } from '../../core/base/steps.js';
import { MAX_BLOCK_BYTES } from '../../core/base/config.js';
import { SeqError } from '../../core/base/errors.js';
import type { AgreedGiven } from '../../core/host/start/agreed-settings.js';
import { AGREED_PRODUCERS } from '../../core/protocol/producers.js';
import { setting, type Sources } from '../config/settings.js';

export { firstSettings } from '../../core/host/start/agreed-settings.js';

/** `producer`: the one that is meant when none is named. */
export function agreedGiven(sources: Sources, producer?: 'batch' | 'exec'): AgreedGiven {
  const named = setting(sources, 'producer');
  const chosen = named.value ?? producer;
  const given = {
    keepMs: setting(sources, 'dedup-window'),
    keepItems: setting(sources, 'dedup-items'),
    maxBlockBytes: setting(sources, 'max-block-bytes'),
    producer: { ...named, value: chosen === undefined ? '' : AGREED_PRODUCERS[chosen] },
  };
  const { value } = given.maxBlockBytes;
  if (value < 1024 || value > MAX_BLOCK_BYTES)
    throw new SeqError({
      code: 'BAD_BLOCK_SIZE',
      message: `--max-block-bytes is ${value}; it must be between 1KiB and 16MiB`,
      why: 'a block must be small enough to write within the node timeout',
      changed: 'nothing',
      next: [seq('run', { help: true })],
    });
  return given;
}
