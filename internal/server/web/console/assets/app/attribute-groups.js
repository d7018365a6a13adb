// Decides where each attribute appears in the form for an object.

const SENDER = 'CONNAME XMITQ SSLCIPH DISCINT MAXMSGL DESCR';

/** @type {Record<string, string | undefined>} The usual attributes, in order, by the type of an object or else its kind. */
const USUAL = {
  qlocal: 'DESCR MAXDEPTH MAXMSGL DEFPSIST USAGE',
  qmodel: 'DESCR DEFTYPE MAXDEPTH MAXMSGL DEFPSIST',
  qalias: 'TARGET TARGTYPE DESCR DEFPSIST PUT GET',
  qremote: 'RNAME RQMNAME XMITQ DESCR DEFPSIST',
  topic: 'TOPICSTR DESCR PUB SUB DURSUB DEFPSIST',
  sub: 'TOPICSTR TOPICOBJ DEST DESTQMGR DESTCLAS SELECTOR',
  listener: 'PORT IPADDR CONTROL BACKLOG DESCR',
  service: 'STARTCMD STARTARG SERVTYPE CONTROL DESCR',
  process: 'APPLICID APPLTYPE ENVRDATA USERDATA DESCR',
  namelist: 'NAMES DESCR',
  qmgr: 'DESCR DEADQ MAXMSGL CONNAUTH CHLAUTH SSLKEYR',
  SVRCONN: 'MCAUSER SSLCIPH SSLCAUTH MAXINST MAXMSGL DESCR',
  SDR: SENDER,
  SVR: SENDER,
  RCVR: 'MCAUSER SSLCIPH SSLCAUTH MAXMSGL DESCR',
  RQSTR: 'CONNAME MCAUSER SSLCIPH MAXMSGL DESCR',
  CLUSSDR: 'CONNAME CLUSTER SSLCIPH MAXMSGL DESCR',
  CLUSRCVR: 'CONNAME CLUSTER MCAUSER SSLCIPH MAXMSGL DESCR',
  CLNTCONN: 'CONNAME QMNAME SSLCIPH MAXMSGL DESCR',
  AMQP: 'PORT LOCLADDR MCAUSER SSLCIPH MAXMSGL DESCR',
  MQTT: 'PORT LOCLADDR MCAUSER SSLCIPH',
  IDPWOS: 'CHCKCLNT CHCKLOCL ADOPTCTX FAILDLAY DESCR',
  IDPWLDAP: 'CONNAME SHORTUSR BASEDNU LDAPUSER LDAPPWD SECCOMM',
};

/** @type {[title: string, names: RegExp][]} Any other attribute belongs to the first group that matches its name. */
const GROUPS = [
  ['Puts and gets', /^(PUT|GET|SHARE|DEF(PRTY|PRESP|READA|SOPT)|MSGDLVSQ|PROPCTL|MARKINT)$/],
  ['Limits and retention', /^(MAX.*|CAPEXPRY|EXPIRY|NPMCLASS|RETINTVL)$/],
  ['Backout and dead letters', /^(BOQNAME|BOTHRESH|USEDLQ)$/],
  ['Triggering', /^(TRIG.*|INITQ|PROCESS)$/],
  ['Streaming', /^(STREAMQ|STRMQOS)$/],
  ['Publish/subscribe', /^(PUB.*|SUB.*|PS.*|N?PMSGDLV|MN?DURMDL|PROXYSUB|WILDCARD|WSCHEMA|REQONLY|PARENT|TREELIFE|TPROOT)$/],
  ['Connection', /^(DISCINT|HBINT|KAINT|AMQPKA|LOCLADDR|SHARECNV|AFFINITY|CLNTWGHT|DEFRECON)$/],
  ['Batches and retries', /^(BATCH.*|NPMSPEED|SEQWRAP|(SHORT|LONG|MR)(RTY|TMR))$/],
  ['Security', /^(SSL.*|CERTLABL|KEYRPWD|SUITEB|MCAUSER|PUTAUT|REVDNS|CHCK.*|ADOPTCTX|FAILDLAY|USECLTID|VARUSER)$/],
  ['Directory users and groups', /^(BASEDN.|CLASS(USR|GRP)|(USR|GRP)FIELD|FINDGRP|NESTGRP|AUTHORMD)$/],
  ['Exits', /EXIT$/],
  ['Cluster', /^(CLUS.*|CLWL.*|CLROUTE|CLCHNAME|DEFBIND|DEFCLXQ|NETPRTY|REPOS.*)$/],
  ['Queue-sharing group', /^(QSGDISP|CFSTRUCT|IGQ.*|SQQMNAME)$/],
  ['Events and monitoring', /^(.*EV|QDEPTH..|QSVCINT|(ACCT|MON|STAT).*|ACTIVREC|ROUTEREC)$/],
  ['Other', /./],
];

/**
 * Each name is in the result once. If no usual attributes are listed for an object, all count as usual.
 * @param {string} kindOrType @param {string[]} names
 */
export function arrange(kindOrType, names) {
  const usual = USUAL[kindOrType]?.split(' ').filter(name => names.includes(name)) ?? names;
  const rest = new Set(names.filter(name => !usual.includes(name)));
  const groups = GROUPS.map(([title, pattern]) => ({ title, names: names.filter(name => pattern.test(name) && rest.delete(name)) }));
  return { usual, groups: groups.filter(group => group.names.length) };
}
