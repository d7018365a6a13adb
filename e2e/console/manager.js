// Throwaway queue managers on loopback.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { PASSWORD } from './browser.js';

const data = mkdtempSync(`${tmpdir()}/console-`);
export const env = { PATH: `${process.env.BIN}:${process.env.PATH}`, QMGRD_DATA: data, QMGRD_LOOPBACK_ONLY: '1' };
process.on('exit', () => rmSync(data, { recursive: true, force: true }));

/** @param {string} program @param {string[]} args @param {string} [input] */
const run = (program, args, input, directory = data) =>
  execFileSync(program, args, { env: { ...env, QMGRD_DATA: directory }, input, encoding: 'utf8', stdio: 'pipe', maxBuffer: 64 << 20 });

/** Blocks until a condition holds. @param {string} what @param {() => boolean} condition */
export function waitUntil(what, condition) {
  for (const deadline = Date.now() + 90000; !condition();) {
    if (Date.now() > deadline) throw new Error(`timed out waiting for ${what}`);
  }
}

/** Finds ports below the ephemeral range, so that no outbound connection takes one before it is used. @param {number} count */
export async function freePorts(count) {
  /** @type {Set<number>} */
  const ports = new Set();
  while (ports.size < count) {
    const port = 10000 + Math.floor(Math.random() * 2000), server = createServer().listen(port, '127.0.0.1');
    if (await once(server, 'listening').catch(() => false)) {
      await once(server.close(), 'close');
      ports.add(port);
    }
  }
  return [...ports];
}

/** Starts three instances, with the user admin, until this process exits. @param {string} name @returns {Promise<string>} The active one's URL. */
export async function startReplicated(name) {
  const instances = ['alpha', 'beta', 'gamma'], ports = await freePorts(3);
  const stanzas = instances.map((instance, i) => `NativeHAInstance:\n  Name=${instance}\n  ReplicationAddress=127.0.0.1(${ports[i]})\n`).join('');
  /** @param {string} instance @param {string[]} args @param {string} [input] */
  const on = (instance, args, input) => run('qmgrd', args, input, `${data}/${instance}`);
  for (const instance of instances) {
    on(instance, ['create', name, '--instance', instance]);
    appendFileSync(`${data}/${instance}/${name}/qm.ini`, stanzas);
    on(instance, ['start', name, '--detach', '--listen', '127.0.0.1:0', '--http', '127.0.0.1:0']);
    process.prependListener('exit', () => on(instance, ['stop', name, '-i', '-w']));
  }
  for (const deadline = Date.now() + 90000; Date.now() < deadline;) {
    const active = instances.find(instance => /STATUS\(Running\) ROLE\(Active\).*QUORUM\(3/.test(on(instance, ['status', name])));
    if (!active) continue;
    on(active, ['user', 'add', name, 'admin', '--group', 'mqm'], PASSWORD);
    run('runmqsc', [name], 'REFRESH SECURITY', `${data}/${active}`);
    return `https://${JSON.parse(on(active, ['status', name, '--json']))[0].http}`;
  }
  throw new Error(`${name} has no active instance`);
}

/** A queue manager with the user admin. It runs until this process exits. */
export class Manager {
  url = '';
  conname = '';
  #pid = 0;

  /** @param {string} name @param {string[]} createFlags */
  constructor(name, ...createFlags) {
    /** @type {string} */
    this.name = name;
    this.qmgrd('create', createFlags);
    this.qmgrd('user add', ['admin', '--group', 'mqm'], PASSWORD);
    this.start();
    process.prependListener('exit', () => this.#pid && this.qmgrd('stop', ['-i', '-w']));
  }

  start() {
    this.qmgrd('start', ['--detach', '--listen', '127.0.0.1:0', '--http', '127.0.0.1:0']);
    /** @type {{pid: number, http: string, listeners: {address: string}[]}[]} */
    const [status] = JSON.parse(this.qmgrd('status', ['--json']));
    this.url = `https://${status.http}`;
    this.conname = `${status.listeners[0].address.replace(':', '(')})`;
    this.#pid = status.pid;
  }

  /** Returns once the queue manager has released its directory. */
  kill() {
    process.kill(this.#pid, 'SIGKILL');
    this.#pid = 0;
    waitUntil(`${this.name} to end`, () => !/Running/.test(run('qmgrd', ['status', this.name])));
  }

  /** Starts an application that waits for a message. @param {string} queue @param {string[]} flags @returns {Promise<unknown>} Its exit code. */
  async startGetter(queue, ...flags) {
    const [code] = await once(spawn('qmgrd', ['get', this.name, queue, '--wait', '600', ...flags], { env, stdio: 'ignore' }), 'exit');
    return code;
  }

  /** Starts an application that keeps a topic open. @param {string} topic @returns {Promise<unknown>} Its exit code. */
  async startPublisher(topic) {
    const publisher = spawn('qmgrd', ['publish', this.name, topic], { env, stdio: ['pipe', 'ignore', 'ignore'] });
    publisher.stdin.write('first\n');
    return (await once(publisher, 'exit'))[0];
  }

  /** @param {string} command @param {string[]} args @param {string} [input] */
  qmgrd(command, args, input) {
    return run('qmgrd', [...command.split(' '), this.name, ...args], input);
  }

  /** @param {string} script */
  mqsc(script) {
    return run('runmqsc', [this.name], script);
  }

  /** @param {string} file */
  mqscFile(file) {
    return run('runmqsc', ['-f', file, this.name]);
  }

  /** @param {string} queue @param {number} count */
  putOrders(queue, count) {
    this.qmgrd('put', [queue], Array.from({ length: count }, (_, i) => `{"order":${i + 1}}\n`).join(''));
  }

  /** Starts a sender channel and a cluster channel. @param {Manager} to @param {string} cluster */
  connect(to, cluster) {
    const channel = `CHANNEL(${this.name}.${to.name})`, address = `CONNAME('${to.conname}') SHORTTMR(1) SHORTRTY(600)`;
    to.mqsc(`ALTER QMGR REPOS(${cluster})
      DEFINE ${channel} CHLTYPE(RCVR) MRRTY(600)
      DEFINE CHANNEL(${cluster}.${to.name}) CHLTYPE(CLUSRCVR) CLUSTER(${cluster}) ${address} REPLACE`);
    this.mqsc(`DEFINE QLOCAL(${to.name}) USAGE(XMITQ)
      DEFINE ${channel} CHLTYPE(SDR) XMITQ(${to.name}) ${address}
      START ${channel}
      DEFINE CHANNEL(${cluster}.${to.name}) CHLTYPE(CLUSSDR) CLUSTER(${cluster}) ${address}`);
  }
}
