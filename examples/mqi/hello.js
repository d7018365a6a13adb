// hello.js QMGR QUEUE puts a persistent message, then gets and prints the first message of the queue.
const mq = require('ibmmq');

async function main() {
  const [qmgrName = '', queueName = ''] = process.argv.slice(2);
  const qmgr = await mq.ConnxPromise(qmgrName, new mq.MQCNO());
  const od = new mq.MQOD();
  od.ObjectName = queueName;
  const queue = await mq.OpenPromise(qmgr, od, mq.MQC.MQOO_OUTPUT | mq.MQC.MQOO_INPUT_SHARED);

  const md = new mq.MQMD();
  md.Persistence = mq.MQC.MQPER_PERSISTENT;
  await mq.PutPromise(queue, md, new mq.MQPMO(), 'hello from Node.js');

  const buffer = Buffer.alloc(1024);
  const length = mq.GetSync(queue, new mq.MQMD(), new mq.MQGMO(), buffer);
  console.log(buffer.toString('utf8', 0, length));
  await mq.DiscPromise(qmgr);
}

main();
