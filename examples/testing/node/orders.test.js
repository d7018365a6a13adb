// Run with "npm ci && npm test" in this directory. qmgrd must be on the PATH.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, before, describe, test } from 'node:test';
import rhea from 'rhea';
import { mq, post } from './fixture.js';

describe('orders', { timeout: 120000 }, () => {
  const { hostname, port } = new URL(mq.amqp);
  const connection = rhea.connect({ host: hostname, port: Number(port), reconnect: true });
  const consumer = connection.open_receiver({ source: 'ORDERS', credit_window: 0 }); // it stays connected from test to test
  let breaks = 0;
  connection.on('disconnected', () => breaks++);
  before(() => once(consumer, 'receiver_open'));
  after(() => connection.close());

  /** @param {string} queue @param {string} body @returns {Promise<void>} */
  const send = (queue, body) => new Promise((resolve, reject) => {
    const sender = connection.open_sender(queue);
    sender.once('sendable', () => sender.send({ body, durable: true }));
    sender.once('accepted', () => resolve());
    sender.once('rejected', ({ delivery }) => reject(new Error(delivery.remote_state.error.description)));
    sender.once('settled', () => sender.close());
  });

  async function receive() {
    consumer.add_credit(1);
    const [{ message }] = await once(consumer, 'message');
    return message.body;
  }

  for (const order of ['first', 'second', 'third']) {
    test(`the ${order} test sees only its own messages`, async () => {
      await send('ORDERS', order);
      await send('ORDERS', 'left behind');
      assert.equal(await receive(), order);
      assert.equal(breaks, 0);
    });
  }

  test('a full queue rejects a message', async () => {
    await send('SMALL', 'first');
    await assert.rejects(send('SMALL', 'second'), /2053/);
  });

  for (const failure of ['/qmgrd/break', '/qmgrd/restart']) {
    test(`the client reconnects after ${failure}`, async () => {
      await send('ORDERS', 'earlier');
      await Promise.all([once(consumer, 'receiver_open'), post(failure)]);
      assert.ok(breaks > 0);
      assert.equal(await receive(), 'earlier');
    });
  }
});
