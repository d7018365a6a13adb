// Calls to the HTTP API.

/** @typedef {Record<string, string | string[] | number | null | undefined>} Query */
/** @typedef {Record<string, string>} Row One object of a DISPLAY command, by lower-case keyword. */

export const REST = 'ibmmq/rest/v2';
export const session = { manager: '', user: '', admin: false, canLogOut: false };

export class ApiError extends Error {
  /** @param {string} message @param {number} status @param {number} [reasonCode] */
  constructor(message, status, reasonCode) {
    super(message);
    this.status = status;
    this.reasonCode = reasonCode;
  }
}

/** Reports whether a request may have been carried out although it failed: no reply of the queue manager has arrived. @param {unknown} error */
export const isUnanswered = error => !(error instanceof ApiError) || error.status === 0;

/** @param {Query} query */
export function queryString(query) {
  const pairs = Object.entries(query).flatMap(([key, value]) => [value ?? []].flat().map(one => [key, String(one)]));
  return pairs.length ? `?${new URLSearchParams(pairs)}` : '';
}

/** @param {string} method @param {string} path @param {string | Blob} [body] @param {AbortSignal} [cancelled] */
export async function send(method, path, body, type = 'application/json', cancelled) {
  const headers = { 'ibm-mq-rest-csrf-token': 'console', 'Content-Type': type };
  const signal = method === 'GET' ? AbortSignal.timeout(60000) : cancelled;
  const response = await fetch(`../${path}`, { method, headers, body, signal }).catch(() => {
    throw new ApiError('The queue manager does not respond. This page may be out of date.', 0);
  });
  if (response.ok) return response;
  const problem = (await response.json().catch(() => undefined))?.error?.[0];
  if (response.status === 401 && session.canLogOut) location.reload(); // shows the login page
  if (!problem && response.status >= 500) throw new ApiError(`A gateway has replied with HTTP status ${response.status}.`, 0);
  throw new ApiError(problem?.message ?? `HTTP status ${response.status}`, response.status, problem?.reasonCode);
}

/**
 * Reads a reply of JSON lines up to its last one, which is the end or an error.
 * @template T @param {Response} response @param {(line: T, text: string) => void} each
 */
export async function readLines(response, each) {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  const cutOff = () => new ApiError('The connection ended before the action was complete.', 0);
  try {
    for (let partial = ''; ;) {
      const chunk = await reader?.read().catch(() => undefined);
      if (chunk?.value === undefined) throw cutOff();
      const pieces = chunk.value.split('\n');
      pieces[0] = partial + pieces[0];
      partial = pieces.pop() ?? '';
      for (const text of pieces) {
        const line = JSON.parse(text);
        if (line.error) throw new ApiError(line.error.message, 400);
        if ('end' in line) return;
        each(line, text);
      }
    }
  } finally {
    reader?.cancel().catch(() => {});
  }
}

/** @template T @param {string} path @param {Query} query @returns {Promise<T>} */
export async function get(path, query = {}) {
  return (await send('GET', path + queryString(query))).json();
}

/**
 * Asks whether the user may browse a queue or read a retained publication. A refused attempt would be logged, and become a finding.
 * @param {{queue: string} | {topic: string}} object
 */
export async function mayRead(object) {
  /** @type {{permitted: boolean}} */
  const { permitted } = session.admin ? { permitted: true } : await get('qmgrd/permitted', object);
  return permitted;
}

export async function openSession() {
  /** @type {{user: {name: string, role: string[], authenticationMechanism: string}[]}} */
  const { user: [user] } = await get(`${REST}/login`);
  session.user = user.name;
  session.admin = user.role.includes('MQWebAdmin');
  session.canLogOut = user.authenticationMechanism === 'form';
  /** @type {{qmgr: {name: string}[]}} */
  const { qmgr } = await get(`${REST}/admin/qmgr`);
  session.manager = qmgr[0].name;
}

export const mqscPath = () => `${REST}/admin/action/qmgr/${encodeURIComponent(session.manager)}/mqsc`;

/**
 * Runs a DISPLAY command. There are no rows if nothing matches or the feature is not in use.
 * @param {string} qualifier @param {string} [name] @param {Row} [parameters] @param {string[]} [responseParameters]
 * @returns {Promise<Row[]>}
 */
export async function display(qualifier, name, parameters, responseParameters) {
  const command = { type: 'runCommandJSON', command: 'display', qualifier, name, parameters, responseParameters };
  /** @type {{commandResponse: {parameters?: Record<string, unknown>, message?: string[]}[]}} */
  const reply = await (await send('POST', mqscPath(), JSON.stringify(command))).json();
  return reply.commandResponse.flatMap(({ parameters: row, message }) => {
    if (message?.[0].startsWith('AMQ8405')) throw new ApiError(message.join(' '), 400);
    return row ? [Object.fromEntries(Object.entries(row).map(([key, value]) => [key, String(value).trimEnd()]))] : [];
  });
}

/**
 * Like display, but gives no rows for what the user may not see.
 * @param {Set<string>} denied Collects those object types. They are not tried again.
 * @returns {typeof display}
 */
export const displayIfPermitted = denied => async (...command) => denied.has(command[0]) ? [] : display(...command).catch(error => {
  if (!(error instanceof ApiError) || error.status !== 403) throw error;
  denied.add(command[0]);
  return [];
});
