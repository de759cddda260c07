// The token, certificate and key files of the HTTP server. `seq run` reads copies in memory, because a file system
// that hangs would otherwise stop every request.

export interface SecretFiles {
  /** Must resolve before any other call for these paths. */
  open(paths: readonly string[]): Promise<void>;
  /** Changes whenever the file does. */
  version(path: string): string;
  /** This and `read` throw the error of the file system. */
  size(path: string): number;
  read(path: string): Buffer;
  /** Reads all files again. Resolves with an error for each one that did not respond. */
  refresh(): Promise<Error[]>;
  /** Present while a change of the file is being read. It resolves within a fraction of a second. */
  pendingChange(path: string): Promise<void> | undefined;
}
