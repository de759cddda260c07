// What declares the output of a command, besides the vocabulary that it shares with the HTTP bodies.
import type { z } from 'zod';

export * from '../../core/format/schema/declare.js';

export interface Output {
  /** The JSON Schema draft of the file. A released file keeps its draft, and a new one takes 2020. */
  draft: 7 | 2020;
  title: string;
  /** `data` of the envelope. */
  data: z.ZodType;
  /** One line of `-o ndjson`, for a command that prints a list without the envelope. */
  line?: z.ZodType;
  /** Definitions that a released file had, by their JSON pointer without `#/`. Other schemas may refer to them. */
  released?: Record<`${'definitions' | '$defs'}/${string}`, z.ZodType>;
}

/** By `kind`, which is also the name of the file in schemas/. */
export type Outputs = Record<string, Output>;
