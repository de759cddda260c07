// The part of the NATS client that the benchmarks use. test/tsconfig.json maps the package's name to this file, so that
// the compiler does not read the client's own types for every check of the tests.
interface Headers {
  get(name: string): string;
  set(name: string, value: string): void;
}
interface ConsumerOptions {
  orderedConsumer(): ConsumerOptions;
  deliverNew(): ConsumerOptions;
  callback(run: (error: Error | null, message: { headers?: Headers; data: Uint8Array } | null) => void): void;
}
export interface NatsConnection {
  publish(subject: string, data: Uint8Array, options: { headers: Headers }): void;
  jetstream(options: { timeout: number }): {
    publish(subject: string, data: Uint8Array, options: { msgID: string }): Promise<unknown>;
    subscribe(subject: string, options: ConsumerOptions): Promise<{ unsubscribe(): void }>;
  };
  jetstreamManager(options: { timeout: number }): Promise<{
    streams: {
      add(config: {
        name: string;
        subjects: string[];
        num_replicas: number;
        storage: string;
        duplicate_window: number;
      }): Promise<unknown>;
      info(name: string): Promise<{ cluster?: { leader?: string } }>;
    };
  }>;
  close(): Promise<void>;
}
export declare const StorageType: { File: string };
export declare function connect(options: { servers: string; reconnect: boolean }): Promise<NatsConnection>;
export declare function consumerOpts(): ConsumerOptions;
export declare function headers(): Headers;
export function nanos(ms: number): number;
