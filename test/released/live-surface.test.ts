// @module-tag slow
// The output, the HTTP responses and the metrics of running clusters.
import { compareWithReleases } from './compare-surface.js';
import { liveSurface } from './live-surface.js';

compareWithReleases('live', liveSurface);
