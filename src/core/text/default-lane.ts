/** The lane without a name. Its keys, stores and JSON have always had the empty text in that place. */
export const DEFAULT_LANE = '';
