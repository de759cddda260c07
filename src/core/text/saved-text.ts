// Reads the files that people write by hand, in the forms in which editors and shells save them.

/** UTF-8, unless a byte-order mark says UTF-16, which Windows PowerShell writes by default. */
export function declaredEncoding(start: Buffer): 'utf-8' | 'utf-16le' | 'utf-16be' {
  const mark = start.toString('hex', 0, 2);
  return mark === 'fffe' ? 'utf-16le' : mark === 'feff' ? 'utf-16be' : 'utf-8';
}

/**
 * The byte-order mark of UTF-8 is kept, because it may be a part of a password. With `fatal`, invalid bytes throw
 * ERR_ENCODING_INVALID_ENCODED_DATA. Otherwise they become U+FFFD, which suits a file with comments as long as its
 * parser refuses that character in a value.
 */
export function decodeSavedText(bytes: Buffer, { fatal = false } = {}): string {
  const encoding = declaredEncoding(bytes);
  return new TextDecoder(encoding, { fatal, ignoreBOM: encoding === 'utf-8' }).decode(bytes);
}

/** Also turns a CR without LF into LF. Not for a password, of which a CR may be a part. */
export function decodeSavedLines(bytes: Buffer): string {
  return decodeSavedText(bytes).replace(/\r(?!\r*\n)/g, '\n');
}
