// @module-tag slow
// The output, the HTTP responses and the metrics of running clusters.
import { compareWithRelease } from './compare-surface.js';
import { liveSurface } from './live-surface.js';

compareWithRelease('live', liveSurface);
