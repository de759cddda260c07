// Big-endian 64-bit integers without BigInt, whose conversions are a large part of the cost of an empty block.

const HIGH = 0x1_0000_0000;

export function readU64(bytes: Buffer, at: number): number {
  return bytes.readUInt32BE(at) * HIGH + bytes.readUInt32BE(at + 4);
}

/** Returns the offset after the integer. */
export function writeU64(bytes: Buffer, value: number, at: number): number {
  const high = Math.floor(value / HIGH);
  bytes.writeUInt32BE(high, at);
  return bytes.writeUInt32BE(value - high * HIGH, at + 4);
}
