// Real execution clients for examples/engine-api.mjs. The package is large, so it is no dependency: it is installed
// into .cache/, or ETHEREUMJS names a folder whose node_modules has it. A client looks for no peers.
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { freePorts } from '../../../src/lab/free-port.js';
import { soon } from '../patience.js';
import { newHome, root } from '../spawn-seq.js';

export const PACKAGE = '@ethereumjs/client@0.10.5';
const folder = process.env['ETHEREUMJS'] ?? join(root, '.cache/ethereumjs');
const program = join(folder, 'node_modules/@ethereumjs/client/dist/esm/bin/cli.js');
const CHAIN_ID = 31_337;
const KEY = Buffer.alloc(32, 1);
/** The address of KEY. */
export const ALICE = '0x1a642f0e3c3af545e7acbd38b07251b3990914f1';
export const BOB = `0x${'b0'.repeat(20)}`;

const FORKS = 'homestead eip150 eip155 eip158 byzantium constantinople petersburg istanbul berlin london'.split(' ');
const GENESIS = {
  config: {
    ...Object.fromEntries(FORKS.map((fork) => [`${fork}Block`, 0])),
    chainId: CHAIN_ID,
    shanghaiTime: 0,
    cancunTime: 0,
    terminalTotalDifficulty: 0,
    terminalTotalDifficultyPassed: true,
  },
  nonce: '0x0',
  timestamp: '0x0',
  extraData: '0x',
  gasLimit: '0x1c9c380',
  difficulty: '0x0',
  baseFeePerGas: '0x3b9aca00',
  alloc: { [ALICE]: { balance: `0x${(10n ** 24n).toString(16)}` } },
};

export function installClient(): boolean {
  const install = ['install', '--prefix', folder, '--no-audit', '--ignore-scripts', PACKAGE];
  if (!existsSync(program)) spawnSync('npm', install, { timeout: 300_000 });
  return existsSync(program);
}

/** A transfer of one wei from Alice to Bob, signed by the client's own library. */
export function transfer(nonce: number, dataBytes = 0): { raw: string; hash: string } {
  const load = createRequire(program);
  const { createCustomCommon, Mainnet } = load('@ethereumjs/common');
  const fields = { nonce, to: BOB, value: 1, gasLimit: 50_000, gasPrice: 2e9, data: Buffer.alloc(dataBytes, 1) };
  const common = createCustomCommon({ chainId: CHAIN_ID }, Mainnet);
  const signed = load('@ethereumjs/tx').createLegacyTx(fields, { common }).sign(KEY);
  const hex = (bytes: Uint8Array): string => `0x${Buffer.from(bytes).toString('hex')}`;
  return { raw: hex(signed.serialize()), hash: hex(signed.hash()) };
}

export class ExecutionClient {
  private readonly home = newHome();
  private process: ChildProcess | undefined;

  private constructor(private readonly ports: number[]) {
    writeFileSync(join(this.home, 'jwt.hex'), randomBytes(32).toString('hex'));
    writeFileSync(join(this.home, 'genesis.json'), JSON.stringify(GENESIS));
  }

  static async make(): Promise<ExecutionClient> {
    return new ExecutionClient(await freePorts(3));
  }

  /** The arguments of the example. */
  get access(): string[] {
    return [`http://127.0.0.1:${this.ports[0]}`, join(this.home, 'jwt.hex'), `http://127.0.0.1:${this.ports[1]}`];
  }

  async start(): Promise<void> {
    const [engine, rpc, peers] = this.ports;
    const flags = `--gethGenesis genesis.json --dataDir data --jwtSecret jwt.hex --saveReceipts --port ${peers}
      --rpcEngine --rpcEngineAddr 127.0.0.1 --rpcEnginePort ${engine} --rpc --rpcAddr 127.0.0.1 --rpcPort ${rpc}
      --discDns false --discV4 false --maxPeers 0 --isSingleNode`.split(/\s+/);
    const logFile = join(this.home, 'log');
    const log = openSync(logFile, 'a');
    this.process = spawn(process.execPath, [program, ...flags], { cwd: this.home, stdio: ['ignore', log, log] });
    const answer = await soon(180_000, () => this.ask('eth_chainId').catch(() => undefined));
    if (answer === undefined) throw new Error(`the client did not start: ${readFileSync(logFile, 'utf8')}`);
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    if (this.process?.kill(signal)) await once(this.process, 'exit');
  }

  /** Asks the client itself, not through a sequencer. */
  async ask(method: string, ...params: unknown[]): Promise<any> {
    const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method, params });
    const headers = { 'content-type': 'application/json' };
    const answer = await fetch(`http://127.0.0.1:${this.ports[1]}`, { method: 'POST', headers, body });
    return ((await answer.json()) as { result: unknown }).result;
  }
}
