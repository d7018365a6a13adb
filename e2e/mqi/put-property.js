// Puts a message with the property colour=green on the queue NODE.
const mq = require('ibmmq');

async function main() {
  const qmgr = await mq.ConnxPromise('QM1', new mq.MQCNO());
  const pmo = new mq.MQPMO();
  mq.CrtMh(qmgr, new mq.MQCMHO(), (error, handle) => {
    if (error) throw error;
    mq.SetMp(qmgr, handle, new mq.MQSMPO(), 'colour', new mq.MQPD(), 'green');
    pmo.OriginalMsgHandle = handle;
  });
  const od = new mq.MQOD();
  od.ObjectName = 'NODE';
  await mq.Put1Promise(qmgr, od, new mq.MQMD(), pmo, 'first');
  await mq.DiscPromise(qmgr);
}

main();
