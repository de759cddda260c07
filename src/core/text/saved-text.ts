// Reads the files that people write by hand, in the forms in which editors and shells save them. Items never pass
// through here, because their bytes belong to the sender.

/** UTF-8, unless a byte-order mark says UTF-16, which Windows PowerShell writes by default. */
export function decodeSavedText(bytes: Buffer): string {
  const mark = bytes.toString('hex', 0, 2);
  if (mark === 'fffe') return new TextDecoder('utf-16le').decode(bytes);
  return mark === 'feff' ? new TextDecoder('utf-16be').decode(bytes) : bytes.toString();
}

/** Also turns a CR without LF into LF. Not for a password, of which a CR may be a part. */
export function decodeSavedLines(bytes: Buffer): string {
  return decodeSavedText(bytes).replace(/\r(?!\r*\n)/g, '\n');
}
