// The rule for the name of a lane. A name is part of Redis keys, file names and URLs, and needs no escaping in them.

/** The source of a regular expression, without anchors or groups, for texts that contain a name. */
export const LANE_NAME_PATTERN = '[a-z0-9-]{1,32}';

/** The rule in words, for messages. */
export const LANE_NAME_RULE = '1 to 32 characters from a-z, 0-9 and -';

/** Also matches the empty name of the default lane. */
export const LANE_NAME_OR_DEFAULT: RegExp = new RegExp(`^(${LANE_NAME_PATTERN})?$`);

export function isLaneName(name: string): boolean {
  return name !== '' && LANE_NAME_OR_DEFAULT.test(name);
}

export const NEW_NAME_RULE: string = `${LANE_NAME_RULE}, and does not begin with a hyphen`;

/** For a new lane or group. A command would take a name with a leading hyphen for a flag. */
export function isValidNewName(name: string): boolean {
  return isLaneName(name) && !name.startsWith('-');
}
