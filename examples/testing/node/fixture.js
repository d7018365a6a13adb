import { ok } from 'node:assert';
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { beforeEach } from 'node:test';

const server = spawn('qmgrd', ['start', '--temporary', '--mqsc', '../queues.mqsc'], { stdio: ['pipe', 'pipe', 'inherit'] });
const { value: ready } = await createInterface(server.stdout)[Symbol.asyncIterator]().next();
ok(ready, 'qmgrd did not start');
server.stdout.destroy();
server.unref(); // it ends with this process, which holds its input open

/** @type {{amqp: string, http: string, data: string}} */
export const mq = JSON.parse(ready);

/** @param {string} path */
export const post = async path => ok((await fetch(mq.http + path, { method: 'POST' })).ok);

beforeEach(() => post('/qmgrd/reset'));
