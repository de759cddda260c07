// Commands, flags, settings, codes, schemas, log events and exports. It starts no server, so `npm test` runs it.
import { compareWithRelease } from './compare-surface.js';
import { declaredSurface } from './declared-surface.js';

compareWithRelease('declared', declaredSurface);
