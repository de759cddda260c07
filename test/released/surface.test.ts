// Commands, flags, settings, codes, schemas, log events and exports. It starts no server, so `npm test` runs it.
import { compareWithReleases } from './compare-surface.js';
import { declaredSurface } from './declared-surface.js';

compareWithReleases('declared', declaredSurface);
