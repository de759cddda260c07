/** The lane without a name. Its keys, stores and JSON have always had the empty text in that place. */
export const DEFAULT_LANE = '';

/** Selects the default lane in `--lane`, and names it in a list of lanes. No other lane can have this name. */
export const DEFAULT_LANE_NAME = '_default';
